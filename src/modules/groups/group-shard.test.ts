import * as fc from 'fast-check';
import { beforeEach, describe, expect, it } from 'vitest';
import { DEFAULT_CONFIG } from '../../../test/fakes/default-config.ts';
import { SimulatedTime } from '../../../test/simulation/simulated-clock.ts';
import type { MetadataImage } from '../../broker/cluster/metadata/metadata-image.ts';
import { consumerProtocolSubscription, encodeVersioned } from '../../kafka-protocol/coordinator-records.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { ProposalOutcome } from '../../raft/raft-group.ts';
import { logIndex, term } from '../../std/brands.ts';
import { SILENT_LOG } from '../../std/log.ts';
import { SeededRandom } from '../../std/seeded-random.ts';
import {
  decodeGroupCommand,
  decodeGroupSnapshot,
  encodeGroupCommand,
  encodeGroupSnapshot,
  type GroupCommand,
} from './group-command.ts';
import type { OffsetAnswer } from './group-offsets.ts';
import type { JoinRequest, JoinResult, SyncResult } from './group-requests.ts';
import { GroupShard } from './group-shard.ts';
import { GroupState } from './group-state.ts';

const CONFIG = {
  initialRebalanceDelayMs: 100,
  sessionTimeoutMinMs: 1_000,
  sessionTimeoutMaxMs: 60_000,
  membersMax: 5,
  offsetMetadataLengthMax: 4096,
  offsetsRetentionMs: 1_000_000,
  consumerMembersMax: 20,
  assignors: ['uniform', 'range'],
  migrationPolicy: 'bidirectional',
  ordersConnections: true,
  shareProperties: DEFAULT_CONFIG,
} as const;
const TOPIC_ID = 'AAAAAAAAAAAAAAAAAAAAAg';
/** For commands outside a transaction. */
const AT = { index: 1, producerId: undefined };
const bytes = (text: string) => new Uint8Array(Buffer.from(text));
/** A consumer's metadata. Its owned partitions change with every restart and rebalance. */
const subscription = (topics: string[], owned: number[] = []) =>
  encodeVersioned(
    consumerProtocolSubscription,
    { topics, ownedPartitions: owned.map((partition) => ({ topic: topics[0]!, partitions: [partition] })) },
    1,
  );
const text = (value: Uint8Array | undefined) => Buffer.from(value ?? []).toString();

/** One shard on virtual time. Proposals are applied at once, or when the test says so. */
class Harness {
  readonly time = new SimulatedTime();
  readonly state = new GroupState();
  readonly queue: { command: Uint8Array; done: (outcome: ProposalOutcome) => void }[] = [];
  applyAtOnce = true;
  isLeader = true;
  isReady = true;
  topicId: string | undefined = TOPIC_ID;
  topicIdAfterRefresh: string | undefined;
  refreshes = true;
  clusterTimeMs: number | undefined;
  latestWallMs: number | undefined;
  shard = this.newShard();

  newShard(): GroupShard {
    const harness = this;
    return new GroupShard({
      log: {
        get isLeader() {
          return harness.isLeader;
        },
        get isReady() {
          return harness.isReady;
        },
        propose: (command, done) => {
          harness.queue.push({ command, done });
          if (harness.applyAtOnce) harness.time.soon(() => harness.applyNext());
        },
        readBarrier: (done) => harness.time.soon(() => done(harness.isLeader)),
      },
      transactions: {
        write: ({ producerId }, command, done) => {
          done(this.state.apply(decodeGroupCommand(command), { index: 2, producerId }).errorCode);
        },
      },
      state: this.state,
      environment: { clock: this.time, timers: this.time, random: new SeededRandom(7) },
      config: CONFIG,
      deletionTimeMs: () => this.clusterTimeMs,
      stampMs: () => this.clusterTimeMs ?? this.latestWallMs ?? this.time.wallMs(),
      image: () => ({ topics: { get: () => this.topicId && { topicId: this.topicId } } }) as unknown as MetadataImage,
      timesOf: () => ({ sessionTimeoutMs: 45_000, heartbeatIntervalMs: 5000, assignmentIntervalMs: 0 }),
      events: SILENT_LOG,
      refreshTopics: () => {
        this.topicId = this.topicIdAfterRefresh ?? this.topicId;
        return Promise.resolve(this.refreshes);
      },
    });
  }

  applyNext(): void {
    const next = this.queue.shift();
    if (next === undefined) return;
    const { errorCode } = this.state.apply(decodeGroupCommand(next.command), AT);
    next.done({ kind: 'applied', index: logIndex(1), term: term(1), result: errorCode });
  }

  loseNext(): void {
    this.queue.shift()?.done({ kind: 'unknown' });
  }

  /** Fails over to a new shard, which starts from the applied state. */
  async takeOver(): Promise<void> {
    this.isReady = false;
    this.shard.leadershipChanged();
    this.isReady = true;
    this.shard = this.newShard();
    this.shard.leadershipChanged();
    await this.time.runFor(0);
  }

