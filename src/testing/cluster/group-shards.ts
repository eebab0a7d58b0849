/** Looks into the group coordinators of a test cluster, without a request. */
import type { TopicPartition } from '../../client/topic-partition.ts';
import { GroupCoordinator } from '../../modules/groups/group-coordinator.ts';
import type { GroupShard } from '../../modules/groups/group-shard.ts';
import type { Assembly } from '../../server/assemble.ts';
import type { TestBrokers } from './test-brokers.ts';

export function coordinatorOn({ coordinators }: Assembly): GroupCoordinator {
  return coordinators.find((each) => each instanceof GroupCoordinator)!;
}

/** Includes the shards of followers. */
export function groupShards(brokers: readonly Assembly[]): GroupShard[] {
  return brokers.flatMap((broker) => [...coordinatorOn(broker).shards()]);
}

export function hasCommit(brokers: TestBrokers, group: string, { topic, partition }: TopicPartition): boolean {
  return groupShards(brokers.active())
    .flatMap(({ offsets }) => [...offsets.committed()])
    .some((each) => each.groupId === group && each.topic === topic && each.partition === partition);
}
