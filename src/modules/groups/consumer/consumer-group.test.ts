import { beforeEach, describe, expect, it } from 'vitest';
import { DEFAULT_CONFIG } from '../../../../test/fakes/default-config.ts';
import { SimulatedTime } from '../../../../test/simulation/simulated-clock.ts';
import type { MetadataImage } from '../../../broker/cluster/metadata/metadata-image.ts';
import {
  consumerProtocolAssignment,
  consumerProtocolSubscription,
  encodeVersioned,
} from '../../../kafka-protocol/coordinator-records.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { logIndex, term } from '../../../std/brands.ts';
import { SILENT_LOG } from '../../../std/log.ts';
import { SeededRandom } from '../../../std/seeded-random.ts';
import { restoredGroups } from '../consumer-offsets-extension.ts';
import { readAssignment } from '../consumer-subscription.ts';
import { decodeGroupCommand, decodeGroupSnapshot, encodeGroupSnapshot, groupSnapshotPieces } from '../group-command.ts';
import type { GroupConfig } from '../group-config.ts';
import { groupFindings } from '../group-findings.ts';
import type { JoinRequest, JoinResult, SyncResult } from '../group-requests.ts';
import { GroupShard } from '../group-shard.ts';
import { GroupState } from '../group-state.ts';
import type { ConsumerHeartbeat, HeartbeatResult } from './consumer-protocol.ts';
import type { ConsumerGroupDescription } from './describe-consumer-group.ts';

const TIMES = { sessionTimeoutMs: 45_000, heartbeatIntervalMs: 5_000, assignmentIntervalMs: 0 };
const idOf = (topic: string) => Buffer.from(topic.padEnd(16, '.')).toString('base64url');
const nameOf = (topicId: string) => Buffer.from(topicId, 'base64url').toString().replace(/\.+$/, '');

/** One shard on virtual time. Its proposals are applied one turn later. */
class Harness {
  readonly time = new SimulatedTime();
  readonly times = { ...TIMES };
  readonly config = {
    initialRebalanceDelayMs: 0,
    sessionTimeoutMinMs: 1_000,
    sessionTimeoutMaxMs: 60_000,
    membersMax: 10,
    offsetMetadataLengthMax: 4096,
    offsetsRetentionMs: 1_000_000,
    consumerMembersMax: 1_000,
    assignors: ['uniform', 'range'],
    migrationPolicy: 'bidirectional' as GroupConfig['migrationPolicy'],
    ordersConnections: true,
    shareProperties: DEFAULT_CONFIG,
  } satisfies GroupConfig;
  state = new GroupState();
  image!: MetadataImage;
  isFull = false;
  isReady = true;
  proposals = 0;
  shard = this.#newShard();

  #newShard(): GroupShard {
    const { time } = this;
    const harness = this;
    const apply = (command: Uint8Array, producerId?: number) =>
      this.state.apply(decodeGroupCommand(command), { index: ++this.proposals, producerId }).errorCode;
    const shard = new GroupShard({
      log: {
        isLeader: true,
        get isReady() {
          return harness.isReady;
        },
        propose: (command, done) =>
          time.soon(() => {
            if (this.isFull) done({ kind: 'refused', reason: 'diskFull' });
            else done({ kind: 'applied', index: logIndex(1), term: term(1), result: apply(command) });
          }),
        readBarrier: (done) => time.soon(() => done(true)),
      },
      transactions: { write: ({ producerId }, command, done) => done(apply(command, producerId)) },
      state: this.state,
      environment: { clock: time, timers: time, random: new SeededRandom(this.proposals) },
      config: this.config,
      deletionTimeMs: () => undefined,
      stampMs: () => Math.floor(time.now),
      image: () => this.image,
      refreshTopics: async () => true,
      timesOf: () => this.times,
      events: SILENT_LOG,
    });
    shard.leadershipChanged();
    return shard;
  }

  /** The next coordinator starts from a checkpoint. */
  failOver(checkpoint = encodeGroupSnapshot(this.state.snapshot())): void {
    this.isReady = false;
    this.shard.leadershipChanged();
    this.isReady = true;
    this.state = new GroupState();
    this.state.restore(decodeGroupSnapshot(checkpoint));
    this.shard = this.#newShard();
  }

  setTopics(counts: Record<string, number>, appliedIndex = (this.image?.appliedIndex ?? 0) + 1): void {
    const topics = new Map(
      Object.entries(counts).map(([name, count]) => [
        name,
        { name, topicId: idOf(name), isInternal: name.startsWith('__'), partitions: new Array(count).fill({}) },
      ]),
    );
    this.image = {
      appliedIndex,
      topics,
      topicById: (id: string) => topics.get(nameOf(id)),
    } as unknown as MetadataImage;
  }

  ask<Result>(call: (done: (result: Result) => void) => void): Promise<Result> {
    return this.time.settle(new Promise(call));
  }

  describe() {
    return this.ask<ConsumerGroupDescription | ErrorCode>((done) => this.shard.describeConsumers('g', done));
  }

  commit({ memberId, epoch }: { memberId: string; epoch: number }, topic: string, partition: number, fields = {}) {
    const offsets = [{ topic, topicId: idOf(topic), partition, offset: 7, leaderEpoch: -1, metadata: '' }];
    const request = { groupId: 'g', generation: epoch, memberId, groupInstanceId: null, offsets };
    return this.ask<ErrorCode>((done) => {
      const producer = { transactionalId: 't', producerId: 1, producerEpoch: 0, isJoining: true };
      if ('inTransaction' in fields) this.shard.offsets.commitInTransaction({ ...request, ...producer }, done);
      else this.shard.offsets.commit({ ...request, retentionMs: undefined, knowsMemberEpochs: true, ...fields }, done);
    });
  }
}