  join(request: Partial<JoinRequest> = {}): { result: JoinResult | undefined } {
    const answer: { result: JoinResult | undefined } = { result: undefined };
    this.shard.join(
      {
        groupId: 'g',
        memberId: '',
        groupInstanceId: null,
        clientId: 'client',
        clientHost: '/127.0.0.1',
        sessionTimeoutMs: 10_000,
        rebalanceTimeoutMs: 5_000,
        protocolType: 'consumer',
        protocols: [{ name: 'range', metadata: bytes('topics') }],
        requiresKnownMemberId: false,
        supportsSkippingAssignment: false,
        ...request,
      },
      (result) => {
        if (answer.result !== undefined) throw new Error('Answered twice');
        answer.result = result;
      },
    );
    return answer;
  }

  sync(joined: JoinResult, assignments: Record<string, string> = {}, groupInstanceId: string | null = null) {
    const answer: { result: SyncResult | undefined } = { result: undefined };
    this.shard.sync(
      {
        groupId: 'g',
        generation: joined.generation,
        memberId: joined.memberId,
        groupInstanceId,
        protocolType: 'consumer',
        protocolName: 'range',
        assignments: Object.entries(assignments).map(([memberId, assignment]) => ({
          memberId,
          assignment: bytes(assignment),
        })),
      },
      (result) => {
        if (answer.result !== undefined) throw new Error('Answered twice');
        answer.result = result;
      },
    );
    return answer;
  }

  heartbeat(joined: JoinResult, groupInstanceId: string | null = null): ErrorCode {
    return this.shard.heartbeat('g', { memberId: joined.memberId, groupInstanceId }, joined.generation);
  }

  async commit(
    offset: number,
    joined?: JoinResult,
    { knowsMemberEpochs = false, retentionMs = undefined as number | undefined } = {},
  ) {
    let code: ErrorCode | undefined;
    this.shard.offsets.commit(
      {
        groupId: 'g',
        generation: joined?.generation ?? -1,
        memberId: joined?.memberId ?? '',
        groupInstanceId: null,
        knowsMemberEpochs,
        retentionMs,
        offsets: [{ topic: 't', topicId: TOPIC_ID, partition: 0, offset, leaderEpoch: 3, metadata: 'm' }],
      },
      (errorCode) => {
        code = errorCode;
      },
    );
    await this.time.runFor(0);
    return code;
  }

  async committed(): Promise<number | undefined> {
    let offset: number | undefined;
    this.shard.offsets.fetch({ groupId: 'g', wanted: [{ topic: 't', partition: 0 }] }, (_code, [answer]) => {
      offset = answer?.value?.offset;
    });
    await this.time.runFor(0);
    return offset;
  }

  /** Two members of a stable generation. */
  async stablePair(): Promise<[JoinResult, JoinResult]> {
    const [a, b] = [this.join(), this.join()];
    await this.time.runFor(300);
    const [first, second] = [a.result!, b.result!];
    expect(first.generation).toBe(1);
    const leader = first.members.length > 0 ? first : second;
    const follower = leader === first ? second : first;
    this.sync(follower);
    this.sync(leader, { [leader.memberId]: 'p0', [follower.memberId]: 'p1' });
    await this.time.runFor(0);
    return [leader, follower];
  }

  describe(): Promise<{ state: string; members: number; protocol: string }> {
    return this.time.settle(
      new Promise((resolve) => {
        this.shard.describe('g', (group) =>
          resolve(
            typeof group === 'number'
              ? { state: 'Dead', members: 0, protocol: '' }
              : { state: group.state, members: group.members.length, protocol: group.protocol },
          ),
        );
      }),
    );
  }
}

let h: Harness;
beforeEach(() => {
  h = new Harness();
  h.shard.leadershipChanged();
});

