import { beforeEach, describe, expect, it } from 'vitest';
import { SimulatedTime } from '../../../test/simulation/simulated-clock.ts';
import type { Cluster } from '../../broker/cluster/cluster.ts';
import type { TransactionEnd } from '../../broker/partition/transaction.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { LeaderAnnouncement, RaftGroups } from '../../raft/raft-group.ts';
import { type BrokerId, brokerId, type GroupId, groupId } from '../../std/brands.ts';
import { SILENT_LOG } from '../../std/log.ts';
import { receiveMarkers } from './marker-receiver.ts';
import { MarkerSender } from './marker-sender.ts';

const TOPIC_ID = 'AAAAAAAAAAAAAAAAAAAAAg';
const PLACES = [0, 1].map((partition) => ({ topicId: TOPIC_ID, partition }));
const END: TransactionEnd = { producerId: 1, producerEpoch: 0, number: 5, isCommitted: true, coordinatorTerm: 1 };

/** A topic with two partitions, initially led by brokers 1 and 2. */
class Harness {
  readonly time = new SimulatedTime();
  readonly leaders = new Map<GroupId, BrokerId>([
    [groupId(0), brokerId(1)],
    [groupId(1), brokerId(2)],
  ]);
  /** The partitions that applied a marker, in order. */
  readonly applied: number[] = [];
  readonly away = new Set<BrokerId>();
  requests = 0;
  /** Each partition's response. Undefined means that it never responds. */
  outcomes: (ErrorCode | undefined)[] = [ErrorCode.NONE, ErrorCode.NONE];
  isTopicKnown = true;
  isTopicKnownAfterRefresh = true;
  refreshes = true;
  isDropped = false;
  readonly errors: string[] = [];
  isConfirmed = false;
  readonly #sender: MarkerSender;
  #serve: ((from: BrokerId, payload: Uint8Array) => Promise<Uint8Array>) | undefined;
  #announced: (groups: readonly GroupId[]) => void = () => undefined;

  constructor() {
    const raft: Pick<RaftGroups, 'leaderOf' | 'onLeadersChanged' | 'request' | 'serve'> = {
      leaderOf: (group) => {
        const leader = this.leaders.get(group);
        return leader === undefined ? undefined : ({ leader } as LeaderAnnouncement);
      },
      onLeadersChanged: (listener) => {
        this.#announced = listener;
      },
      request: (to, _, payload) => {
        this.requests++;
        return this.away.has(to) ? Promise.reject(new Error('It is away')) : this.#serve!(to, payload);
      },
      serve: (_, handler) => {
        this.#serve = handler;
      },
    };
    receiveMarkers({
      raft,
      timers: this.time,
      partitionOf: ({ partition }) => ({
        hasEnded: () => false,
        endTransactions: (ends, done) => {
          expect(ends).toEqual([END]);
          const outcome = this.outcomes[partition];
          if (outcome === ErrorCode.NONE) this.applied.push(partition);
          if (outcome !== undefined) this.time.soon(() => done(outcome));
        },
      }),
    });
    const topic = { partitions: [{ groupId: groupId(0) }, { groupId: groupId(1) }] };
    const cluster = {
      image: { topicById: () => (this.isTopicKnown ? topic : undefined) },
      refresh: () => {
        this.isTopicKnown = this.isTopicKnownAfterRefresh;
        return Promise.resolve(this.refreshes);
      },
    } as unknown as Cluster;
    const error = (_: object, message: string): void => void this.errors.push(message);
    this.#sender = new MarkerSender({ raft, cluster, timers: this.time, log: { ...SILENT_LOG, error } });
  }

  send(): void {
    this.#sender.send({
      partitions: PLACES,
      end: END,
      isDropped: () => this.isDropped,
      confirmed: () => {
        this.isConfirmed = true;
      },
    });
  }

  lead(partition: number, broker: number): void {
    this.leaders.set(groupId(partition), brokerId(broker));
    this.#announced([groupId(partition)]);
  }
}

let harness: Harness;

beforeEach(() => {
  harness = new Harness();
});

describe('MarkerSender', () => {
  it('sends one marker to each partition, and then confirms', async () => {
    harness.send();
    await harness.time.runFor(0);
    expect(harness.applied).toEqual([0, 1]);
    expect(harness.isConfirmed).toBe(true);
  });

  it('batches the markers for one broker into one request', async () => {
    harness.lead(1, 1);
    harness.send();
    await harness.time.runFor(0);
    expect(harness.requests).toBe(1);
    expect(harness.applied).toEqual([0, 1]);
  });

  it('does not let a partition without a quorum hold up the others', async () => {
    harness.lead(1, 1);
    harness.outcomes = [undefined, ErrorCode.NONE];
    harness.send();
    await harness.time.runFor(240);
    expect(harness.requests).toBe(1);
    harness.outcomes = [ErrorCode.NONE, ErrorCode.NONE];
    await harness.time.runFor(50);
    expect(harness.applied).toEqual([1, 0]);
    expect(harness.isConfirmed).toBe(true);
  });

  it('follows a partition to its next leader at once', async () => {
    harness.leaders.delete(groupId(0));
    harness.away.add(brokerId(2));
    harness.send();
    await harness.time.runFor(5_000);
    expect(harness.isConfirmed).toBe(false);
    harness.lead(0, 3);
    harness.lead(1, 3);
    await harness.time.runFor(0);
    expect(harness.isConfirmed).toBe(true);
  });

  it('skips a partition only if the controller confirms that its topic is deleted', async () => {
    harness.isTopicKnown = false;
    harness.send();
    await harness.time.runFor(60);
    expect(harness.applied).toEqual([0, 1]);

    harness = new Harness();
    harness.isTopicKnown = false;
    harness.isTopicKnownAfterRefresh = false;
    harness.refreshes = false;
    harness.send();
    await harness.time.runFor(5_000);
    expect(harness.isConfirmed).toBe(false);
    harness.refreshes = true;
    await harness.time.runFor(1_000);
    expect(harness.isConfirmed).toBe(true);
    expect(harness.applied).toEqual([]);
  });

  it('logs an error and retries if a partition contradicts the coordinator', async () => {
    harness.outcomes = [ErrorCode.INVALID_TXN_STATE, ErrorCode.NONE];
    harness.send();
    await harness.time.runFor(0);
    expect(harness.errors).toHaveLength(1);
    harness.outcomes = [ErrorCode.NONE, ErrorCode.NONE];
    await harness.time.runFor(60);
    expect(harness.isConfirmed).toBe(true);
  });

  it('stops when the coordinator moves', async () => {
    harness.outcomes = [ErrorCode.NOT_LEADER_OR_FOLLOWER, ErrorCode.NONE];
    harness.send();
    await harness.time.runFor(0);
    harness.isDropped = true;
    const { requests } = harness;
    await harness.time.runFor(5_000);
    expect(harness.requests).toBe(requests);
    expect(harness.isConfirmed).toBe(false);
  });
});