let h: Harness;
beforeEach(() => {
  h = new Harness();
  h.setTopics({ t: 4 });
});

/** Sends full heartbeats, and owns what it was last told. */
class Member {
  readonly memberId: string;
  epoch = 0;
  owned: { topicId: string; partitions: readonly number[] }[] = [];
  readonly #fields: Partial<ConsumerHeartbeat>;

  constructor(memberId: string, fields: Partial<ConsumerHeartbeat> = {}) {
    this.memberId = memberId;
    this.#fields = fields;
  }

  get partitions(): string[] {
    return this.owned.flatMap(({ topicId, partitions }) => partitions.map((at) => `${nameOf(topicId)}${at}`)).sort();
  }

  /** Drops the response. */
  send(fields: Partial<ConsumerHeartbeat> = {}): Promise<HeartbeatResult> {
    const request: ConsumerHeartbeat = {
      groupId: 'g',
      memberId: this.memberId,
      memberEpoch: this.epoch,
      instanceId: null,
      rackId: null,
      rebalanceTimeoutMs: 100_000,
      subscribedTopicNames: ['t'],
      subscribedTopicRegex: null,
      serverAssignor: null,
      topicPartitions: this.owned,
      client: { clientId: this.memberId, clientHost: '/10.0.0.1', principal: 'User:a' },
      connection: { connectionId: 1, closeConnection: () => {} },
      mayDescribe: () => true,
      ...this.#fields,
      ...fields,
    };
    return new Promise((done) => h.shard.consumerHeartbeat(request, done));
  }

  async beat(fields: Partial<ConsumerHeartbeat> = {}): Promise<HeartbeatResult> {
    const result = await h.time.settle(this.send(fields));
    if (result.errorCode !== ErrorCode.NONE) return result;
    this.epoch = result.memberEpoch;
    this.owned = [...(result.assignment?.topicPartitions ?? this.owned)];
    return result;
  }

  async codeOf(fields: Partial<ConsumerHeartbeat> = {}): Promise<number> {
    return (await h.time.settle(this.send(fields))).errorCode;
  }
}

async function settled(...members: Member[]): Promise<string[][]> {
  for (let round = 0; round < 4; round++) for (const member of members) await member.beat();
  return members.map(({ partitions }) => partitions);
}