describe('joining', () => {
  it('gathers members that arrive within the initial delay into one generation', async () => {
    const first = h.join();
    await h.time.runFor(90);
    const second = h.join();
    await h.time.runFor(90);
    expect(first.result).toBeUndefined();
    await h.time.runFor(20);
    expect(first.result).toMatchObject({ errorCode: 0, generation: 1, protocolName: 'range' });
    expect(second.result).toMatchObject({ errorCode: 0, generation: 1 });
    const leaders = [first, second].filter(({ result }) => result!.members.length > 0);
    expect(leaders).toHaveLength(1);
    expect(leaders[0]!.result!.members).toHaveLength(2);
  });

  it('gives a dynamic member an id first, and admits it when it rejoins with that id', async () => {
    const refused = h.join({ requiresKnownMemberId: true });
    expect(refused.result?.errorCode).toBe(ErrorCode.MEMBER_ID_REQUIRED);
    const { memberId } = refused.result!;
    expect(memberId).toMatch(/^client-/);
    const joined = h.join({ requiresKnownMemberId: true, memberId });
    await h.time.runFor(200);
    expect(joined.result).toMatchObject({ errorCode: 0, memberId, generation: 1 });
  });

  it('rejects invalid joins with the right error codes', async () => {
    expect(h.join({ memberId: 'nobody' }).result?.errorCode).toBe(ErrorCode.UNKNOWN_MEMBER_ID);
    expect(h.join({ sessionTimeoutMs: 1 }).result?.errorCode).toBe(ErrorCode.INVALID_SESSION_TIMEOUT);
    expect(h.join({ protocols: [] }).result?.errorCode).toBe(ErrorCode.INCONSISTENT_GROUP_PROTOCOL);
    await h.stablePair();
    expect(h.join({ protocols: [{ name: 'other', metadata: bytes('') }] }).result?.errorCode).toBe(
      ErrorCode.INCONSISTENT_GROUP_PROTOCOL,
    );
    expect(h.join({ protocolType: 'connect' }).result?.errorCode).toBe(ErrorCode.INCONSISTENT_GROUP_PROTOCOL);
    h.join();
    h.join();
    h.join();
    expect(h.join().result?.errorCode).toBe(ErrorCode.GROUP_MAX_SIZE_REACHED);
  });

  it('truncates long client ids in member ids', () => {
    const { memberId } = h.join({ clientId: 'é'.repeat(16_000), requiresKnownMemberId: true }).result!;
    expect(memberId).toMatch(/^é{249}-[0-9a-f-]{36}$/);
    const half = h.join({ clientId: `${'x'.repeat(248)}😀`, requiresKnownMemberId: true }).result!;
    expect(half.memberId).toMatch(/^x{248}-[0-9a-f-]{36}$/);
  });

  it('does not let a static member use the pending id of a dynamic one', async () => {
    const first = h.join({ groupInstanceId: 'i1' });
    await h.time.runFor(200);
    h.sync(first.result!, {}, 'i1');
    await h.time.runFor(0);
    const { memberId } = h.join({ requiresKnownMemberId: true }).result!;
    const protocols = [{ name: 'other', metadata: bytes('') }];
    expect(h.join({ memberId, groupInstanceId: 'i1', protocols }).result?.errorCode).toBe(ErrorCode.FENCED_INSTANCE_ID);
    expect(h.join({ memberId, groupInstanceId: 'i2' }).result?.errorCode).toBe(ErrorCode.UNKNOWN_MEMBER_ID);
    expect(await h.describe()).toMatchObject({ members: 1, protocol: 'range' });
  });

  it('removes dynamic members that do not rejoin within the rebalance timeout', async () => {
    const [leader, follower] = await h.stablePair();
    const third = h.join();
    expect(h.heartbeat(leader)).toBe(ErrorCode.REBALANCE_IN_PROGRESS);
    const rejoined = h.join({ memberId: leader.memberId });
    await h.time.runFor(4_900);
    expect(third.result).toBeUndefined();
    await h.time.runFor(200);
    expect(rejoined.result).toMatchObject({ errorCode: 0, generation: 2 });
    expect(third.result).toMatchObject({ errorCode: 0, generation: 2 });
    expect(h.heartbeat(follower)).toBe(ErrorCode.UNKNOWN_MEMBER_ID);
  });

  it('rebalances a stable group when its leader rejoins, but not when an unchanged follower does', async () => {
    const [leader, follower] = await h.stablePair();
    expect(h.join({ memberId: follower.memberId }).result).toMatchObject({ errorCode: 0, generation: 1 });
    expect((await h.describe()).state).toBe('Stable');
    expect(h.join({ memberId: leader.memberId }).result).toBeUndefined();
    expect((await h.describe()).state).toBe('PreparingRebalance');
  });
});

describe('syncing', () => {
  it('hands out an assignment only after it is durable', async () => {
    const joined = h.join();
    await h.time.runFor(200);
    h.applyAtOnce = false;
    const synced = h.sync(joined.result!, { [joined.result!.memberId]: 'p0' });
    await h.time.runFor(1_000);
    expect(synced.result).toBeUndefined();
    h.applyNext();
    expect(text(synced.result?.assignment)).toBe('p0');
    expect(h.state.group('g')).toMatchObject({ generation: 1, protocolType: 'consumer' });
  });

  it('returns the assignment of a stable generation again, and rejects other generations', async () => {
    const [leader, follower] = await h.stablePair();
    expect(text(h.sync(follower).result?.assignment)).toBe('p1');
    expect(h.sync({ ...leader, generation: 7 }).result?.errorCode).toBe(ErrorCode.ILLEGAL_GENERATION);
  });

  it('fails the waiting members and rebalances if the assignment cannot be made durable', async () => {
    const joined = h.join();
    await h.time.runFor(200);
    h.applyAtOnce = false;
    const synced = h.sync(joined.result!, {});
    h.loseNext();
    expect(synced.result?.errorCode).toBe(ErrorCode.NOT_COORDINATOR);
    expect((await h.describe()).state).toBe('PreparingRebalance');
  });

  it('expels members that joined but never sync', async () => {
    const [a, b] = [h.join(), h.join()];
    await h.time.runFor(300);
    const leader = [a, b].find(({ result }) => result!.members.length > 0)!.result!;
    h.sync(leader, { [leader.memberId]: 'p0' });
    await h.time.runFor(4_000);
    expect(h.heartbeat(leader)).toBe(ErrorCode.NONE);
    await h.time.runFor(1_500);
    expect(h.heartbeat(leader)).toBe(ErrorCode.REBALANCE_IN_PROGRESS);
    expect(await h.describe()).toMatchObject({ members: 1 });
  });
});

