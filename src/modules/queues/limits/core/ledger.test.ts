import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { brokerId } from '../../../../std/brands.ts';
import { Ledger, type LedgerContents, type Situation } from './ledger.ts';
import type { GroupLimits, PartitionReport, PermitRequest } from './types.ts';

const EMPTY: LedgerContents = { starts: [], rows: [] };
const NONE = Number.POSITIVE_INFINITY;
const PARTITIONS = [0, 1, 2];
const IDLE = { topicId: 't', leaderEpoch: 1, session: 1, running: 0, held: 0, started: 0, confirmed: 0, wanted: 0 };

type Leader = { -readonly [Field in keyof PartitionReport]: PartitionReport[Field] };

/** Each partition has a broker of its own. Messages are lost, late and repeated, and leaders and coordinators change. */
class Group {
  nowMs = 0;
  readonly leaders: Leader[] = PARTITIONS.map((partition) => ({ ...IDLE, partition }));
  readonly #limits: GroupLimits;
  readonly #sent: PermitRequest[] = [];
  /** By partition, the only request whose response the leader would accept. */
  readonly #awaited = new Map<number, PermitRequest>();
  readonly #responses = new Map<PermitRequest, number>();
  readonly #startsMs: number[] = [];
  #ledger = new Ledger(EMPTY, 0);
  #stored = { contents: EMPTY, atMs: 0, version: 0 };

  constructor(limits: GroupLimits) {
    this.#limits = limits;
  }

  send(partition: number, wanted: number): void {
    const reports = [{ ...this.leaders[partition]!, wanted }];
    const sequence = this.#sent.length + 1;
    const request = { groupId: 'g', broker: brokerId(partition + 1), sequence, slots: wanted, reports };
    this.#sent.push(request);
    this.#awaited.set(partition, request);
  }

