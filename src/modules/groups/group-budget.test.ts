import { expect, test } from 'vitest';
import { FakeBroker } from '../../../test/fakes/fake-broker.ts';
import { fakeCoordinator } from '../../../test/fakes/fake-coordinator.ts';
import type { GroupShard } from './group-shard.ts';
import { GroupState } from './group-state.ts';

const PLACE = { index: 1, producerId: undefined };

/** Each group has committed one offset, in this order. */
function withGroups(properties: string, groupIds: readonly string[]) {
  const broker = new FakeBroker(properties);
  broker.addTopic('__consumer_offsets', [1]);
  const { topicId } = broker.addTopic('orders', [1]);
  const coordinator = fakeCoordinator(broker);
  const shard = coordinator.shardOf('any') as GroupShard;
  const offsets = [{ topic: 'orders', topicId, partition: 0, offset: 0, leaderEpoch: 0, metadata: '' }];
  const commit = { kind: 'commitOffsets', generation: -1, memberId: '', groupInstanceId: null, offsets } as const;
  for (const [timestampMs, groupId] of groupIds.entries())
    shard.state.apply({ ...commit, groupId, timestampMs }, PLACE);
  return { broker, coordinator, shard, state: shard.state };
}

const numbered = (name: string, length: number): string[] => Array.from({ length }, (_, at) => `${name}-${at}`);

test('far above the limit, existing groups and light users go on', () => {
  const { coordinator } = withGroups('max.group.state.bytes=20000', numbered('cache', 100));
  expect(coordinator.refuseNewGroup('cache-100', {})).toContain('max.group.state.bytes=20000');
  expect(coordinator.refuseNewGroup('cache-7', {})).toBeUndefined();
  expect(coordinator.refuseNewGroup('billing', {})).toBeUndefined();
});

test('ids without a pattern are bounded too', () => {
  const { coordinator } = withGroups('max.group.state.bytes=20000', [...'abcdefghijklmnopqrst']);
  expect(coordinator.refuseNewGroup('u', {})).toBeDefined();
});

test("metrics leave out the heaviest user's oldest groups", () => {
  const { coordinator } = withGroups('metrics.max.empty.group.offsets=3', ['billing', ...numbered('cache', 10)]);
  expect(Array.from(coordinator.positions(), ({ groupId }) => groupId)).toEqual(['billing', 'cache-8', 'cache-9']);
});

test('only groups without offsets make room, and the sizes equal those after a restart', async () => {
  const { broker, shard, state } = withGroups('', ['billing', 'unused']);
  expect(state.sizes().idleOffsets).toBe(2);
  const partitions = [{ topic: 'orders', partition: 0 }];
  state.apply(
    { kind: 'deleteOffsets', groupId: 'unused', partitions, committedBeforeMs: 9, dropGroupIfEmpty: false },
    PLACE,
  );
  expect(shard.offsets.dropUnusedGroups()).toBe(1);
  await broker.time.runFor(1);
  expect([...state.sizes().groups.keys()]).toEqual(['billing']);
  const restarted = new GroupState();
  restarted.restore(state.snapshot());
  expect(restarted.sizes()).toEqual(state.sizes());
});
