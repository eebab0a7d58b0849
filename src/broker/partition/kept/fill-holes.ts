/**
 * Writes the batches of one kept file into the holes of one segment. It never waits for space or for the log's
 * exclusive section, because both may be waiting for the space that it frees. That is safe because a hole has only one
 * possible content, and no other writer but a repair.
 */
import { DiskError, type DiskFile, isUnreadable, unlessMissing } from '../../../std/disk.ts';
import { runsOf } from '../../../std/runs-of.ts';
import type { LogSegment } from '../log/log-segment.ts';
import { PartitionDamageError } from '../log/partition-damage-error.ts';
import type { PartitionResources } from '../log/partition-resources.ts';
import { storedBatchFlaw } from '../log/stored-batch.ts';
import type { FillReserve } from './fill-reserve.ts';
import { endOf, type Hole } from './hole.ts';
import { covers, type HoleMap } from './hole-map.ts';
import type { HoleOwner } from './kept-files.ts';
import { LOST_ROW, readWholeMap } from './lost-rows.ts';
import { holesIn, markFilled } from './map-rows.ts';
import { type HolePart, readKept } from './read-kept.ts';

export interface Filling {
  readonly resources: Pick<PartitionResources, 'kept' | 'syncs' | 'budgets' | 'readPages'>;
  readonly map: HoleMap;
  readonly segment: LogSegment;
  readonly log: HoleOwner;
  readonly reserve: FillReserve;
}

/** Returns the bytes written. Rejects with a {@link PartitionDamageError}, or if the disk is full. */
export async function fillHoles(filling: Filling, keptId: number): Promise<number> {
  const { resources, map, segment } = filling;
  const { kept, budgets, syncs } = resources;
  const holes = await holesToFill(filling, keptId);
  if (holes.length === 0) return 0;
  const file = await unlessMissing(kept.disk.openFile(segment.logPath, { failsWithoutSpace: true }));
  try {
    // From then on, the name may belong to another segment.
    if (map.isClosed) return 0;
    if (file === undefined) throw new PartitionDamageError(segment.logPath, 'the file is missing');
    for (const step of stepsOf(holes, budgets.copyWriteBytes)) {
      await copy(filling, file, step);
      await syncs.run(() => file.sync(), sizeOf(step));
    }
  } finally {
    await file?.close();
  }
  await markFilled(kept, map, holes, { failsWithoutSpace: true });
  return sizeOf(holes);
}

async function holesToFill({ resources: { kept }, map, segment }: Filling, keptId: number): Promise<readonly Hole[]> {
  const found = await holesIn(kept, map, keptId);
  if (!map.hasLostRows) return found;
  const { holes, held } = await readWholeMap(kept, map, ({ place }) => place.keptId === keptId);
  if (held !== undefined && covers(held, keptId)) throw new PartitionDamageError(segment.logPath, LOST_ROW);
  return holes;
}

async function copy(filling: Filling, file: DiskFile, holes: readonly Hole[]): Promise<void> {
  const batches = await readBatches(filling, holes);
  const { reserve } = filling;
  for (const run of runsOf(holes, (previous, { position }) => position === endOf(previous))) {
    const [{ position }] = run as [Hole];
    const buffers = batches.splice(0, run.length);
    if (!(await reserve.write(file, position, buffers))) throw new DiskError('write', file.path, 'ENOSPC');
  }
}

async function readBatches({ resources, segment, log }: Filling, holes: readonly Hole[]): Promise<Uint8Array[]> {
  const bytes = Buffer.alloc(sizeOf(holes));
  let at = 0;
  const parts = holes.map((hole) => {
    at += hole.sizeBytes;
    return { hole, from: 0, target: bytes.subarray(at - hole.sizeBytes, at) };
  });
  // A bad sector spoils the whole read. The check below finds the batches that cannot be read alone either.
  if (!(await tryRead(resources, parts)))
    for (const part of parts) if (!(await tryRead(resources, [part]))) part.target.fill(0);
  for (const { hole, target } of parts) {
    const flaw = storedBatchFlaw(target, 0, target.length);
    // No repair would ever come for a batch that is deleted.
    if (flaw !== undefined && hole.baseOffset >= log.commonStartOffset)
      throw new PartitionDamageError(segment.logPath, `at position ${hole.position} in a kept file, ${flaw}`);
  }
  return parts.map(({ target }) => target);
}

async function tryRead({ kept, readPages: pool }: Filling['resources'], parts: readonly HolePart[]): Promise<boolean> {
  try {
    await readKept(kept, parts, { isDirect: true, pool });
    return true;
  } catch (error) {
    if (isUnreadable(error)) return false;
    throw error;
  }
}

function stepsOf(holes: readonly Hole[], stepBytes: number): Hole[][] {
  const stepOf = ({ position }: Hole): number => Math.floor((position - holes[0]!.position) / stepBytes);
  return runsOf(holes, (previous, hole) => stepOf(previous) === stepOf(hole));
}

function sizeOf(holes: readonly Hole[]): number {
  return holes.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
}
