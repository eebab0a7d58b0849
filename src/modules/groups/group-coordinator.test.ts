import { beforeEach, describe, expect, it } from 'vitest';
import { FakeBroker } from '../../../test/fakes/fake-broker.ts';
import type { NewTopicOutcome } from '../../broker/cluster/controller/change-requests.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { CONSUMER_OFFSETS_TOPIC } from '../../kafka-protocol/internal-topics.ts';
import { GroupCoordinator } from './group-coordinator.ts';
import type { GroupShard } from './group-shard.ts';
import { GroupState } from './group-state.ts';

let broker: FakeBroker;
let coordinator: GroupCoordinator;
let ensured: number;
beforeEach(() => {
  broker = new FakeBroker();
  ensured = 0;
  broker.services.cluster.createTopics = async () => {
    ensured++;
    broker.addTopic(CONSUMER_OFFSETS_TOPIC, [2]);
    return [{ errorCode: ErrorCode.NONE } as NewTopicOutcome];
  };
  coordinator = new GroupCoordinator(broker.core);
});

describe('locate', () => {
  it('creates the topic on first use and returns the partition leader', async () => {
    expect(await coordinator.locate('g', 'PLAINTEXT')).toMatchObject({ brokerId: 2, host: 'host2' });
    expect(await coordinator.locate('g', 'PLAINTEXT')).toMatchObject({ brokerId: 2 });
    expect(ensured).toBe(1);
  });

  it('never returns a broker that is missing from the Metadata response', async () => {
    broker.addTopic(CONSUMER_OFFSETS_TOPIC, [2]);
    broker.live.delete(2);
    expect(await coordinator.locate('g', 'PLAINTEXT')).toBe(ErrorCode.COORDINATOR_NOT_AVAILABLE);
  });
});

describe('positions', () => {
  it('are not compared with a recreated topic of the same name', () => {
    const { topicId } = broker.addTopic('t', [1]);
    broker.partition('t').append(1);
    const value = { offset: 1, leaderEpoch: 0, metadata: '', topicId, commitTimestampMs: 0 };
    const committed = [value, { ...value, topicId: 'another' }].map((each) => ({
      groupId: 'g',
      topic: 't',
      partition: 0,
      value: each,
    }));
    coordinator.addShard(0, {
      availability: () => ErrorCode.NONE,
      state: new GroupState(),
      offsets: { committed: () => committed },
    } as unknown as GroupShard);
    expect([...coordinator.positions()].map(({ highWatermark }) => highWatermark)).toEqual([1]);
  });

  it('are reported by every replica while there is no coordinator', () => {
    const { topicId } = broker.addTopic('t', [undefined]);
    broker.partition('t').append(1);
    const [placement] = broker.addTopic(CONSUMER_OFFSETS_TOPIC, [2]).partitions;
    const value = { offset: 0, leaderEpoch: 0, metadata: '', topicId, commitTimestampMs: 0 };
    coordinator.addShard(0, {
      availability: () => ErrorCode.NOT_COORDINATOR,
      state: new GroupState(),
      offsets: { committed: () => [{ groupId: 'g', topic: 't', partition: 0, value }] },
    } as unknown as GroupShard);
    expect([...coordinator.positions()]).toEqual([]);
    broker.leaders.delete(placement!.groupId);
    expect([...coordinator.positions()]).toMatchObject([{ groupId: 'g', committedOffset: 0, highWatermark: 1 }]);
  });
});
