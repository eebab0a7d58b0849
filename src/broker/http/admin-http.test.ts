import { beforeEach, describe, expect, test } from 'vitest';
import { FakeBroker } from '../../../test/fakes/fake-broker.ts';
import type { LeaderAnnouncement, RaftGroup, RaftGroups } from '../../raft/raft-group.ts';
import { brokerId, groupId, METADATA_GROUP_ID, replicaId, term } from '../../std/brands.ts';
import { AdminHttp } from './admin-http.ts';

let broker: FakeBroker;
let groups: RaftGroup[];
let isServing: boolean;
let admin: AdminHttp;
const leaders = new Map<number, LeaderAnnouncement>();

beforeEach(() => {
  broker = new FakeBroker();
  groups = [];
  leaders.clear();
  isServing = true;
  admin = new AdminHttp({
    cluster: broker.services.cluster,
    raft: { all: () => groups, leaderOf: (id: number) => leaders.get(id) } as unknown as RaftGroups,
    session: 4,
    isServing: () => isServing,
    async *events() {},
    scrub: () => ({
      report: { pass: 0, rows: [] },
      scrubNow: async () => ({ pass: 1, rows: [] }),
    }),
    metrics: () => Promise.resolve('flotilla_x 1\n'),
    metricsContentType: 'text/plain; version=0.0.4',
    openListeners: [],
  });
});

function addGroup(
  id: number,
  role: 'leader' | 'follower',
  inSync: number[] | undefined,
  { voters, learners }: { voters: number[]; learners: number[] } = { voters: [1, 2, 3], learners: [] },
): void {
  const member = (each: number) => ({ replicaId: replicaId(each), brokerId: brokerId(each), storeId: `${each}` });
  const membership = { voters: voters.map(member), votersOutgoing: [], learners: learners.map(member) };
  groups.push({ groupId: groupId(id), role, isReady: true, membership } as unknown as RaftGroup);
  if (inSync === undefined) return;
  leaders.set(id, {
    groupId: groupId(id),
    leader: brokerId(2),
    term: term(1),
    ready: true,
    inSync: inSync.map(brokerId),
  });
}

const ready = async () => {
  const { status, body } = await admin.answer('/readyz');
  return [status, body.trim()];
};

describe('AdminHttp', () => {
  test('is ready when every group of its own has a leader that counts it in', async () => {
    addGroup(METADATA_GROUP_ID, 'leader', undefined);
    addGroup(7, 'follower', [1, 2]);
    expect(await ready()).toEqual([200, 'ready']);
  });

  test('says why it is not ready, by the name of the topic, and what to do', async () => {
    const { partitions } = broker.addTopic('orders', [2, 2]);
    const { groupId: id } = partitions[1]!;
    addGroup(id, 'follower', [2, 3]);
    expect(await ready()).toEqual([
      503,
      'Partition 1 of topic orders is not caught up here: broker 2 sends what is missing, wait for it',
    ]);
    leaders.clear();
    expect(await ready()).toEqual([
      503,
      'Partition 1 of topic orders has no known leader: one is being elected, wait for it',
    ]);
    broker.live.delete(2);
    broker.live.delete(3);
    expect(await ready()).toEqual([
      503,
      'Partition 1 of topic orders has no known leader: start brokers 2, 3, which do not run or cannot be reached',
    ]);
    broker.brokers.delete(1);
    expect((await ready())[1]).toMatch(/^It is not registered in the cluster yet: /);
    isServing = false;
    expect(await ready()).toEqual([503, 'It is starting or stopping']);
  });

  test('names the metadata, and a group that no topic has any more', async () => {
    addGroup(METADATA_GROUP_ID, 'follower', undefined);
    expect((await ready())[1]).toMatch(/^The metadata of the cluster has no known leader: /);
    groups = [];
    addGroup(57, 'follower', undefined);
    expect((await ready())[1]).toMatch(/^Group 57, whose topic is not known here, has no known leader: /);
  });

  test('is not ready while it only learns a partition, though it may learn metadata for life', async () => {
    const members = { voters: [2, 3], learners: [1] };
    addGroup(METADATA_GROUP_ID, 'follower', [2, 3], members);
    expect(await ready()).toEqual([200, 'ready']);
    groups = [];
    // Its lost store still has the vote.
    addGroup(METADATA_GROUP_ID, 'follower', [1, 2, 3], { voters: [1, 2, 3], learners: [1] });
    expect((await ready())[1]).toMatch(/^The metadata of the cluster is still being filled here/);
    groups = [];
    const { partitions } = broker.addTopic('orders', [2]);
    addGroup(partitions[0]!.groupId, 'follower', [2, 3], members);
    expect(await ready()).toEqual([
      503,
      'Partition 0 of topic orders is still being filled here: wait for it before another broker is stopped',
    ]);
  });

  test('lives in any case, and tells what it leads', async () => {
    isServing = false;
    expect((await admin.answer('/healthz')).status).toBe(200);
    addGroup(1, 'leader', undefined);
    addGroup(2, 'follower', undefined);
    const { contentType, body } = await admin.answer('/status');
    expect(contentType).toBe('application/json');
    expect(JSON.parse(body)).toEqual({
      nodeId: 1,
      version: 'development',
      session: 4,
      featureLevel: 1,
      openListeners: [],
      clusterId: 'cluster-1',
      controllerId: 2,
      liveBrokers: [1, 2, 3],
      leaders: 1,
      ready: false,
      reason: 'It is starting or stopping',
    });
  });

  test('gives metrics, and 404 with what there is for anything else', async () => {
    expect(await admin.answer('/metrics')).toEqual({
      status: 200,
      contentType: 'text/plain; version=0.0.4',
      body: 'flotilla_x 1\n',
    });
    expect((await admin.answer('/')).status).toBe(404);
  });

  test('tells of the search for damage, and begins one', async () => {
    expect(JSON.parse((await admin.answer('/scrub')).body)).toEqual({ pass: 0, rows: [] });
    expect(JSON.parse((await admin.answer('/scrub/now')).body)).toEqual({ pass: 1, rows: [] });
  });
});