describe('members of the consumer protocol', () => {
  it('hand a partition over only after its revocation, and ask sooner while they wait', async () => {
    const [a, b] = [new Member('a'), new Member('b')];
    expect(await a.beat()).toMatchObject({ memberEpoch: 2, heartbeatIntervalMs: 5_000 });
    expect(await b.beat()).toMatchObject({ memberEpoch: 3, heartbeatIntervalMs: 500 });
    await a.beat();
    await b.beat();
    expect([a.epoch, a.partitions, b.partitions]).toEqual([2, ['t0', 't1'], []]);
    expect(await h.describe()).toMatchObject({ groupState: 'Reconciling', assignorName: 'uniform' });
    // Without a list, the member may still own them.
    await a.beat({ topicPartitions: null });
    expect(a.epoch).toBe(2);
    await a.beat();
    expect(await b.beat()).toMatchObject({ heartbeatIntervalMs: 5_000 });
    expect([a.epoch, b.partitions]).toEqual([3, ['t2', 't3']]);
    expect(h.shard.list()).toMatchObject([{ type: 'consumer', state: 'Stable', memberCount: 2 }]);
  });

  it('cost no entry while nothing changes, not even after a failover', async () => {
    const members = [new Member('a'), new Member('b', { subscribedTopicRegex: 't.*' })];
    const before = await settled(...members);
    const { proposals } = h;
    h.failOver();
    expect(await settled(...members)).toEqual(before);
    expect(await members[0]!.beat({ topicPartitions: null })).toMatchObject({ assignment: null });
    expect(h.proposals).toBe(proposals);
  });

  it('share entries when they join together', async () => {
    h.setTopics({ t: 1_000 });
    h.times.assignmentIntervalMs = 1_000;
    const members = Array.from({ length: 200 }, (_, at) => new Member(`m${at}`));
    const results = await h.time.settle(Promise.all(members.map((member) => member.send())));
    expect(results.every(({ errorCode }) => errorCode === ErrorCode.NONE)).toBe(true);
    expect(h.proposals).toBeLessThanOrEqual(5);
    expect(await h.describe()).toMatchObject({ groupState: 'Assigning', assignmentEpoch: 2 });
  });

  it('may miss any number of responses, but not claim what they do not own', async () => {
    const [a, b] = [new Member('a'), new Member('b')];
    await settled(a, b);
    for (const id of ['c', 'd']) {
      await new Member(id, { subscribedTopicNames: [] }).beat();
      expect(await a.codeOf()).toBe(ErrorCode.NONE);
    }
    expect(await a.codeOf({ topicPartitions: b.owned })).toBe(ErrorCode.FENCED_MEMBER_EPOCH);
    expect(await a.codeOf({ memberEpoch: 99 })).toBe(ErrorCode.FENCED_MEMBER_EPOCH);
    expect((await a.beat({ topicPartitions: null })).assignment).not.toBeNull();
    expect(await settled(a, b)).toEqual([
      ['t0', 't1'],
      ['t2', 't3'],
    ]);
  });

  it('are removed when they are silent, but not because the broker was', async () => {
    const [a, b] = [new Member('a'), new Member('b')];
    await settled(a, b);
    await h.time.runFor(44_000);
    h.failOver();
    await h.time.runFor(44_000);
    await a.beat();
    expect(a.partitions).toHaveLength(2);
    await h.time.runFor(2_000);
    expect(await settled(a)).toEqual([['t0', 't1', 't2', 't3']]);
    expect(await b.codeOf()).toBe(ErrorCode.FENCED_MEMBER_EPOCH);
  });

  it('are reported, and then removed, if they do not revoke', async () => {
    const [a, b] = [new Member('a'), new Member('b')];
    await a.beat();
    const findings = () => [...groupFindings({ shards: () => [h.shard] })];
    for (let seconds = 0; seconds < 100; seconds += 20) {
      await b.beat();
      expect(await a.codeOf()).toBe(ErrorCode.NONE);
      expect(findings()).toMatchObject(seconds > 60 ? [{ command: 'flotilla groups describe g' }] : []);
      await h.time.runFor(19_999);
    }
    await h.time.runFor(10);
    expect(await a.codeOf()).toBe(ErrorCode.FENCED_MEMBER_EPOCH);
    expect(await settled(b)).toEqual([['t0', 't1', 't2', 't3']]);
    expect(findings()).toEqual([]);
  });

  it('follow topics that grow, vanish and appear', async () => {
    const a = new Member('a', { subscribedTopicNames: ['t', 'u'] });
    await a.beat();
    h.setTopics({ t: 5, u: 1 });
    expect(await settled(a)).toEqual([['t0', 't1', 't2', 't3', 't4', 'u0']]);
    // A recovery can set the metadata back.
    h.setTopics({ t: 2 }, 1);
    expect(await settled(a)).toEqual([['t0', 't1']]);
  });

  it('lose an unsubscribed topic at once, whenever the next assignment is due', async () => {
    h.times.assignmentIntervalMs = 10_000;
    const a = new Member('a');
    await a.beat();
    await a.beat({ subscribedTopicNames: [] });
    expect(a.partitions).toEqual([]);
  });

  it('use the assignor that most of them ask for', async () => {
    h.setTopics({ t: 2, u: 2 });
    const fields = { subscribedTopicNames: ['t', 'u'] };
    const members = [new Member('a', fields), new Member('b', { ...fields, serverAssignor: 'range' })];
    expect(await settled(...members)).toEqual([
      ['t0', 'u0'],
      ['t1', 'u1'],
    ]);
  });

  it('keep their state when a change cannot be stored', async () => {
    const [a, b] = [new Member('a'), new Member('b')];
    await a.beat();
    const before = await h.describe();
    h.isFull = true;
    expect(await b.codeOf()).toBe(ErrorCode.COORDINATOR_NOT_AVAILABLE);
    expect(await a.codeOf({ memberEpoch: -1 })).toBe(ErrorCode.COORDINATOR_NOT_AVAILABLE);
    expect(await a.codeOf()).toBe(ErrorCode.NONE);
    expect(await h.describe()).toEqual(before);
    h.isFull = false;
    expect(await settled(a, b)).toEqual([
      ['t0', 't1'],
      ['t2', 't3'],
    ]);
  });

  it('are rejected beyond the limits on members, bytes and regexes', async () => {
    const names = Array.from({ length: 1_200 }, (_, at) => `${at}`.padEnd(30_000));
    expect(await new Member('large').codeOf({ subscribedTopicNames: names })).toBe(ErrorCode.GROUP_MAX_SIZE_REACHED);
    expect(h.shard.list()).toEqual([]);
    const codes = [];
    for (let at = 0; at <= 100; at++) codes.push(await new Member(`m${at}`).codeOf({ subscribedTopicRegex: `${at}` }));
    expect(codes.indexOf(ErrorCode.GROUP_MAX_SIZE_REACHED)).toBe(100);
    h.config.consumerMembersMax = 100;
    expect(await new Member('plain').codeOf()).toBe(ErrorCode.GROUP_MAX_SIZE_REACHED);
  });
});