  handle(age: number): void {
    const request = this.#sent.at(-1 - age);
    if (request === undefined) return;
    const situation = { ...this.#limits, nowMs: this.nowMs, silenceMs: NONE, hasTopic: () => true };
    const { permits } = this.#ledger.handle(request, situation);
    const { version } = this.#ledger;
    if (version > this.#stored.version)
      this.#stored = { contents: this.#ledger.contents(this.nowMs), atMs: this.nowMs, version };
    // A connection that repeats a request has lost the response to the first one.
    this.#responses.set(request, permits[0]!);
  }

  receive(partition: number): void {
    const request = this.#awaited.get(partition);
    const permits = request && this.#responses.get(request);
    if (permits === undefined) return;
    this.#awaited.delete(partition);
    this.leaders[partition]!.held += permits;
    this.leaders[partition]!.confirmed = request!.reports[0]!.started;
  }

  ask(partition: number, wanted: number): void {
    this.send(partition, wanted);
    this.handle(0);
    this.receive(partition);
  }

  start(partition: number, count: number): void {
    const { rateMax, intervalMs, concurrency } = this.#limits;
    const leader = this.leaders[partition]!;
    for (let left = Math.min(count, leader.held); left > 0; left--) {
      leader.held--;
      leader.running++;
      leader.started++;
      this.#startsMs.push(this.nowMs);
    }
    expect(this.#startsMs.filter((atMs) => this.nowMs - atMs < intervalMs).length).toBeLessThanOrEqual(rateMax);
    expect(this.leaders.reduce((sum, { running }) => sum + running, 0)).toBeLessThanOrEqual(concurrency);
  }

  /** The new leader inherits the locks. */
  replaceLeader(partition: number, epochs: 0 | 1): void {
    const { leaderEpoch, session, running } = this.leaders[partition]!;
    this.leaders[partition] = { ...IDLE, partition, running, leaderEpoch: leaderEpoch + epochs, session: session + 1 };
    this.#awaited.delete(partition);
  }

  replaceCoordinator(): void {
    this.#ledger = new Ledger(this.#stored.contents, this.nowMs, this.nowMs - this.#stored.atMs);
    this.#stored.version = 0;
  }
}

const ACTIONS = {
  ask: (group, partition, n) => group.ask(partition, n),
  send: (group, partition, n) => group.send(partition, n),
  handle: (group, _, n) => group.handle(n),
  receive: (group, partition) => group.receive(partition),
  start: (group, partition, n) => group.start(partition, 1 + n),
  finish: (group, partition, n) => {
    group.leaders[partition]!.running = Math.max(0, group.leaders[partition]!.running - 1 - n);
  },
  dropPermits: (group, partition) => {
    group.leaders[partition]!.held = 0;
  },
  wait: (group, _, n) => {
    group.nowMs += 3 ** n;
  },
  replaceLeader: (group, partition, n) => group.replaceLeader(partition, n % 2 === 0 ? 1 : 0),
  replaceCoordinator: (group) => group.replaceCoordinator(),
} satisfies Record<string, (group: Group, partition: number, n: number) => void>;
const NAMES = Object.keys(ACTIONS) as (keyof typeof ACTIONS)[];

test('no limit is exceeded through lost messages and failovers, and no room is lost for good', async () => {
  const limit = fc.constantFrom(1, 2, 5);
  const limits = fc
    .record({ rateMax: fc.oneof(limit, fc.constant(NONE)), concurrency: fc.oneof(limit, fc.constant(NONE)) })
    .map((each) => ({ ...each, intervalMs: 1000 }));
  const step = fc.tuple(fc.constantFrom(...NAMES, 'ask', 'ask', 'start', 'start'), fc.nat(2), fc.nat(6));
  const property = fc.property(limits, fc.array(step, { maxLength: 100, size: 'max' }), (limits, steps) => {
    const group = new Group(limits);
    for (const [name, partition, n] of steps) ACTIONS[name](group, partition, n);
    for (const partition of PARTITIONS) {
      Object.assign(group.leaders[partition]!, { running: 0, held: 0 });
      group.ask(partition, 0);
    }
    group.nowMs += limits.intervalMs;
    group.ask(0, 9);
    expect(group.leaders[0]!.held).toBe(Math.min(9, limits.rateMax, limits.concurrency));
  });
  await fc.assert(property, { numRuns: 400 });
});

function ledgerWith(limits: Partial<GroupLimits>) {
  const ledger = new Ledger(EMPTY, 0);
  let sequence = 0;
  const ask = (broker: number, report: Partial<PartitionReport>, situation: Partial<Situation> = {}) => {
    const reports = [{ ...IDLE, partition: broker, ...report }];
    return ledger.handle(
      { groupId: 'g', broker: brokerId(broker), sequence: ++sequence, slots: 100, reports },
      {
        ...{ rateMax: NONE, intervalMs: 1000, concurrency: NONE, ...limits },
        ...{ nowMs: 0, silenceMs: 40_000, hasTopic: () => true, ...situation },
      },
    );
  };
  return { ledger, ask };
}

test('room goes to the partition that has waited longest, unless its broker has died', () => {
  const { ask } = ledgerWith({ concurrency: 1 });
  expect(ask(1, { wanted: 1 }).permits).toEqual([1]);
  expect(ask(2, { wanted: 1 })).toMatchObject({ permits: [0], shortage: { limit: 'concurrency' } });
  expect(ask(1, { wanted: 1, started: 1 })).toMatchObject({ permits: [0], nudged: [2] });
  expect(ask(1, { wanted: 1, started: 1 }, { nowMs: 1000 })).toMatchObject({ permits: [0], nudged: [] });
  expect(ask(1, { wanted: 1, started: 1 }, { nowMs: 1001 }).permits).toEqual([1]);
});

test('a broker is told when the window opens', () => {
  const { ask } = ledgerWith({ rateMax: 2 });
  ask(1, { wanted: 2 });
  ask(1, { started: 2 }, { nowMs: 100 });
  expect(ask(2, { wanted: 5 }, { nowMs: 400 }).shortage).toEqual({ limit: 'rate', retryInMs: 700 });
  expect(ask(2, { wanted: 5 }, { nowMs: 1100 }).permits).toEqual([2]);
});

test.each<[string, Partial<Situation>]>([
  ['silent leader', { nowMs: 40_001 }],
  ['deleted topic', { nowMs: 40_000, hasTopic: (topicId) => topicId === 't' }],
])('the locks of a %s stop counting', (_, situation) => {
  const { ask } = ledgerWith({ concurrency: 3 });
  ask(1, { topicId: 'other', running: 3 });
  expect(ask(2, { wanted: 9 }, { nowMs: 40_000 }).permits).toEqual([0]);
  expect(ask(2, { wanted: 9 }, situation).permits).toEqual([3]);
});

test('the stored size grows neither with the starts nor with the partitions, and a repeated report stores nothing', () => {
  const { ledger, ask } = ledgerWith({ rateMax: 1_000_000 });
  for (let nowMs = 0; nowMs < 3000; nowMs++) ask(1 + (nowMs % 300), { started: 1 + nowMs }, { nowMs });
  expect(ledger.contents(3000).rows).toEqual([]);
  expect(ledger.contents(3000).starts.length).toBeLessThanOrEqual(101);
  const { version } = ledger;
  ask(300, { started: 3000 }, { nowMs: 3000 });
  expect(ledger.version).toBe(version);
});

test.each([
  { intervalMs: 3_600_000, permits: 2 },
  { intervalMs: 10_000, permits: 0 },
])('a refund in a window of $intervalMs ms frees $permits permits, however often it arrives', (expected) => {
  const ledger = new Ledger(EMPTY, 0);
  const limits = { rateMax: 5, intervalMs: expected.intervalMs, concurrency: NONE };
  const report = (sequence: number, fields: Partial<PartitionReport>) => {
    const reports = [{ ...IDLE, partition: 0, ...fields }];
    const request = { groupId: 'g', broker: brokerId(1), sequence, slots: 5, reports };
    return ledger.handle(request, { ...limits, nowMs: sequence, silenceMs: NONE, hasTopic: () => true }).permits[0];
  };
  expect(report(1, { wanted: 5 })).toBe(5);
  for (const sequence of [2, 2]) report(sequence, { started: 5, refunded: 2 });
  expect(report(3, { started: 5, wanted: 5 })).toBe(expected.permits);
});
