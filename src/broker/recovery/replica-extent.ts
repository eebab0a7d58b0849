/** What a surviving replica has, in terms that an operator knows. */
import type { AppliedEntry, StateMachine } from '../../raft/state-machine.ts';
import { logIndex } from '../../std/brands.ts';
import { HIGHEST_FEATURE_LEVEL } from '../../std/feature-level.ts';
import { applyMetadataCommand } from '../cluster/metadata/apply-metadata-command.ts';
import { decodeMetadataCommand } from '../cluster/metadata/metadata-command.ts';
import type { MetadataState } from '../cluster/metadata/metadata-state.ts';
import { MetadataStateMachine } from '../cluster/metadata/metadata-state-machine.ts';
import { decodePartitionCommand } from '../partition/partition-command.ts';
import { PartitionStateMachine } from '../partition/partition-state-machine.ts';

export interface ReplicaExtent {
  readonly endOffset: number | null;
  readonly stableOffset: number | null;
  readonly lastWriteMs: number | null;
}

export const NO_EXTENT: ReplicaExtent = { endOffset: null, stableOffset: null, lastWriteMs: null };

/** An appointed leader commits its whole log, so `unapplied` counts too. It must follow the current state. */
export async function extentOf(
  machine: StateMachine | undefined,
  unapplied: AsyncIterable<AppliedEntry> | undefined,
): Promise<ReplicaExtent> {
  if (machine instanceof MetadataStateMachine) {
    return { ...NO_EXTENT, lastWriteMs: (await imageAfter(machine.image, unapplied)).clusterTimeMs ?? null };
  }
  if (!(machine instanceof PartitionStateMachine)) return NO_EXTENT;
  // A coordinator's offsets mean nothing to an operator.
  const draft = unapplied === undefined || machine.extension !== undefined ? undefined : machine.draft();
  let { timeMs } = machine;
  for await (const entry of unapplied ?? []) {
    timeMs = Math.max(timeMs, decodePartitionCommand(entry.payload).timeMs);
    draft?.advance(logIndex(entry.index - 1), entry.term);
    draft?.apply(entry);
  }
  const { log, lastStableOffset } = draft ?? machine;
  return { endOffset: log.endOffset, stableOffset: lastStableOffset, lastWriteMs: timeMs > 0 ? timeMs : null };
}

export async function imageAfter(
  applied: MetadataState,
  unapplied: AsyncIterable<AppliedEntry> | undefined,
): Promise<MetadataState> {
  let image = applied;
  for await (const { payload } of unapplied ?? []) {
    image = applyMetadataCommand(image, decodeMetadataCommand(payload, HIGHEST_FEATURE_LEVEL)).state;
  }
  return image;
}
