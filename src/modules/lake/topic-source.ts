/**
 * Reads a topic for its exporter, from a local replica if that has the records and otherwise from the leader. Reads
 * stop at the last stable offset. Aborted batches are replaced by control batches, so only compaction leaves gaps.
 *
 * Except for read and note, a broker responds only for partitions whose ready leader it is. Notes go to all brokers.
 */

import {
  int32,
  int64,
  list,
  nothing,
  remainingBytes,
  repeated,
  struct,
  uuid,
  versioned,
} from '../../broker/calls/binary.ts';
import { definePeerService, type PeerService } from '../../broker/calls/peer-service.ts';
import type { Cluster } from '../../broker/cluster/cluster.ts';
import { originOf, type TopicImage } from '../../broker/cluster/metadata/metadata-image.ts';
import type { RestoredEnd } from '../../broker/partition/partition-checkpoint.ts';
import type { PartitionLog } from '../../broker/partition/partition-log.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { RaftGroups } from '../../raft/raft-group.ts';
import type { BrokerId } from '../../std/brands.ts';
import { eraOf, TERMS_SKIPPED } from '../../std/term-era.ts';
import type { RestoredFrom } from './export/topic-cursor.ts';

const offsets = list(struct({ partition: int32, offset: int64 }));

export const POSITIONS = definePeerService({
  name: 'export.positions',
  request: versioned(uuid),
  response: versioned(
    struct({
      positions: list(struct({ partition: int32, logStartOffset: int64, endOffset: int64, exported: int64 })),
      epochs: repeated(int32),
    }),
  ),
});
export const READ = definePeerService({
  name: 'export.read',
  request: versioned(struct({ topicId: uuid, partition: int32, from: int64, maxBytes: int32 })),
  response: versioned(remainingBytes),
});
export const OWN = definePeerService({ name: 'export.own', request: versioned(uuid), response: versioned(offsets) });
export const KEPT = definePeerService({
  name: 'export.kept',
  request: versioned(
    struct({ topicId: uuid, positions: list(struct({ partition: int32, offset: int64, epoch: int32 })) }),
  ),
  response: versioned(offsets),
});
/** Tells a broker that the records below these offsets are exported. */
export const NOTE = definePeerService({
  name: 'export.note',
  request: versioned(struct({ topicId: uuid, offsets })),
  response: versioned(nothing),
});

const TIMEOUT_MS = 10_000;

export interface PartitionPosition {
  readonly partition: number;
  readonly logStartOffset: number;
  /** Exclusive. */
  readonly endOffset: number;
  /** The leader epoch. */
  readonly epoch: number;
  /** Undefined if nothing has been exported. */
  readonly exportedOffset: number | undefined;
}

interface Position {
  readonly offset: number;
  /** The epoch of the preceding record, or -1 if unknown. */
  readonly epoch: number;
}

export interface TopicSourceOptions {
  readonly cluster: Pick<Cluster, 'brokerId' | 'image' | 'liveBrokers' | 'partition' | 'refresh'>;
  readonly raft: Pick<RaftGroups, 'request' | 'leaderOf'>;
  readonly topic: string;
  readonly topicId: string;
}

export class TopicSource {
  readonly topic: string;
  readonly topicId: string;
  readonly #options: TopicSourceOptions;

  constructor(options: TopicSourceOptions) {
    this.topic = options.topic;
    this.topicId = options.topicId;
    this.#options = options;
  }

  /** Undefined if the controller cannot be reached. */
  async exists(): Promise<boolean | undefined> {
    const { cluster } = this.#options;
    if (!(await cluster.refresh(TIMEOUT_MS))) return undefined;
    return cluster.image.topicById(this.topicId) !== undefined;
  }

  nameOf(topicId: string): string | undefined {
    return this.#options.cluster.image.topicById(topicId)?.name;
  }