describe('static members', () => {
  const fields = { instanceId: 'i' };

  it('pass their partitions to their successor without a new epoch', async () => {
    const [a, b, next] = [new Member('a', fields), new Member('b'), new Member('next', fields)];
    const [owned] = await settled(a, b);
    expect(await next.codeOf()).toBe(ErrorCode.UNRELEASED_INSTANCE_ID);
    expect(await a.codeOf({ memberEpoch: -2, instanceId: null })).toBe(ErrorCode.NONE);
    h.failOver();
    // The first response is lost.
    await next.codeOf();
    await next.beat();
    expect([next.partitions, next.epoch]).toEqual([owned, b.epoch]);
    expect(await a.codeOf()).toBe(ErrorCode.FENCED_INSTANCE_ID);
  });

  it('keep no one waiting while they are away, and can be removed by an admin', async () => {
    const [a, b] = [new Member('a', fields), new Member('b')];
    await a.beat();
    await a.beat({ memberEpoch: -2 });
    expect(await settled(b)).toEqual([['t2', 't3']]);
    const identities = ['i', 'other'].map((groupInstanceId) => ({ memberId: '', groupInstanceId }));
    const codes = await h.ask((done) => h.shard.leave('g', identities, (_, each) => done(each)));
    expect(codes).toEqual([ErrorCode.NONE, ErrorCode.UNKNOWN_MEMBER_ID]);
    expect(await settled(b)).toEqual([['t0', 't1', 't2', 't3']]);
  });
});

