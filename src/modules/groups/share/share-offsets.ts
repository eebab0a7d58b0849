/**
 * Reads, resets and deletes a share group's progress, which the partitions' leaders keep. A partition drops it only
 * when told to, and never because a coordinator does not know the group: that coordinator may have lost its log.
 */
import type { Cluster } from '../../../broker/cluster/cluster.ts';
import type { TopicImage } from '../../../broker/cluster/metadata/metadata-image.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import type { BrokerId } from '../../../std/brands.ts';
import {
  SHARE_CALL_TIMEOUT_MS,
  SHARE_OFFSETS,
  type ShareOffsetsRequest,
  type ShareResult,
  type ShareTarget,
} from './share-calls.ts';
import { type ShareGroups, sharedTopic } from './share-groups.ts';

/** Admin clients retry this code, but not those about a partition's leader. */
const OFFLINE: ShareResult = { errorCode: ErrorCode.COORDINATOR_NOT_AVAILABLE };
/** The partitions of a large topic report fewer reasons each, so that the response stays small. */
const FAILURES_PER_TOPIC = 500;

export class ShareOffsets {
  readonly #cluster: Pick<Cluster, 'image' | 'routes'>;

  constructor(cluster: Pick<Cluster, 'image' | 'routes'>) {
    this.#cluster = cluster;
  }

  topicNamed(name: string): TopicImage | undefined {
    return this.#cluster.image.topics.get(name);
  }

  topicsOf(groups: ShareGroups, groupId: string): TopicImage[] {
    return groups.stateOf(groupId).topics.flatMap(({ topicId }) => this.#cluster.image.topicById(topicId) ?? []);
  }

  describe(
    groupId: string,
    { topicId }: TopicImage,
    partitions: readonly number[],
    withFailures: boolean,
  ): Promise<ShareResult[]> {
    const targets = partitions.map((partition) => ({ topicId, partition }));
    const failuresMax = Math.ceil(FAILURES_PER_TOPIC / targets.length);
    return this.#ask({ action: 'describe', groupId, targets, ...(withFailures && { failuresMax }) });
  }

  /** The coordinator records the topic first, so that a deletion of the group reaches it. */
  async reset(
    groups: ShareGroups,
    groupId: string,
    topic: TopicImage,
    targets: readonly ShareTarget[],
  ): Promise<ShareResult[]> {
    const starts = [...new Set(targets.map(({ partition }) => partition))]
      .filter((partition) => topic.partitions[partition] !== undefined)
      .map((partition) => ({ partition, offset: 0, leaderEpoch: 0 }));
    const errorCode = await groups.change(groupId, { topics: [{ ...sharedTopic(topic), starts }] });
    return errorCode === ErrorCode.NONE
      ? this.#ask({ action: 'reset', groupId, targets })
      : targets.map(() => ({ errorCode }));
  }

  async deleteTopics(groups: ShareGroups, groupId: string, topics: readonly TopicImage[]): Promise<ErrorCode> {
    const targets = topics.flatMap(targetsOf);
    // Nothing is deleted if a partition is offline already.
    for (const action of ['describe', 'delete'] as const) {
      const results = await this.#ask({ action, groupId, targets });
      if (results.some(({ errorCode }) => errorCode !== ErrorCode.NONE)) return OFFLINE.errorCode;
    }
    return groups.change(groupId, { removedTopicIds: topics.map(({ topicId }) => topicId) });
  }

  deleteGroup(groups: ShareGroups, groupId: string): Promise<ErrorCode> {
    return groups.whileEmpty(groupId, async () => {
      // A restored topic can have progress that the coordinator does not know of.
      const all = [...this.#cluster.image.topics.values()];
      const targets = all.flatMap(targetsOf);
      const results = await this.#ask({ action: 'describe', groupId, targets });
      const found = targets.filter((_, at) => results[at]!.progress !== undefined);
      const ids = new Set([...groups.stateOf(groupId).topics, ...found].map(({ topicId }) => topicId));
      const topics = all.filter(({ topicId }) => ids.has(topicId));
      return (await this.deleteTopics(groups, groupId, topics)) || groups.delete(groupId);
    });
  }

  /** While a group's workers are down, none of them tells a new partition that retention must keep its jobs. */
  async keepNewPartitions(groups: ShareGroups, groupId: string): Promise<void> {
    for (const shared of groups.stateOf(groupId).topics) {
      const topic = this.#cluster.image.topicById(shared.topicId);
      if (topic === undefined || topic.partitions.length <= shared.firstPartitionCount) continue;
      const all = targetsOf(topic);
      const results = await this.#ask({ action: 'describe', groupId, targets: all });
      const targets = all.filter(
        ({ partition }, at) => partition >= shared.firstPartitionCount && !results[at]!.hasWorkers,
      );
      if (targets.length === 0 || !results.some(({ hasWorkers }) => hasWorkers)) continue;
      await groups.whileEmpty(groupId, async () => {
        const isStillRead = groups.stateOf(groupId).topics.some(({ topicId }) => topicId === shared.topicId);
        if (isStillRead) await this.#ask({ action: 'keep', groupId, targets });
      });
    }
  }

  async #ask(request: ShareOffsetsRequest): Promise<ShareResult[]> {
    const { image, routes } = this.#cluster;
    const results = new Map<ShareTarget, ShareResult>();
    const leaderOf = (target: ShareTarget): BrokerId | undefined => {
      const placement = image.topicById(target.topicId)?.partitions[target.partition];
      if (placement === undefined) results.set(target, { errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION });
      return placement && routes.leaderOf(placement.groupId)?.leader;
    };
    const calls = Array.from(Map.groupBy(request.targets, leaderOf), async ([leader, targets]) => {
      if (leader === undefined) return;
      const own = await SHARE_OFFSETS.call(routes, leader, { ...request, targets }, SHARE_CALL_TIMEOUT_MS).catch(
        () => [],
      );
      for (const [at, result] of own.entries()) {
        if (result.errorCode !== ErrorCode.NOT_LEADER_OR_FOLLOWER) results.set(targets[at]!, result);
      }
    });
    await Promise.all(calls);
    return request.targets.map((target) => results.get(target) ?? OFFLINE);
  }
}

function targetsOf({ topicId, partitions }: TopicImage): ShareTarget[] {
  return partitions.map(({ partition }) => ({ topicId, partition }));
}