describe('sessions', () => {
  it('expires a silent member and keeps one that sends heartbeats', async () => {
    const [leader, follower] = await h.stablePair();
    for (let i = 0; i < 4; i++) {
      await h.time.runFor(3_000);
      h.heartbeat(leader);
    }
    expect(h.heartbeat(follower)).toBe(ErrorCode.UNKNOWN_MEMBER_ID);
    expect(h.heartbeat(leader)).toBe(ErrorCode.REBALANCE_IN_PROGRESS);
  });

  it('extends all sessions after the broker was paused', async () => {
    const [leader] = await h.stablePair();
    // Make the timer fire late.
    const machine = h.time;
    const realNow = machine.monotonicMs.bind(machine);
    machine.monotonicMs = () => realNow() + 60_000;
    await h.time.runFor(10_500);
    expect(h.heartbeat(leader)).toBe(ErrorCode.NONE);
  });

  it('retries persisting the empty state', async () => {
    const [leader, follower] = await h.stablePair();
    h.applyAtOnce = false;
    h.shard.leave(
      'g',
      [leader, follower].map(({ memberId }) => ({ memberId, groupInstanceId: null })),
      () => {},
    );
    while (h.queue.length > 0) h.loseNext();
    h.applyAtOnce = true;
    expect(h.state.group('g')?.members).toHaveLength(2);
    await h.time.runFor(1_100);
    expect(h.state.group('g')).toMatchObject({ members: [], generation: 2 });
  });

  it('persists the empty state when the last member leaves', async () => {
    const [leader, follower] = await h.stablePair();
    let left: readonly ErrorCode[] = [];
    h.shard.leave(
      'g',
      [leader, follower].map(({ memberId }) => ({ memberId, groupInstanceId: null })),
      (_code, members) => {
        left = members;
      },
    );
    await h.time.runFor(6_000);
    expect(left).toEqual([ErrorCode.NONE, ErrorCode.NONE]);
    expect(h.state.group('g')).toMatchObject({ members: [], generation: 2 });
    expect(await h.describe()).toMatchObject({ state: 'Empty' });
  });
});

describe('a generation that is too large to be stored', () => {
  it('continues without the newest member, whose next join gets GROUP_MAX_SIZE_REACHED', async () => {
    const [leader, follower] = await h.stablePair();
    const last = h.join();
    const again = [leader, follower].map(({ memberId }) => h.join({ memberId }));
    await h.time.runFor(0);
    const members = [...again, last].map(({ result }) => result!);
    h.applyAtOnce = false;
    const synced = members.toReversed().map((member) => h.sync(member));
    h.queue.shift()!.done({ kind: 'refused', reason: 'tooLarge' });
    h.applyAtOnce = true;
    expect(synced.map(({ result }) => result?.errorCode)).toEqual(Array(3).fill(ErrorCode.REBALANCE_IN_PROGRESS));

    const { memberId } = last.result!;
    expect(h.join({ memberId }).result?.errorCode).toBe(ErrorCode.GROUP_MAX_SIZE_REACHED);
    const rejoined = [leader, follower].map((member) => h.join({ memberId: member.memberId }));
    await h.time.runFor(0);
    for (const { result } of rejoined) h.sync(result!);
    await h.time.runFor(0);
    expect(await h.describe()).toMatchObject({ state: 'Stable', members: 2 });
  });
});

