/** Resolves each partition of a Fetch request to a log or an error. */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { FetchRequest } from '../../kafka-protocol/messages/fetch.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { TopicImage } from '../cluster/metadata-image.ts';
import type { RequestContext } from '../network/dispatch.ts';
import type { Isolation, PartitionLog } from '../partition/partition-log.ts';
import { TOPIC } from '../security/rights.ts';
import { ledPartition } from './partition-access.ts';

const TOPIC_IDS_FROM_VERSION = 13;

const READ_COMMITTED = 1;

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
}

/** One target per partition, in the order of the request. */
export function resolveFetchTargets(cluster: Cluster, request: FetchRequest, context: RequestContext): FetchTarget[] {
  const targets: FetchTarget[] = [];
  const isolation = request.isolationLevel === READ_COMMITTED ? 'committed' : 'uncommitted';
  const byId = context.apiVersion >= TOPIC_IDS_FROM_VERSION;
  for (const { topic: name, topicId, partitions } of request.topics) {
    const named = byId ? cluster.image.topicById(topicId)?.name : name;
    // Whether a topic id exists is not secret, but whether a name exists is.
    const isAllowed = named === undefined || context.isAllowed(TOPIC.read, named);
    const topic = isAllowed && named !== undefined ? cluster.image.topics.get(named) : undefined;
    const unknown = byId ? ErrorCode.UNKNOWN_TOPIC_ID : ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
    for (const wanted of partitions) {
      const access =
        topic === undefined
          ? { kind: 'error' as const, errorCode: isAllowed ? unknown : TOPIC.read.errorCode }
          : ledPartition(cluster, topic, wanted.partition, wanted.currentLeaderEpoch);
      const log = access.kind === 'found' ? access.log : undefined;
      targets.push({
        topicImage: topic,
        partition: wanted.partition,
        fetchOffset: wanted.fetchOffset,
        maxBytes: wanted.partitionMaxBytes,
        log,
        errorCode: access.kind === 'error' ? access.errorCode : ErrorCode.NONE,
        lastFetchedEpoch: wanted.lastFetchedEpoch,
        isolation,
      });
    }
  }
  return targets;
}

/**
 * Where the consumer's log diverges from a ready leader's (KIP-320); undefined if it does not. An unknown epoch is not
 * a divergence: an epoch without records leaves no trace, and the consumer may have it from ListOffsets.
 */
export function divergenceOf({ log, lastFetchedEpoch, fetchOffset }: FetchTarget): Divergence | undefined {
  if (log === undefined || lastFetchedEpoch < 0 || !log.isReady) return undefined;
  const { leaderEpoch, endOffset } = log.endOffsetForEpoch(lastFetchedEpoch);
  return leaderEpoch < 0 || endOffset >= fetchOffset ? undefined : { epoch: leaderEpoch, endOffset };
}
