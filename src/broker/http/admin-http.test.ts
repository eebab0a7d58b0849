import { beforeEach, describe, expect, test } from 'vitest';
import { FakeBroker } from '../../../test/fakes/fake-broker.ts';
import type { LeaderAnnouncement, RaftGroup, RaftGroups } from '../../raft/raft-group.ts';
import { brokerId, groupId, METADATA_GROUP_ID, replicaId, term } from '../../std/brands.ts';
import { FLOOR_LEVEL } from '../../std/feature-level.ts';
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
    raft: {
      all: () => groups,
      get: (id: number) => groups.find((each) => each.groupId === id),
      leaderOf: (id: number) => leaders.get(id),
    } as unknown as RaftGroups,
    storeId: '1',
    session: 4,
    isServing: () => isServing,
    async *events() {},
    scrub: () => ({
      report: { pass: 0, rows: [] },
      scrubNow: async () => ({ pass: 1, rows: [] }),
    }),
    metrics: async () => ({ contentType: 'text/plain; version=0.0.4', body: 'flotilla_x 1\n' }),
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
  const learner = (each: number) => ({ ...member(each), replicaId: replicaId(3 + each) });
  const membership = { voters: voters.map(member), votersOutgoing: [], learners: learners.map(learner) };
  const own = learners.includes(1) ? learner(1) : member(1);
  groups.push({
    groupId: groupId(id),
    replicaId: own.replicaId,
    role,
    isReady: true,
    membership,
  } as unknown as RaftGroup);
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
  test('is ready when every local replica has a leader and is in sync', async () => {
    addGroup(METADATA_GROUP_ID, 'leader', undefined);
    addGroup(7, 'follower', [1, 2]);
    expect(await ready()).toEqual([200, 'ready']);
  });

  test('says why it is not ready, naming the topic and the fix', async () => {
    const { partitions } = broker.addTopic('orders', [2, 2]);
    const { groupId: id } = partitions[1]!;
    addGroup(id, 'follower', [2, 3]);
    expect(await ready()).toEqual([
      503,
      'Partition 1 of topic orders is not caught up here: wait while it replicates from broker 2',
    ]);
    leaders.clear();
    expect(await ready()).toEqual([
      503,
      'Partition 1 of topic orders has no known leader: wait for the election to finish',
    ]);
    broker.live.delete(2);
    broker.live.delete(3);
    expect(await ready()).toEqual([
      503,
      'Partition 1 of topic orders has no known leader: start brokers 2, 3, which are offline or unreachable',
    ]);
    broker.brokers.delete(1);
    expect((await ready())[1]).toMatch(/^It is not registered in the cluster yet: /);
    isServing = false;
    expect(await ready()).toEqual([503, 'It is starting or stopping']);
  });

  test('names the metadata group, and a group whose topic was deleted', async () => {
    addGroup(METADATA_GROUP_ID, 'follower', undefined);
    expect((await ready())[1]).toMatch(/^The cluster metadata has no known leader: /);
    groups = [];
    addGroup(57, 'follower', undefined);
    expect((await ready())[1]).toMatch(/^Group 57, whose topic is not known here, has no known leader: /);
  });

  test('is not ready as a learner of a partition, but is as a permanent metadata learner', async () => {
    const members = { voters: [2, 3], learners: [1] };
    addGroup(METADATA_GROUP_ID, 'follower', [2, 3], members);
    expect(await ready()).toEqual([200, 'ready']);
    groups = [];
    // Its lost data directory is still a voter.
    addGroup(METADATA_GROUP_ID, 'follower', [1, 2, 3], { voters: [1, 2, 3], learners: [1] });
    expect((await ready())[1]).toMatch(/^The cluster metadata is still being replicated to this broker/);
    groups = [];
    const { partitions } = broker.addTopic('orders', [2]);
    addGroup(partitions[0]!.groupId, 'follower', [2, 3], members);
    expect(await ready()).toEqual([
      503,
      'Partition 0 of topic orders is still being replicated to this broker: wait before stopping another broker',
    ]);
  });

  test('is always healthy, and reports how many groups it leads', async () => {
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
      featureLevel: FLOOR_LEVEL,
      openListeners: [],
      clusterId: 'cluster-1',
      controllerId: 2,
      liveBrokers: [1, 2, 3],
      leaders: 1,
      ready: false,
      reason: 'It is starting or stopping',
    });
  });

  test('serves metrics, and 404 for unknown paths', async () => {
    expect(await admin.answer('/metrics')).toEqual({
      status: 200,
      contentType: 'text/plain; version=0.0.4',
      body: 'flotilla_x 1\n',
    });
    expect((await admin.answer('/')).status).toBe(404);
  });

  test('reports and starts scrubs', async () => {
    expect(JSON.parse((await admin.answer('/scrub')).body)).toEqual({ pass: 0, rows: [] });
    expect(JSON.parse((await admin.answer('/scrub/now')).body)).toEqual({ pass: 1, rows: [] });
  });
});