describe('a static member', () => {
  it('rejoins without a rebalance and fences its predecessor', async () => {
    const first = h.join({ groupInstanceId: 'i1' });
    await h.time.runFor(200);
    const old = first.result!;
    h.sync(old, { [old.memberId]: 'p0' }, 'i1');
    await h.time.runFor(0);
    const second = h.join({ groupInstanceId: 'i1' });
    await h.time.runFor(0);
    expect(second.result).toMatchObject({ errorCode: 0, generation: 1, leader: old.memberId });
    expect(second.result!.memberId).not.toBe(old.memberId);
    expect(text(h.sync(second.result!, {}, 'i1').result?.assignment)).toBe('p0');
    expect(h.heartbeat(old, 'i1')).toBe(ErrorCode.FENCED_INSTANCE_ID);
    expect(h.state.group('g')?.members[0]?.memberId).toBe(second.result!.memberId);
  });

  it('is told to skip the assignment as a returning leader, if its version allows', async () => {
    const first = h.join({ groupInstanceId: 'i1' });
    await h.time.runFor(200);
    h.sync(first.result!, {}, 'i1');
    await h.time.runFor(0);
    const second = h.join({ groupInstanceId: 'i1', supportsSkippingAssignment: true });
    await h.time.runFor(0);
    expect(second.result).toMatchObject({ skipAssignment: true, leader: second.result!.memberId });
    expect(second.result!.members).toHaveLength(1);
  });

  it('triggers a rebalance on rejoin only if its subscribed topics changed', async () => {
    const protocols = (topics: string[], owned: number[]) => [{ name: 'range', metadata: subscription(topics, owned) }];
    const first = h.join({ groupInstanceId: 'i1', protocols: protocols(['a', 'b'], [0, 1]) });
    await h.time.runFor(200);
    h.sync(first.result!, {}, 'i1');
    await h.time.runFor(0);
    const restarted = h.join({ groupInstanceId: 'i1', protocols: protocols(['b', 'a'], []) });
    await h.time.runFor(0);
    expect(restarted.result).toMatchObject({ errorCode: 0, generation: 1 });
    const changed = h.join({ groupInstanceId: 'i1', protocols: protocols(['a', 'c'], []) });
    await h.time.runFor(0);
    expect(changed.result).toMatchObject({ errorCode: 0, generation: 2 });
  });

  it('joins a rebalance that begins while its rejoin is being persisted', async () => {
    const [staying, restarting] = [h.join(), h.join({ groupInstanceId: 'i1' })];
    await h.time.runFor(300);
    h.sync(staying.result!);
    h.sync(restarting.result!, {}, 'i1');
    await h.time.runFor(0);
    h.applyAtOnce = false;
    const restarted = h.join({ groupInstanceId: 'i1' });
    const third = h.join();
    h.applyNext();
    expect(restarted.result).toBeUndefined();
    const rejoined = h.join({ memberId: staying.result!.memberId });
    for (const { result } of [restarted, third, rejoined])
      expect(result).toMatchObject({ errorCode: 0, generation: 2 });
  });

  it('is awaited without a busy loop if the rebalance timeout is 0', async () => {
    const [leaving, staying] = [h.join(), h.join({ groupInstanceId: 'i1', sessionTimeoutMs: 60_000 })];
    await h.time.runFor(300);
    h.sync(leaving.result!);
    h.sync(staying.result!, {}, 'i1');
    await h.time.runFor(0);
    const noTime = { memberId: staying.result!.memberId, groupInstanceId: 'i1', rebalanceTimeoutMs: 0 };
    expect(h.join({ ...noTime, sessionTimeoutMs: 60_000 }).result).toMatchObject({ generation: 1 });
    let timers = 0;
    const after = h.time.after.bind(h.time);
    h.time.after = (delayMs, callback) => {
      if (++timers > 100) throw new Error('It does nothing but wait');
      return after(delayMs, callback);
    };
    h.shard.leave('g', [{ memberId: leaving.result!.memberId, groupInstanceId: null }], () => {});
    await h.time.runFor(5_000);
    expect(timers).toBeLessThan(10);
    expect(h.join(noTime).result).toMatchObject({ errorCode: 0, generation: 2 });
  });

  it('can be removed by an admin by its instance id', async () => {
    const first = h.join({ groupInstanceId: 'i1' });
    await h.time.runFor(200);
    h.sync(first.result!, {}, 'i1');
    await h.time.runFor(0);
    let codes: readonly ErrorCode[] = [];
    h.shard.leave('g', [{ memberId: '', groupInstanceId: 'i1' }], (_code, members) => {
      codes = members;
    });
    await h.time.runFor(0);
    expect(codes).toEqual([ErrorCode.NONE]);
    expect(h.state.group('g')?.members).toEqual([]);
  });
});

