/** Resolves each partition of a Fetch request to a log or an error. */
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import type { FetchRequest } from '../../../kafka-protocol/messages/fetch.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import type { TopicImage } from '../../cluster/metadata/metadata-image.ts';
import type { RequestContext } from '../../network/dispatch.ts';
import type { Isolation, PartitionLog } from '../../partition/partition-log.ts';
import { TOPIC } from '../../security/rights.ts';
import { ledPartition } from '../partition-access.ts';
import { NO_REPLICA, type RackReads } from './replica-selector.ts';

export const TOPIC_IDS_FROM_VERSION = 13;

const READ_COMMITTED = 1;

type WantedTopic = FetchRequest['topics'][number];
export type TopicName = Pick<WantedTopic, 'topic' | 'topicId'>;
export type WantedPartition = Pick<
  WantedTopic['partitions'][number],
  'partition' | 'currentLeaderEpoch' | 'fetchOffset' | 'lastFetchedEpoch' | 'partitionMaxBytes'
>;

export interface Divergence {
  readonly epoch: number;
  readonly endOffset: number;
}

export interface FetchTarget {
  readonly topicImage: TopicImage | undefined;
  readonly partition: number;
  readonly fetchOffset: number;
  readonly maxBytes: number;
  /** Undefined if `errorCode` is set. */
  readonly log: PartitionLog | undefined;
  readonly errorCode: ErrorCode;
  /** The epoch of the consumer's last record; -1 if not given. */
  readonly lastFetchedEpoch: number;
  readonly isolation: Isolation;
  /** `log` is a follower in the consumer's rack. */
  readonly isFollower: boolean;
  /** The follower that the consumer is sent to, instead of getting records, or {@link NO_REPLICA}. */
  preferredReplica: number;
}

export class TargetResolver {
  readonly #cluster: Cluster;
  readonly #context: RequestContext;
  readonly #isolation: Isolation;
  readonly #rack: RackReads | undefined;

  constructor(cluster: Cluster, request: FetchRequest, context: RequestContext, rack: RackReads | undefined) {
    this.#cluster = cluster;
    this.#context = context;
    this.#isolation = request.isolationLevel === READ_COMMITTED ? 'committed' : 'uncommitted';
    this.#rack = rack;
  }

  /** The topic, or the error of all its partitions. */
  topic({ topic: name, topicId }: TopicName): TopicImage | ErrorCode {
    const { image } = this.#cluster;
    const byId = this.#context.apiVersion >= TOPIC_IDS_FROM_VERSION;
    const named = byId ? image.topicById(topicId)?.name : name;
    // Whether a topic id exists is not secret, but whether a name exists is.
    if (named === undefined) return ErrorCode.UNKNOWN_TOPIC_ID;
    if (!this.#context.isAllowed(TOPIC.read, named)) return TOPIC.read.errorCode;
    return image.topics.get(named) ?? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
  }

  partition(topic: TopicImage | ErrorCode, wanted: WantedPartition): FetchTarget {
    const { partition, currentLeaderEpoch } = wanted;
    const isKnown = typeof topic !== 'number';
    const asFollower = isKnown ? this.#rack?.followerAccess(topic, partition, currentLeaderEpoch) : undefined;
    const access = isKnown
      ? (asFollower ?? ledPartition(this.#cluster, topic, partition, currentLeaderEpoch))
      : { kind: 'error' as const, errorCode: topic };
    const target: FetchTarget = {
      topicImage: isKnown ? topic : undefined,
      partition,
      fetchOffset: wanted.fetchOffset,
      maxBytes: wanted.partitionMaxBytes,
      log: access.kind === 'found' ? access.log : undefined,
      errorCode: access.kind === 'error' ? access.errorCode : ErrorCode.NONE,
      lastFetchedEpoch: wanted.lastFetchedEpoch,
      isolation: this.#isolation,
      isFollower: asFollower !== undefined,
      preferredReplica: NO_REPLICA,
    };
    if (this.#rack !== undefined && !target.isFollower && isReadable(target)) {
      target.preferredReplica = this.#rack.followerFor(target.topicImage!, target.log!, target.fetchOffset);
    }
    return target;
  }
}

/** Whether the replica is still a ready leader, or an in-sync follower, as the target needs it. */
export function isServed({ log, isFollower }: FetchTarget): boolean {
  return log !== undefined && (isFollower ? log.group.isInSyncFollower : log.isReady);
}

/** False if the target has an error, a divergence or another replica to report instead of records. */
export function isReadable(target: FetchTarget): boolean {
  const { log, fetchOffset, preferredReplica } = target;
  if (!isServed(target) || preferredReplica !== NO_REPLICA) return false;
  return fetchOffset >= log!.logStartOffset && fetchOffset <= log!.highWatermark && divergenceOf(target) === undefined;
}

/**
 * Where the consumer's log diverges from the replica's (KIP-320); undefined if it does not. An unknown epoch is not a
 * divergence: an epoch without records leaves no trace, and the consumer may have it from ListOffsets. Only for a
 * served target, and at a follower only up to its log end, where every epoch seems to end.
 */
export function divergenceOf({ log, lastFetchedEpoch, fetchOffset }: FetchTarget): Divergence | undefined {
  if (lastFetchedEpoch < 0) return undefined;
  const { leaderEpoch, endOffset } = log!.endOffsetForEpoch(lastFetchedEpoch);
  return leaderEpoch < 0 || endOffset >= fetchOffset ? undefined : { epoch: leaderEpoch, endOffset };
}