describe('regexes', () => {
  const byRegex = (subscribedTopicRegex: string) => ({ subscribedTopicNames: [], subscribedTopicRegex });

  it('match whole names in the join itself, and later topics within a second', async () => {
    h.setTopics({ t: 1, to: 1, at: 1, __t: 1 });
    const a = new Member('a', byRegex('_*t.?'));
    await a.beat();
    expect(a.partitions).toEqual(['t0', 'to0']);
    h.setTopics({ t: 1, tu: 1, at: 1 });
    await h.time.runFor(1_000);
    expect(await settled(a)).toEqual([['t0', 'tu0']]);
    expect(h.shard.offsets.subscribedTopics('g')).toEqual(new Set(['t', 'tu']));
  });

  it('give each principal only the topics that it may describe', async () => {
    h.setTopics({ open: 2, secret: 2 });
    const client = { clientId: '', clientHost: '', principal: 'User:guest' };
    const guest = new Member('a', { ...byRegex('.*'), client, mayDescribe: (name) => name === 'open' });
    const result = await settled(guest, new Member('b', byRegex('.*')));
    expect(result).toEqual([
      ['open0', 'open1'],
      ['secret0', 'secret1'],
    ]);
  });

  it('are matched in slices among many topics', async () => {
    h.setTopics(Object.fromEntries(Array.from({ length: 3_500 }, (_, at) => [`t${at}x`, 1])));
    const a = new Member('a', byRegex('t349.x'));
    expect(await a.beat()).toMatchObject({ heartbeatIntervalMs: 500, assignment: { topicPartitions: [] } });
    expect((await settled(a))[0]).toHaveLength(10);
  });

  it('are matched again for a member that joins as the last one leaves', async () => {
    const [a, b] = [new Member('a', byRegex('t')), new Member('b', byRegex('t'))];
    await a.beat();
    await h.time.settle(Promise.all([a.send({ memberEpoch: -1 }), b.send()]));
    expect((await settled(b))[0]).toHaveLength(4);
  });
});

describe('offsets', () => {
  it('are accepted from an older epoch only for partitions that the member has owned since', async () => {
    const [a, b] = [new Member('a'), new Member('b')];
    await a.beat();
    const old = { memberId: 'a', epoch: a.epoch };
    await settled(a, b);
    await b.beat({ memberEpoch: -1 });
    await settled(a);
    expect(await h.commit(old, 't', 0)).toBe(ErrorCode.NONE);
    expect(await h.commit(old, 't', 3)).toBe(ErrorCode.STALE_MEMBER_EPOCH);
    expect(await h.commit(old, 't', 3, { inTransaction: true })).toBe(ErrorCode.ILLEGAL_GENERATION);
    expect(await h.commit(a, 't', 3, { inTransaction: true })).toBe(ErrorCode.NONE);
    expect(await h.commit({ ...old, epoch: 99 }, 't', 0)).toBe(ErrorCode.STALE_MEMBER_EPOCH);
    expect(await h.commit(a, 't', 0, { knowsMemberEpochs: false })).toBe(ErrorCode.UNSUPPORTED_VERSION);
    expect(await h.commit({ memberId: '', epoch: -1 }, 't', 0)).toBe(ErrorCode.UNKNOWN_MEMBER_ID);
    const read = (memberId: string, epoch: number) =>
      h.ask((done) => h.shard.offsets.fetch({ groupId: 'g', wanted: [], member: { memberId, epoch } }, done));
    expect(await read('a', a.epoch - 1)).toBe(ErrorCode.NONE);
    expect(await read('a', old.epoch)).toBe(ErrorCode.STALE_MEMBER_EPOCH);
    expect(await read('b', 3)).toBe(ErrorCode.UNKNOWN_MEMBER_ID);
  });

  it('of subscribed topics stay, and those of an empty group expire with it', async () => {
    const a = new Member('a');
    await a.beat();
    await h.commit(a, 't', 0);
    await h.commit(a, 'u', 0);
    h.shard.offsets.expire(2_000_000);
    expect(await h.ask((done) => h.shard.deleteGroup('g', done))).toBe(ErrorCode.NON_EMPTY_GROUP);
    await a.beat({ memberEpoch: -1 });
    expect([...h.state.offsets('g').keys()]).toEqual(['t']);
    expect(await h.describe()).toMatchObject({ groupState: 'Empty', groupEpoch: 3, assignmentEpoch: 3 });
    h.shard.offsets.expire(2_000_000);
    expect(await h.describe()).toBe(ErrorCode.GROUP_ID_NOT_FOUND);
  });

  it('survive a restore, after which the members join again in a later epoch', async () => {
    const a = new Member('a');
    await a.beat();
    await h.commit(a, 't', 0);
    const snapshot = h.state.snapshot();
    expect(Buffer.concat([...groupSnapshotPieces(snapshot)])).toEqual(encodeGroupSnapshot(snapshot));
    const logs = { timeMs: 0, forgetsProducers: true, committed: new Map(), endOf: () => 5 };
    h.failOver(encodeGroupSnapshot(restoredGroups(snapshot, logs)));
    expect(h.shard.list()).toMatchObject([{ type: 'consumer', state: 'Empty' }]);
    expect(await h.commit(a, 't', 0)).toBe(ErrorCode.UNKNOWN_MEMBER_ID);
    expect(await a.codeOf()).toBe(ErrorCode.FENCED_MEMBER_EPOCH);
    expect((await new Member('a').beat()).memberEpoch).toBeGreaterThan(a.epoch);
    expect(h.state.offsets('g').get('t')?.get(0)?.offset).toBe(5);
  });
});