describe('offsets', () => {
  it('accepts commits from members only in their generation', async () => {
    const [leader] = await h.stablePair();
    expect(await h.commit(5, leader)).toBe(ErrorCode.NONE);
    expect(await h.commit(6, { ...leader, generation: 0 })).toBe(ErrorCode.ILLEGAL_GENERATION);
    expect(await h.commit(6, { ...leader, memberId: 'x' })).toBe(ErrorCode.UNKNOWN_MEMBER_ID);
    expect(await h.commit(6)).toBe(ErrorCode.UNKNOWN_MEMBER_ID);
    expect(await h.committed()).toBe(5);
  });

  it('rejects a small commit whose records would be huge because each repeats the group id', () => {
    const offset = { topic: 't', topicId: TOPIC_ID, partition: 0, offset: 1, leaderEpoch: 3, metadata: '' };
    const member = { generation: -1, memberId: '', groupInstanceId: null, retentionMs: undefined };
    const request = { ...member, groupId: 'g'.repeat(32_000), knowsMemberEpochs: false };
    const codes: ErrorCode[] = [];
    h.shard.offsets.commit({ ...request, offsets: new Array(600).fill(offset) }, (code) => codes.push(code));
    expect(codes).toEqual([ErrorCode.INVALID_COMMIT_OFFSET_SIZE]);
  });

  it('rejects commits between a join and its assignment', async () => {
    const joined = h.join();
    await h.time.runFor(200);
    expect(await h.commit(1, joined.result)).toBe(ErrorCode.REBALANCE_IN_PROGRESS);
    // The same if the next rebalance starts before the assignment: the member is still in the group.
    h.join();
    expect((await h.describe()).state).toBe('PreparingRebalance');
    expect(await h.commit(1, joined.result)).toBe(ErrorCode.REBALANCE_IN_PROGRESS);
  });

  it('accepts commits of the last generation while a rebalance is being prepared', async () => {
    const [leader] = await h.stablePair();
    h.join();
    expect((await h.describe()).state).toBe('PreparingRebalance');
    expect(await h.commit(5, leader)).toBe(ErrorCode.NONE);
    expect(await h.committed()).toBe(5);
  });

  it('accepts a commit with a member id but no generation from a consumer with manual assignment', async () => {
    const alone = { generation: -1, memberId: 'named' } as JoinResult;
    expect(await h.commit(5, alone)).toBe(ErrorCode.NONE);
    expect(await h.commit(6, alone)).toBe(ErrorCode.NONE);
    await h.stablePair();
    expect(await h.commit(7, alone)).toBe(ErrorCode.UNKNOWN_MEMBER_ID);
    expect(await h.committed()).toBe(6);
  });

  it('expires only the offsets of unsubscribed topics in an active group', async () => {
    h.clusterTimeMs = 1_000;
    const joined = h.join({ protocols: [{ name: 'range', metadata: subscription(['t']) }] });
    await h.time.runFor(200);
    h.sync(joined.result!, {});
    await h.time.runFor(0);
    expect(await h.commit(5, joined.result)).toBe(ErrorCode.NONE);
    const other = { topic: 'gone', topicId: TOPIC_ID, partition: 0, offset: 1, leaderEpoch: 0, metadata: '' };
    const { memberId } = joined.result!;
    const fields = { groupId: 'g', generation: 1, memberId, groupInstanceId: null, timestampMs: 1_000 };
    h.state.apply({ kind: 'commitOffsets', ...fields, offsets: [other] }, AT);
    h.clusterTimeMs = 1_000_999;
    h.shard.offsets.expire();
    await h.time.runFor(0);
    expect([...h.state.offsets('g').keys()]).toEqual(['t', 'gone']);
    h.clusterTimeMs = 1_001_001;
    h.shard.offsets.expire();
    await h.time.runFor(0);
    expect([...h.state.offsets('g').keys()]).toEqual(['t']);
  });

  it('marks offsets with a pending transactional commit as unstable, and does not expire their group', async () => {
    await h.commit(9);
    const producer = { transactionalId: 'x', producerId: 5, producerEpoch: 0, isJoining: false };
    const offsets = [{ topic: 't', topicId: TOPIC_ID, partition: 0, offset: 10, leaderEpoch: 3, metadata: 'm' }];
    const commitAs = (member: { generation: number; memberId: string }) => {
      const codes: ErrorCode[] = [];
      const request = { ...producer, groupId: 'g', ...member, groupInstanceId: null, offsets };
      h.shard.offsets.commitInTransaction(request, (errorCode) => codes.push(errorCode));
      return codes;
    };
    expect(commitAs({ generation: 4, memberId: 'm' })).toEqual([ErrorCode.UNKNOWN_MEMBER_ID]);
    expect(commitAs({ generation: -1, memberId: '' })).toEqual([ErrorCode.NONE]);
    const seen: OffsetAnswer[] = [];
    h.shard.offsets.fetch({ groupId: 'g', wanted: undefined }, (_, answers) => void seen.push(...answers));
    h.clusterTimeMs = Number.MAX_SAFE_INTEGER;
    h.shard.offsets.expire();
    await h.time.runFor(0);
    expect(seen).toMatchObject([{ topic: 't', isUnstable: true, value: { offset: 9 } }]);
    expect(await h.committed()).toBe(9);
  });

  it('stores offsets without members, and returns the version-specific error for an unknown group', async () => {
    expect(await h.commit(9)).toBe(ErrorCode.NONE);
    expect(await h.committed()).toBe(9);
    expect(h.shard.list()).toMatchObject([{ groupId: 'g', state: 'Empty' }]);
    const stranger = { generation: 3, memberId: 'm' } as JoinResult;
    h.shard = h.newShard();
    h.shard.leadershipChanged();
    h.state.apply({ kind: 'deleteGroup', groupId: 'g' }, AT);
    expect(await h.commit(1, stranger, { knowsMemberEpochs: true })).toBe(ErrorCode.GROUP_ID_NOT_FOUND);
  });

  it('rejects a commit at apply if its member was removed meanwhile', async () => {
    const [leader, follower] = await h.stablePair();
    h.applyAtOnce = false;
    h.shard.leave('g', [{ memberId: leader.memberId, groupInstanceId: null }], () => {});
    let code: ErrorCode | undefined;
    h.shard.offsets.commit(
      {
        groupId: 'g',
        generation: 1,
        memberId: follower.memberId,
        groupInstanceId: null,
        knowsMemberEpochs: false,
        offsets: [],
        retentionMs: undefined,
      },
      (errorCode) => {
        code = errorCode;
      },
    );
    const [removal, commit] = h.queue;
    // As from a deposed coordinator: the removed leader's commit is applied after the removal.
    const late = decodeGroupCommand(commit!.command) as Extract<GroupCommand, { kind: 'commitOffsets' }>;
    h.applyNext();
    expect(h.state.apply({ ...late, memberId: leader.memberId }, AT).errorCode).toBe(ErrorCode.UNKNOWN_MEMBER_ID);
    h.applyNext();
    expect(removal).toBeDefined();
    expect(code).toBe(ErrorCode.NONE);
  });

  it('does not report offsets as absent because this broker does not know their topic yet', async () => {
    await h.commit(9);
    h.topicId = undefined;
    h.refreshes = false;
    const codes: ErrorCode[] = [];
    h.shard.offsets.fetch({ groupId: 'g', wanted: [{ topic: 't', partition: 0 }] }, (errorCode) =>
      codes.push(errorCode),
    );
    await h.time.runFor(0);
    expect(codes).toEqual([ErrorCode.COORDINATOR_LOAD_IN_PROGRESS]);
    h.refreshes = true;
    h.topicIdAfterRefresh = TOPIC_ID;
    expect(await h.committed()).toBe(9);
  });

  it('does not give a recreated topic the offsets of its predecessor', async () => {
    await h.commit(9);
    h.topicId = 'BBBBBBBBBBBBBBBBBBBBBg';
    expect(await h.committed()).toBeUndefined();
  });

  it('keeps offsets committed before the cluster agreed on a time, even if the coordinator clock is slow', async () => {
    h.latestWallMs = h.time.wallMs() + 2 * CONFIG.offsetsRetentionMs;
    await h.commit(9);
    h.clusterTimeMs = h.latestWallMs + 1;
    h.shard.offsets.expire();
    await h.time.runFor(0);
    expect(await h.committed()).toBe(9);
  });

  it('expires offsets of an empty group after the retention, by cluster time only', async () => {
    await h.commit(9);
    h.shard.offsets.expire();
    await h.time.runFor(0);
    expect(await h.committed()).toBe(9);
    h.clusterTimeMs = h.time.wallMs() + CONFIG.offsetsRetentionMs - 1;
    h.shard.offsets.expire();
    await h.time.runFor(0);
    expect(await h.committed()).toBe(9);
    h.clusterTimeMs += 1_000;
    h.shard.offsets.expire();
    await h.time.runFor(0);
    expect(await h.committed()).toBeUndefined();
    expect(h.state.group('g')).toBeUndefined();
  });

  it.each([500, 3 * CONFIG.offsetsRetentionMs])(
    'keeps offsets for %i ms if their commit says so',
    async (retentionMs) => {
      await h.commit(9, undefined, { retentionMs });
      h.clusterTimeMs = h.time.wallMs() + retentionMs - 1;
      h.shard.offsets.expire();
      await h.time.runFor(0);
      expect(await h.committed()).toBe(9);
      h.clusterTimeMs += 1;
      h.shard.offsets.expire();
      await h.time.runFor(0);
      expect(await h.committed()).toBeUndefined();
      expect(h.state.group('g')).toBeUndefined();
    },
  );

  it('deletes a group only when it is empty', async () => {
    const [leader, follower] = await h.stablePair();
    const remove = (): Promise<ErrorCode> => h.time.settle(new Promise((resolve) => h.shard.deleteGroup('g', resolve)));
    expect(await remove()).toBe(ErrorCode.NON_EMPTY_GROUP);
    h.shard.leave(
      'g',
      [leader, follower].map(({ memberId }) => ({ memberId, groupInstanceId: null })),
      () => {},
    );
    await h.time.runFor(6_000);
    expect(await remove()).toBe(ErrorCode.NONE);
    expect(await remove()).toBe(ErrorCode.GROUP_ID_NOT_FOUND);
    expect(await h.describe()).toMatchObject({ state: 'Dead' });
  });
});

