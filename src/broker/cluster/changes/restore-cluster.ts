import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import type { Outcome } from '../controller/change-outcomes.ts';
import { itemOutcomes, OK, refuse, toOutcome } from '../controller/change-outcomes.ts';
import type { MetadataState } from '../metadata/metadata-state.ts';
import { decodeMetadataState, encodeMetadataState } from '../metadata/metadata-state-codec.ts';
import { withRetentionPaused } from '../metadata/paused-retention.ts';
import { type BackupOrigin, readOrigin, writeOrigin } from '../metadata/restored-from.ts';
import { restoredState, topicsToRestore } from '../metadata/restored-state.ts';
import { hasAt } from '../migrations/earlier-levels.ts';
import { hostsOf } from '../placement/hosts.ts';
import { loadOf, placePartitions } from '../placement/placement.ts';
import { type Applied, DONE, type ItemOutcome } from './applied.ts';
import type { ChangeDefinition, CommandDefinition } from './change-definition.ts';
import { type PartitionBrokers, readPartitionBrokers, writePartitionBrokers } from './partition-brokers.ts';
import { restoredFactorRefusal } from './placement-refusals.ts';
import type { PlanContext } from './plan.ts';

/**
 * Each restore advances the producer ids by a random amount up to this. A producer may outlive one restored cluster and
 * write to the next, which must not mistake it for another producer with the same id.
 */
const PRODUCER_ID_SPREAD = 2 ** 44;

/** Restores a backup's metadata into an empty cluster, atomically. */
export interface RestoreCluster {
  readonly kind: 'restoreCluster';
  readonly origin: BackupOrigin;
  /** The state in the backup, see `metadata-state-codec.ts`. */
  readonly metadata: Uint8Array;
  /** All partitions, in the order of {@link topicsToRestore}. */
  readonly partitions: PartitionBrokers;
}

export interface RestoreClusterChange {
  readonly kind: 'restoreCluster';
  readonly origin: BackupOrigin;
  /** Base64. */
  readonly metadata: string;
  /** Defaults to each topic's original replication factor. */
  readonly replicationFactor?: number | undefined;
  readonly validateOnly: boolean;
}

export const restoreCluster: CommandDefinition<RestoreCluster> &
  ChangeDefinition<RestoreClusterChange, Outcome, RestoreCluster> = {
  kind: 'restoreCluster',
  code: 14,
  write(writer, { origin, metadata, partitions }) {
    writeOrigin(writer, origin);
    writer.int32(metadata.length);
    writer.raw(metadata);
    writePartitionBrokers(writer, partitions);
  },
  read: (reader) => ({
    origin: readOrigin(reader),
    metadata: reader.view(reader.int32()),
    partitions: readPartitionBrokers(reader),
  }),
  plan(context, { origin, metadata: text, replicationFactor, validateOnly }) {
    const done = (outcome: Outcome) => ({ command: undefined, finish: () => outcome });
    const { restored } = context.state;
    if (restored?.clusterId === origin.clusterId && restored.point === origin.point) return done(OK);
    const captured = decodeMetadataState(Buffer.from(text, 'base64'));
    const refusal = restoreRefusal(context.state, captured);
    if (refusal !== undefined) return done(refusal);
    const placed = place(context, captured, replicationFactor);
    if ('errorCode' in placed) return done(placed);
    if (validateOnly) return done(OK);
    const nextProducerId = captured.nextProducerId + Math.floor(context.random.next() * PRODUCER_ID_SPREAD);
    const metadata = encodeMetadataState(captured.with({ nextProducerId }));
    return {
      command: { kind: 'restoreCluster', origin, metadata, partitions: placed },
      finish: (applied) => toOutcome(itemOutcomes(applied)[0]!),
    };
  },
  apply(state, { origin, metadata, partitions }) {
    const refused = (outcome: ItemOutcome): Applied => ({ state, result: { kind: 'items', outcomes: [outcome] } });
    const captured = decodeMetadataState(metadata);
    if (!hasAt(state.featureLevel, 'restore') || restoreRefusal(state, captured) !== undefined)
      return refused('conflict');
    const next = restoredState(state, captured, origin, partitions);
    return next === undefined ? refused('unknownBroker') : { state: withRetentionPaused(next), result: DONE };
  },
};

function restoreRefusal({ restored, topics, schemas }: MetadataState, captured: MetadataState): Outcome | undefined {
  const no = (message: string): Outcome => refuse(ErrorCode.INVALID_REQUEST, message);
  if (restored !== undefined) {
    return no(`This cluster was already restored from point ${restored.point} of cluster ${restored.clusterId}`);
  }
  if (schemas.schemas.size + schemas.retired.size > 0 && captured.schemas.nextId > 1) {
    return no(
      "This cluster has given out schema ids, which mean other schemas in the backup's records: restore into a new one",
    );
  }
  const names = [...topics.values()].filter(({ isInternal }) => !isInternal).map(({ name }) => name);
  if (names.length === 0) return undefined;
  const some = names.sort().slice(0, 3).join(', ');
  return no(
    `This cluster has topics (${some}${names.length > 3 ? ', …' : ''}): delete them, or restore into a new one`,
  );
}

function place(
  { state, liveBrokers, random }: PlanContext,
  captured: MetadataState,
  replicationFactor: number | undefined,
): PartitionBrokers | Outcome {
  const load = loadOf(state);
  const placed: PartitionBrokers[] = [];
  for (const { name, partitions } of topicsToRestore(captured)) {
    const factor = replicationFactor ?? Math.max(...partitions.map(({ replicas }) => replicas.length));
    const refusal = restoredFactorRefusal({ state, liveBrokers }, name, factor);
    if (refusal !== undefined) return refusal;
    placed.push(placePartitions(liveBrokers, partitions.length, factor, load, random, hostsOf(state)));
  }
  return placed.flat();
}
