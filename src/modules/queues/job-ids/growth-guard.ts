/**
 * More partitions move keys and ids. A job could then be stored twice, or pass an earlier one of its key. So a topic grows
 * only once its leaders have seen that nothing depends on the old places, and take no ids until they know the new ones.
 */
import { definePeerService, json } from '../../../broker/calls/peer-service.ts';
import type { Cluster } from '../../../broker/cluster/cluster.ts';
import type { TopicImage } from '../../../broker/cluster/metadata/metadata-image.ts';
import { confirmed } from '../../../broker/handlers/partition-access.ts';
import type { Partition } from '../../../broker/partition/partition.ts';
import { shortened } from '../../../broker/security/shortened.ts';
import type { RaftGroups } from '../../../raft/raft-group.ts';
import { flotillaCommand } from '../../../std/command-text.ts';
import type { Clock } from '../../../std/environment.ts';
import { LEVEL } from '../../../std/feature-level.ts';
import type { LedShares } from '../led-shares.ts';

const CALL_TIMEOUT_MS = 2000;
/** If the topic has not grown by then, the request has failed. */
const SUSPENDED_MS = 10_000;
const QUEUE_CONFIGS = ['retention.unfinished.ms', 'delayed.delivery.enable'];

interface GrowthRequest {
  readonly topicId: string;
  readonly partitions: readonly number[];
  readonly suspendsIds: boolean;
}

/** `isUnsure`: the broker does not lead one of the partitions. */
interface GrowthResponse {
  readonly obstacle?: string;
  readonly isUnsure?: true;
}

export const BEFORE_GROWTH = definePeerService({
  name: 'jobs.beforeGrowth',
  since: LEVEL.cancelledJobs,
  request: json<GrowthRequest>(),
  response: json<GrowthResponse>(),
});

export interface GrowthGuardOptions {
  readonly cluster: Cluster;
  readonly clock: Clock;
  readonly shares: LedShares;
  /** Whether an id of the partition is taken, or may be about to be. */
  hasTakenIds(log: Partition): boolean;
}

export class GrowthGuard {
  readonly #options: GrowthGuardOptions;
  readonly #suspensions = new WeakMap<Partition, { readonly partitionCount: number; readonly untilMs: number }>();

  constructor(options: GrowthGuardOptions) {
    this.#options = options;
  }

  serve(raft: Pick<RaftGroups, 'serve'>): void {
    BEFORE_GROWTH.serve(raft, (request) => this.#respond(request));
  }

  isSuspended(log: Partition): boolean {
    const suspension = this.#suspensions.get(log);
    if (suspension === undefined || suspension.partitionCount !== this.#partitionCountOf(log)) return false;
    return this.#options.clock.monotonicMs() < suspension.untilMs;
  }

  /** Undefined if the topic may grow. The first round keeps a rejected request from holding up any ids. */
  async refuse(topic: TopicImage, count: number, isDryRun: boolean): Promise<string | undefined> {
    if (this.#options.cluster.image.featureLevel < LEVEL.cancelledJobs) return undefined;
    for (const suspendsIds of isDryRun ? [false] : [false, true]) {
      const responses = await this.#ask(topic, suspendsIds);
      const obstacle = responses.find((each) => each.obstacle !== undefined)?.obstacle;
      const force = flotillaCommand('topics', 'alter', { operand: topic.name }, '--partitions', `${count}`, '--force');
      if (obstacle !== undefined) return `${obstacle}. Wait until that has ended, or accept it with ${force}`;
      // Kafka adds partitions while others are offline, so only a queue waits for them.
      if (responses.some(({ isUnsure }) => isUnsure) && QUEUE_CONFIGS.some((name) => topic.configs.has(name)))
        return `A partition of this queue has no leader, and may have job ids. Try again, or run ${force}`;
    }
    return undefined;
  }

  #ask({ topicId, partitions }: TopicImage, suspendsIds: boolean): Promise<GrowthResponse[]> {
    const { routes } = this.#options.cluster;
    const byLeader = Map.groupBy(partitions.keys(), (at) => routes.leaderOf(partitions[at]!.groupId)?.leader);
    const unsure = (): GrowthResponse => ({ isUnsure: true });
    return Promise.all(
      Array.from(byLeader, ([leader, led]) =>
        leader === undefined
          ? unsure()
          : BEFORE_GROWTH.call(routes, leader, { topicId, partitions: led, suspendsIds }, CALL_TIMEOUT_MS).catch(
              unsure,
            ),
      ),
    );
  }

  async #respond({ topicId, partitions, suspendsIds }: GrowthRequest): Promise<GrowthResponse> {
    const { shares, clock } = this.#options;
    const logs = partitions
      .map((partition) => shares.partitionOf({ topicId, partition }))
      .filter((log) => typeof log !== 'number');
    const isConfirmed = await Promise.all(logs.map(confirmed));
    const obstacle = logs.map((log) => this.#obstacleIn(log)).find((each) => each !== undefined);
    if (obstacle !== undefined) return { obstacle };
    const untilMs = clock.monotonicMs() + SUSPENDED_MS;
    for (const log of suspendsIds ? logs : [])
      this.#suspensions.set(log, { partitionCount: this.#partitionCountOf(log), untilMs });
    return logs.length === partitions.length && !isConfirmed.includes(false) ? {} : { isUnsure: true };
  }

  #obstacleIn(log: Partition): string | undefined {
    const { shares, hasTakenIds } = this.#options;
    if (hasTakenIds(log))
      return 'The topic has job ids that are taken. More partitions would move them, so their jobs could be stored twice and could not be cancelled';
    for (const [groupId, { startOffset }] of log.shares) {
      if (shares.configsOf(groupId)['share.key.ordering.enable'] && startOffset < log.lastStableOffset)
        return `Group ${shortened(groupId)} is ordered by key and has unfinished jobs. More partitions would move the keys, so later jobs could pass them`;
    }
    return undefined;
  }

  #partitionCountOf({ topicId }: Partition): number {
    return this.#options.cluster.image.topicById(topicId)?.partitions.length ?? 0;
  }
}