describe('coordinator failover', () => {
  it('keeps the durable generation, its members and its offsets', async () => {
    const [leader, follower] = await h.stablePair();
    await h.commit(5, leader);
    await h.takeOver();
    expect(h.heartbeat(leader)).toBe(ErrorCode.NONE);
    expect(text(h.sync(follower).result?.assignment)).toBe('p1');
    expect(await h.committed()).toBe(5);
    expect(await h.commit(6, follower)).toBe(ErrorCode.NONE);
    await h.time.runFor(11_000);
    expect(h.heartbeat(leader)).toBe(ErrorCode.UNKNOWN_MEMBER_ID);
  });

  it('fails all parked requests with NOT_COORDINATOR', async () => {
    const parked = h.join();
    await h.takeOver();
    expect(parked.result?.errorCode).toBe(ErrorCode.NOT_COORDINATOR);
  });

  it('rebalances a generation that a member has left', async () => {
    const [leader, follower] = await h.stablePair();
    h.shard.leave('g', [{ memberId: leader.memberId, groupInstanceId: null }], () => {});
    await h.time.runFor(0);
    await h.takeOver();
    expect(h.heartbeat(follower)).toBe(ErrorCode.REBALANCE_IN_PROGRESS);
  });

  it('returns LOAD_IN_PROGRESS before it is ready, and NOT_COORDINATOR on a follower', async () => {
    h.isReady = false;
    h.shard.leadershipChanged();
    expect(h.join().result?.errorCode).toBe(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS);
    h.isLeader = false;
    expect(h.join().result?.errorCode).toBe(ErrorCode.NOT_COORDINATOR);
  });

  it('accepts heartbeats while loading, unless a later generation is durable', async () => {
    const [leader, follower] = await h.stablePair();
    h.isReady = false;
    h.shard = h.newShard();
    h.shard.leadershipChanged();
    expect(h.heartbeat(leader)).toBe(ErrorCode.NONE);
    expect(h.heartbeat({ ...leader, generation: 2 })).toBe(ErrorCode.NONE);
    expect(h.heartbeat({ ...leader, generation: 0 })).toBe(ErrorCode.ILLEGAL_GENERATION);
    expect(h.sync(follower).result?.errorCode).toBe(ErrorCode.REBALANCE_IN_PROGRESS);
    h.isReady = true;
    h.shard.leadershipChanged();
    expect(h.heartbeat(leader)).toBe(ErrorCode.NONE);
    expect(text(h.sync(follower).result?.assignment)).toBe('p1');
  });
});