  restoredFrom(): RestoredFrom | undefined {
    const restored = this.#options.cluster.image.restoredTopics.get(this.topicId);
    if (restored === undefined) return undefined;
    const { origin, topicId } = restored;
    return { clusterId: origin.clusterId, topicId, lastEpoch: origin.seed.term - TERMS_SKIPPED };
  }

  /** Omits partitions whose leaders do not respond. */
  async positions(): Promise<readonly PartitionPosition[]> {
    const answers = await this.#askAll(POSITIONS, this.topicId);
    return answers.flatMap(({ positions, epochs }) =>
      positions.map(({ exported, ...position }, at) => ({
        ...position,
        exportedOffset: exported === -1 ? undefined : exported,
        epoch: epochs[at]!,
      })),
    );
  }

  /** For each reachable partition, the first offset that was written in this cluster and not restored. */
  async ownSince(): Promise<ReadonlyMap<number, number>> {
    return offsetsIn(await this.#askAll(OWN, this.topicId));
  }

  /** For each reachable partition, the given offset, or a lower one from which a recovery lost the records. */
  async keptUpTo(next: ReadonlyMap<number, Position>): Promise<ReadonlyMap<number, number>> {
    const positions = Array.from(next, ([partition, { offset, epoch }]) => ({ partition, offset, epoch }));
    return offsetsIn(await this.#askAll(KEPT, { topicId: this.topicId, positions }));
  }

  /** Whole batches, starting with the one containing `from` or the next after compaction. Undefined if unavailable. */
  async read(partition: number, from: number, maxBytes: number): Promise<Uint8Array | undefined> {
    const { cluster, raft, topic, topicId } = this.#options;
    const local = cluster.partition(topic, partition);
    if (local?.topicId === topicId && local.logStartOffset <= from && from < local.lastStableOffset) {
      const batches = await readBatches(local, from, maxBytes);
      if (batches !== undefined) return batches;
    }
    const placement = cluster.image.topics.get(topic)?.partitions[partition];
    const leader = placement === undefined ? undefined : raft.leaderOf(placement.groupId)?.leader;
    if (leader === undefined || leader === cluster.brokerId) return undefined;
    const batches = await this.#ask(leader, READ, { topicId, partition, from, maxBytes });
    return batches?.length === 0 ? undefined : batches;
  }

  /** Best effort: the next commit sends it again, and retention waits until then. */
  async noteExported(next: ReadonlyMap<number, number>): Promise<void> {
    const offsets = Array.from(next, ([partition, offset]) => ({ partition, offset }));
    await this.#askAll(NOTE, { topicId: this.topicId, offsets });
  }

  async #askAll<Request, Response>(service: PeerService<Request, Response>, request: Request): Promise<Response[]> {
    const brokers = this.#options.cluster.liveBrokers();
    const answers = await Promise.all(brokers.map((broker) => this.#ask(broker, service, request)));
    return answers.filter((answer) => answer !== undefined);
  }

  /** Undefined if the broker is offline or busy. The next cycle retries. */
  #ask<Request, Response>(
    to: BrokerId,
    service: PeerService<Request, Response>,
    request: Request,
  ): Promise<Response | undefined> {
    return service.call(this.#options.raft, to, request, TIMEOUT_MS).catch(() => undefined);
  }
}

/** Serves {@link TopicSource} requests on every broker. */
export function serveTopicSources(
  raft: Pick<RaftGroups, 'serve'>,
  cluster: Pick<Cluster, 'image' | 'partition'>,
): void {
  POSITIONS.serve(raft, (topicId) => {
    const led = new LocalLogs(cluster, topicId).led();
    const positions = led.map(({ partition, logStartOffset, lastStableOffset, exportedOffset }) => ({
      partition,
      logStartOffset,
      endOffset: lastStableOffset,
      exported: exportedOffset ?? -1,
    }));
    return { positions, epochs: led.map(({ leaderEpoch }) => leaderEpoch) };
  });
  OWN.serve(raft, (topicId) => {
    const logs = new LocalLogs(cluster, topicId);
    return Promise.all(logs.led().map(async (log) => ({ partition: log.partition, offset: await logs.ownSince(log) })));
  });
  KEPT.serve(raft, async ({ topicId, positions }) => {
    const logs = new LocalLogs(cluster, topicId);
    const kept = await Promise.all(positions.map((position) => keptUpTo(logs.get(position.partition), position)));
    return kept.flatMap((offset, at) => (offset === undefined ? [] : { partition: positions[at]!.partition, offset }));
  });
  READ.serve(raft, async ({ topicId, partition, from, maxBytes }) => {
    const log = new LocalLogs(cluster, topicId).get(partition);
    return (log && (await readBatches(log, from, maxBytes))) ?? new Uint8Array(0);
  });
  NOTE.serve(raft, ({ topicId, offsets }) => {
    const logs = new LocalLogs(cluster, topicId);
    for (const { partition, offset } of offsets) logs.get(partition)?.noteExported(offset);
  });
}

/** Replicas of one topic on this broker. */
class LocalLogs {
  readonly #cluster: Pick<Cluster, 'image' | 'partition'>;
  readonly #topic: TopicImage | undefined;

  constructor(cluster: Pick<Cluster, 'image' | 'partition'>, topicId: string) {
    this.#cluster = cluster;
    this.#topic = cluster.image.topicById(topicId);
  }

  get(partition: number): PartitionLog | undefined {
    const log = this.#topic === undefined ? undefined : this.#cluster.partition(this.#topic.name, partition);
    return log?.topicId === this.#topic?.topicId ? log : undefined;
  }

  async ownSince(log: PartitionLog): Promise<number> {
    const placement = this.#topic!.partitions[log.partition]!;
    const origin = originOf(this.#cluster.image, log.topicId, placement);
    if (origin === undefined) return 0;
    const { offset, abortedFrom } = log.restoredEnd ?? (await findRestoredEnd(log, origin.seed.term));
    // The lost cluster may have committed and exported a transaction that the restore aborted.
    return Math.min(offset, Math.max(log.logStartOffset, abortedFrom));
  }

  led(): PartitionLog[] {
    const logs = this.#topic?.partitions.flatMap(({ partition }) => this.get(partition) ?? []) ?? [];
    return logs.filter((log) => log.isReady);
  }
}

/** For a restore that did not store its end. Later epochs are higher than those of all restored records. */
async function findRestoredEnd(log: PartitionLog, seedTerm: number): Promise<RestoredEnd> {
  const { endOffset: offset } = log.endOffsetForEpoch(seedTerm);
  return { offset, abortedFrom: await log.firstAbortedOffsetAt(offset - 1) };
}

/** Undefined unless this broker leads. */
async function keptUpTo(log: PartitionLog | undefined, { offset, epoch }: Position): Promise<number | undefined> {
  if (!log?.isReady) return undefined;
  if (eraOf(log.group.currentTerm) <= eraOf(Math.max(epoch, 0))) return offset;
  if (!(await new Promise<boolean>((resolve) => log.group.readBarrier(resolve)))) return undefined;
  return Math.min(offset, epoch < 0 ? log.highWatermark : log.endOffsetForEpoch(epoch).endOffset);
}

function offsetsIn(answers: (readonly { partition: number; offset: number }[])[]): ReadonlyMap<number, number> {
  return new Map(answers.flat().map(({ partition, offset }) => [partition, offset]));
}

async function readBatches(log: PartitionLog, from: number, maxBytes: number): Promise<Uint8Array | undefined> {
  const { errorCode, records } = await log.read(from, maxBytes, true, 'committedWithoutGaps');
  if (errorCode !== ErrorCode.NONE || records.length === 0) return undefined;
  return records.length === 1 ? records[0] : Buffer.concat(records);
}