describe('changes of protocol', () => {
  const join = (fields: Partial<JoinRequest> = {}, owned: number[] = [], name = 'range') => {
    const subscription = { topics: ['t'], ownedPartitions: [{ topic: 't', partitions: owned }] };
    const request: JoinRequest = {
      groupId: 'g',
      memberId: '',
      groupInstanceId: null,
      clientId: 'classic',
      clientHost: '',
      sessionTimeoutMs: 10_000,
      rebalanceTimeoutMs: 20_000,
      protocolType: 'consumer',
      requiresKnownMemberId: false,
      supportsSkippingAssignment: false,
      protocols: [{ name, metadata: encodeVersioned(consumerProtocolSubscription, subscription, 1) }],
      ...fields,
    };
    return h.ask<JoinResult>((done) => h.shard.join(request, done));
  };
  const sync = async ({ memberId, generation }: JoinResult, partitions: number[] = [], userData = Buffer.alloc(0)) => {
    const assignedPartitions = [{ topic: 't', partitions }];
    const assignment = encodeVersioned(consumerProtocolAssignment, { assignedPartitions, userData }, 0);
    const request = {
      groupId: 'g',
      generation,
      memberId,
      groupInstanceId: null,
      protocolType: null,
      protocolName: null,
    };
    const synced = await h.ask<SyncResult>((done) =>
      h.shard.sync({ ...request, assignments: [{ memberId, assignment }] }, done),
    );
    return synced.errorCode || readAssignment(synced.assignment)!.partitions.flatMap((each) => each.partitions);
  };
  const heartbeat = ({ memberId, generation }: JoinResult) =>
    h.shard.heartbeat('g', { memberId, groupInstanceId: null }, generation);

  it('need no policy for an empty group, and keep its offsets', async () => {
    h.config.migrationPolicy = 'disabled';
    await h.commit({ memberId: '', epoch: -1 }, 't', 0);
    const a = new Member('a');
    await a.beat();
    expect((await join()).errorCode).toBe(ErrorCode.INCONSISTENT_GROUP_PROTOCOL);
    await a.beat({ memberEpoch: -1 });
    const joined = await join();
    expect(await sync(joined, [0])).toEqual([0]);
    expect(await new Member('b').beat()).toMatchObject({
      errorCode: ErrorCode.GROUP_ID_NOT_FOUND,
      errorMessage: expect.stringContaining('group.consumer.migration.policy is disabled'),
    });
    expect(h.shard.list()).toMatchObject([{ type: 'classic', state: 'Stable' }]);
    expect(h.state.offsets('g').size).toBe(1);
    expect(encodeGroupSnapshot(h.state.snapshot())[0]).toBe(0);
  });

  it('wait for a cooperative member that is still revoking from its last rebalance', async () => {
    const first = await join({}, [0, 1, 2, 3]);
    await sync(first, [0, 1]);
    const a = new Member('z');
    expect(await settled(a)).toEqual([[]]);
    expect(heartbeat(first)).toBe(ErrorCode.REBALANCE_IN_PROGRESS);
    expect(await h.commit({ memberId: first.memberId, epoch: first.generation }, 't', 3)).toBe(ErrorCode.NONE);
    const second = await join({ memberId: first.memberId }, [0, 1]);
    expect(second).toMatchObject({ leader: '', protocolName: 'range' });
    expect(await sync(second)).toEqual([0, 1]);
    expect(heartbeat(second)).toBe(ErrorCode.NONE);
    expect(await settled(a)).toEqual([['t2', 't3']]);
    await a.beat({ memberEpoch: -1 });
    expect(h.shard.list()).toMatchObject([{ type: 'classic', state: 'PreparingRebalance' }]);
    expect(heartbeat(second)).toBe(ErrorCode.REBALANCE_IN_PROGRESS);
    expect(await join({ memberId: first.memberId })).toMatchObject({ leader: first.memberId });
  });

  it('wait for a cooperative member that lists its topic once for each partition', async () => {
    const first = await join();
    await sync(first, [0, 1, 2, 3]);
    const a = new Member('z');
    await settled(a);
    const ownedPartitions = [3, 2, 1, 0].map((partition) => ({ topic: 't', partitions: [partition] }));
    const metadata = encodeVersioned(consumerProtocolSubscription, { topics: ['t'], ownedPartitions }, 1);
    const second = await join({ memberId: first.memberId, protocols: [{ name: 'range', metadata }] });
    expect(await sync(second)).toEqual([0, 1]);
    expect(await settled(a)).toEqual([[]]);
    await join({ memberId: first.memberId }, [0, 1]);
    expect(await settled(a)).toEqual([['t2', 't3']]);
  });

  it('remove a classic member that does not rejoin', async () => {
    const joined = await join();
    await sync(joined, [0, 1, 2, 3]);
    const a = new Member('z');
    for (let seconds = 0; seconds < 20; seconds += 7) {
      await a.beat();
      expect(heartbeat(joined)).toBe(ErrorCode.REBALANCE_IN_PROGRESS);
      await h.time.runFor(7_000);
    }
    expect(heartbeat(joined)).toBe(ErrorCode.UNKNOWN_MEMBER_ID);
    expect((await settled(a))[0]).toHaveLength(4);
  });

  it('do not let a removed classic member return with its old id and partitions', async () => {
    const joined = await join();
    await sync(joined, [0, 1, 2, 3]);
    const a = new Member('z');
    await a.beat();
    await h.time.runFor(11_000);
    expect((await settled(a))[0]).toHaveLength(4);
    expect((await join({ memberId: joined.memberId }, [0, 1, 2, 3])).errorCode).toBe(ErrorCode.UNKNOWN_MEMBER_ID);

    const { memberId, errorCode } = await join({ requiresKnownMemberId: true });
    expect(errorCode).toBe(ErrorCode.MEMBER_ID_REQUIRED);
    // Some clients still name their former partitions.
    expect((await join({ memberId }, [0])).errorCode).toBe(ErrorCode.NONE);
    await h.time.runFor(11_000);
    expect((await join({ memberId }, [0])).errorCode).toBe(ErrorCode.UNKNOWN_MEMBER_ID);
  });

  it('let a static member restart with the other protocol', async () => {
    await sync(await join({ groupInstanceId: 'i' }), [0, 1, 2, 3]);
    const a = new Member('a', { instanceId: 'i' });
    await a.beat();
    expect(a.partitions).toHaveLength(4);
    await a.beat({ memberEpoch: -2 });
    expect((await join({ groupInstanceId: 'i' })).errorCode).toBe(ErrorCode.NONE);
    expect(h.shard.list()).toMatchObject([{ type: 'classic', memberCount: 1 }]);
  });

  it.each([
    ['another protocol type', { protocolType: 'connect' }, 'range'],
    ['an assignor with its own data', {}, 'stream'],
  ])('leave a group with %s as it is', async (_, fields, assignor) => {
    const joined = await join(fields, [], assignor);
    await sync(joined, [0], Buffer.from('data'));
    expect(await new Member('a').codeOf()).toBe(ErrorCode.GROUP_ID_NOT_FOUND);
    expect(heartbeat(joined)).toBe(ErrorCode.NONE);
  });

  it('fall back to the classic group if the change cannot be stored', async () => {
    const joined = await join();
    await sync(joined, [0]);
    h.isFull = true;
    expect(await new Member('a').codeOf()).toBe(ErrorCode.COORDINATOR_NOT_AVAILABLE);
    expect(h.shard.list()).toMatchObject([{ type: 'classic', state: 'Stable' }]);
    expect(heartbeat(joined)).toBe(ErrorCode.NONE);
  });
});