const arbitraryCommand: fc.Arbitrary<GroupCommand> = fc.oneof(
  fc.record({
    kind: fc.constant('writeGroup' as const),
    group: fc.record({
      groupId: fc.constantFrom('a', 'b'),
      protocolType: fc.constant('consumer'),
      generation: fc.nat(5),
      protocol: fc.option(fc.constant('range')),
      leader: fc.option(fc.constantFrom('m1', 'm2')),
      stateTimestampMs: fc.nat(100),
      members: fc.uniqueArray(
        fc.record({
          memberId: fc.constantFrom('m1', 'm2', 'm3'),
          groupInstanceId: fc.constant(null),
          clientId: fc.string(),
          clientHost: fc.string(),
          rebalanceTimeoutMs: fc.nat(),
          sessionTimeoutMs: fc.nat(),
          subscription: fc.uint8Array({ maxLength: 8 }),
          assignment: fc.uint8Array({ maxLength: 8 }),
        }),
        { selector: ({ memberId }) => memberId, maxLength: 3 },
      ),
    }),
  }),
  fc.record({
    kind: fc.constant('removeMembers' as const),
    groupId: fc.constantFrom('a', 'b'),
    memberIds: fc.array(fc.constantFrom('m1', 'm2', 'm3')),
    timestampMs: fc.nat(100),
  }),
  fc.record({
    kind: fc.constantFrom('commitOffsets' as const, 'commitPending' as const),
    groupId: fc.constantFrom('a', 'b', 'c'),
    generation: fc.integer({ min: -1, max: 5 }),
    memberId: fc.constantFrom('', 'm1', 'm2'),
    groupInstanceId: fc.constant(null),
    timestampMs: fc.nat(100),
    offsets: fc.array(
      fc.record({
        topic: fc.constantFrom('t', 'u'),
        topicId: fc.constant(TOPIC_ID),
        partition: fc.nat(2),
        offset: fc.nat(),
        leaderEpoch: fc.nat(9),
        metadata: fc.string(),
      }),
      { maxLength: 3 },
    ),
  }),
  fc.record({ kind: fc.constant('deleteGroup' as const), groupId: fc.constantFrom('a', 'b', 'c') }),
  fc.record({
    kind: fc.constant('deleteOffsets' as const),
    groupId: fc.constantFrom('a', 'b', 'c'),
    partitions: fc.array(fc.record({ topic: fc.constantFrom('t', 'u'), partition: fc.nat(2) }), { maxLength: 3 }),
    committedBeforeMs: fc.nat(100),
    dropGroupIfEmpty: fc.boolean(),
  }),
);

describe('GroupState', () => {
  it('gives equal bytes on replicas that applied the same commands, whatever checkpoints they took', async () => {
    await fc.assert(
      fc.property(fc.array(arbitraryCommand, { maxLength: 30 }), fc.nat(30), (commands, restartAt) => {
        const straight = new GroupState();
        let restarted = new GroupState();
        commands.forEach((command, i) => {
          const decoded = decodeGroupCommand(encodeGroupCommand(command));
          expect(decoded).toEqual(command);
          if (i === restartAt) {
            const checkpoint = encodeGroupSnapshot(restarted.snapshot());
            restarted = new GroupState();
            restarted.restore(decodeGroupSnapshot(checkpoint));
          }
          const producerId = 1 + (i % 2);
          const place = { index: i, producerId: command.kind === 'commitPending' ? producerId : undefined };
          expect(restarted.apply(decoded, place)).toEqual(straight.apply(decoded, place));
          if (i % 4 !== 0) return;
          const isCommitted = i % 8 === 0;
          expect(restarted.endTransaction(producerId, isCommitted)).toEqual(
            straight.endTransaction(producerId, isCommitted),
          );
        });
        expect(encodeGroupSnapshot(restarted.snapshot())).toEqual(encodeGroupSnapshot(straight.snapshot()));
      }),
    );
  });

  it('deletes a group with the same records whether or not the replica restarted meanwhile', () => {
    const offset = { topic: 't', topicId: TOPIC_ID, offset: 0, leaderEpoch: 0, metadata: '' };
    const straight = new GroupState();
    const fields = { groupId: 'b', generation: -1, memberId: '', groupInstanceId: null, timestampMs: 0 };
    const offsets = [1, 0].map((partition) => ({ ...offset, partition }));
    straight.apply({ kind: 'commitOffsets', ...fields, offsets }, AT);
    const restarted = new GroupState();
    restarted.restore(decodeGroupSnapshot(encodeGroupSnapshot(straight.snapshot())));
    const deletion = { kind: 'deleteGroup', groupId: 'b' } as const;
    expect(restarted.apply(deletion, AT)).toEqual(straight.apply(deletion, AT));
  });

  it('throws on an unknown command', () => {
    expect(() => decodeGroupCommand(new Uint8Array([0, 99]))).toThrow('Unknown kind 99');
    expect(() => decodeGroupCommand(new Uint8Array([1, 1]))).toThrow('Unknown version 1');
  });
});
