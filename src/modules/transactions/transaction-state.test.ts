import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import {
  decodeTransactionCommand,
  encodeTransactionCommand,
  type ProducerIdentity,
  type TransactionCommand,
} from './transaction-command.ts';
import {
  LAST_EPOCH,
  TRANSACTION_PARTITIONS_MAX,
  type TransactionOutcome,
  TransactionState,
} from './transaction-state.ts';
import { decodeTransactionalIds, encodeTransactionalIds, type TransactionStatus } from './transactional-id.ts';

const TOPIC_ID = 'AAAAAAAAAAAAAAAAAAAAAg';
const PARTITIONS = [{ topicId: TOPIC_ID, partition: 0 }];

/** Applies commands for one transactional id at increasing log indexes. */
class Log {
  readonly state = new TransactionState();
  index = 0;
  timeMs = 1000;
  #nextId = 1;

  apply(command: TransactionCommand): TransactionOutcome {
    return this.state.apply(decodeTransactionCommand(encodeTransactionCommand(command)), ++this.index);
  }

  get id() {
    return this.state.get('t')!;
  }

  init(identity?: ProducerIdentity) {
    const { timeMs } = this;
    return this.apply({
      kind: 'init',
      transactionalId: 't',
      identity,
      timeoutMs: 60_000,
      freshId: this.#nextId++,
      timeMs,
    });
  }

  join(identity = this.id.current, partitions = PARTITIONS) {
    return this.apply({ kind: 'join', transactionalId: 't', identity, partitions, timeMs: this.timeMs });
  }

  end(isCommitted: boolean, isRenewing: boolean, identity = this.id.current) {
    const { timeMs } = this;
    const freshId = this.#nextId++;
    return this.apply({ kind: 'end', transactionalId: 't', identity, isCommitted, isRenewing, freshId, timeMs });
  }

  timeOut(number = this.id.number) {
    return this.apply({ kind: 'timeOut', transactionalId: 't', number, freshId: this.#nextId++, timeMs: this.timeMs });
  }

  settled(number = this.id.number) {
    return this.apply({ kind: 'settled', transactionalId: 't', number, timeMs: this.timeMs });
  }
}

const OWNER = { producerId: 1, producerEpoch: 3 };
const NEXT = { producerId: 1, producerEpoch: 4 };

/** The producer has moved from (1, 2) to (1, 3), and its transaction has the given status. */
function logAt(status: TransactionStatus): Log {
  const log = new Log();
  log.init();
  log.init(log.id.current);
  log.init(log.id.current);
  log.init(log.id.current);
  if (status === 'empty') return log;
  log.join();
  if (status === 'ongoing') return log;
  log.end(status === 'committing' || status === 'committed', false);
  if (status === 'committed' || status === 'aborted') log.settled();
  return log;
}

const STATUSES: readonly TransactionStatus[] = ['empty', 'ongoing', 'committing', 'aborting', 'committed', 'aborted'];
type Expected = 'ok' | 'unsettled' | ErrorCode;
const brief = (outcome: TransactionOutcome): Expected | 'needsFreshId' => {
  if (outcome.kind === 'refused') return outcome.errorCode;
  return outcome.kind === 'done' ? 'ok' : outcome.kind;
};

/** The expected result for each status, in the order of {@link STATUSES}. */
const TABLE: readonly { name: string; run: (log: Log) => TransactionOutcome; answers: readonly Expected[] }[] = [
  { name: 'a newcomer', run: (log) => log.init(), answers: ['ok', 'unsettled', 'unsettled', 'unsettled', 'ok', 'ok'] },
  {
    name: 'the owner asks for a new identity',
    run: (log) => log.init(OWNER),
    answers: ['ok', 'unsettled', 'unsettled', 'unsettled', 'ok', 'ok'],
  },
  {
    name: 'the owner repeats that with the identity before',
    run: (log) => log.init({ producerId: 1, producerEpoch: 2 }),
    answers: ['ok', 90, 'unsettled', 'unsettled', 'ok', 'ok'],
  },
  {
    name: 'a stranger asks for a new identity',
    run: (log) => log.init({ producerId: 1, producerEpoch: 1 }),
    answers: [90, 90, 90, 90, 90, 90],
  },
  { name: 'a partition joins', run: (log) => log.join(), answers: ['ok', 'ok', 'unsettled', 'unsettled', 'ok', 'ok'] },
  {
    name: 'a partition joins for an older epoch',
    run: (log) => log.join({ producerId: 1, producerEpoch: 2 }),
    answers: [90, 90, 90, 90, 90, 90],
  },
  {
    name: 'a partition joins for another producer',
    run: (log) => log.join({ producerId: 99, producerEpoch: 3 }),
    answers: [49, 49, 49, 49, 49, 49],
  },
  { name: 'commit', run: (log) => log.end(true, false), answers: [48, 'ok', 'ok', 48, 'ok', 48] },
  { name: 'abort', run: (log) => log.end(false, false), answers: [48, 'ok', 48, 'ok', 48, 'ok'] },
  {
    name: 'commit with a new identity',
    run: (log) => log.end(true, true),
    answers: [48, 'ok', 'unsettled', 'unsettled', 48, 48],
  },
  {
    name: 'abort with a new identity',
    run: (log) => log.end(false, true),
    answers: ['ok', 'ok', 'unsettled', 'unsettled', 'ok', 'ok'],
  },
];

describe('TransactionState', () => {
  for (const { name, run, answers } of TABLE) {
    it(`responds according to the status: ${name}`, () => {
      expect(STATUSES.map((status) => brief(run(logAt(status))))).toEqual(answers);
    });
  }

  it("gives each new producer a new identity, and aborts its predecessor's open transaction", () => {
    const log = logAt('ongoing');
    const { number } = log.id;
    log.init();
    expect(log.id).toMatchObject({ status: 'aborting', marker: NEXT, current: NEXT, partitions: PARTITIONS, number });
    log.settled();
    log.init();
    expect(log.id).toMatchObject({ status: 'empty', current: { producerId: 1, producerEpoch: 5 }, partitions: [] });
    expect([log.join(OWNER), log.end(false, false, OWNER), log.init(OWNER)].map(brief)).toEqual([90, 90, 90]);
  });

  it('returns the same result to a retry', () => {
    const log = logAt('ongoing');
    expect(log.end(true, true)).toMatchObject({ kind: 'done', identity: NEXT });
    expect(log.end(true, true, OWNER)).toMatchObject({ kind: 'done', identity: NEXT });
    expect(brief(log.end(false, true, OWNER))).toBe(ErrorCode.INVALID_TXN_STATE);
    log.settled();
    expect(log.end(true, true, OWNER)).toMatchObject({ kind: 'done', identity: NEXT });
    expect(log.init(OWNER)).toMatchObject({ kind: 'done', identity: NEXT });
  });

  it('aborts a timed-out transaction, fences its epoch, and lets its producer recover', () => {
    const log = logAt('ongoing');
    log.timeOut();
    expect(log.id).toMatchObject({ status: 'aborting', marker: NEXT, current: NEXT });
    expect(brief(log.end(true, true, OWNER))).toBe(ErrorCode.TRANSACTION_ABORTABLE);
    expect(brief(log.end(true, false, OWNER))).toBe(ErrorCode.PRODUCER_FENCED);
    expect(brief(log.end(false, false, OWNER))).toBe('ok');
    log.settled();
    expect(log.init(OWNER)).toMatchObject({ kind: 'done', identity: NEXT });
  });

  it('ignores commands for an earlier transaction', () => {
    const log = logAt('committed');
    const { number } = log.id;
    log.join();
    const before = log.id;
    log.timeOut(number);
    log.settled(number);
    expect(log.id).toEqual(before);
  });

  it('needs a fresh producer id after the last epoch, and changes nothing without one', () => {
    const log = logAt('ongoing');
    log.state.restore([{ ...log.id, current: { producerId: 1, producerEpoch: LAST_EPOCH } }]);
    const before = log.id;
    const command = { transactionalId: 't', freshId: undefined, timeMs: 5 };
    const init = { ...command, kind: 'init', identity: undefined, timeoutMs: 1 } as const;
    const timeOut = { ...command, kind: 'timeOut', number: before.number } as const;
    const end = { ...command, kind: 'end', identity: before.current, isCommitted: true, isRenewing: true } as const;
    for (const each of [init, timeOut, end]) expect(log.apply(each)).toEqual({ kind: 'needsFreshId' });
    expect(log.id).toEqual(before);
    log.apply({ ...timeOut, freshId: 77 });
    expect(log.id).toMatchObject({
      current: { producerId: 77, producerEpoch: 0 },
      marker: { producerId: 1, producerEpoch: LAST_EPOCH + 1 },
    });
  });

  it('limits the partitions of a transaction', () => {
    const log = logAt('ongoing');
    const partitions = Array.from({ length: TRANSACTION_PARTITIONS_MAX }, (_, partition) => ({
      topicId: TOPIC_ID,
      partition,
    }));
    expect(brief(log.join(OWNER, partitions))).toBe('ok');
    expect(brief(log.join(OWNER, [{ topicId: TOPIC_ID, partition: partitions.length }]))).toBe(
      ErrorCode.POLICY_VIOLATION,
    );
  });

  it('expires idle ids, but never an open transaction', () => {
    for (const status of STATUSES) {
      const log = logAt(status);
      const unused = [{ transactionalId: 't', number: log.id.number }];
      log.apply({ kind: 'forget', unused, touchedMaxMs: log.timeMs - 1 });
      expect(log.state.size).toBe(1);
      log.apply({ kind: 'forget', unused, touchedMaxMs: log.timeMs });
      expect(log.state.size).toBe(['empty', 'committed', 'aborted'].includes(status) ? 0 : 1);
    }
  });

  it('keeps its invariants under random commands', async () => {
    const identity = fc.constantFrom('current', 'before', 'ended', 'first', 'none');
    const step = fc.record({
      what: fc.constantFrom('init', 'join', 'join', 'end', 'end', 'timeOut', 'settled', 'settled', 'restart'),
      identity,
      isCommitted: fc.boolean(),
      isRenewing: fc.boolean(),
    });
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 60 }), fc.boolean(), (steps, isNearLastEpoch) => {
        const log = new Log();
        log.init();
        const first = log.id.current;
        if (isNearLastEpoch) log.state.restore([{ ...log.id, current: { ...first, producerEpoch: LAST_EPOCH - 2 } }]);
        const decisions = new Map<number, boolean>();
        const replaced = new Set<string>();
        for (const { what, isCommitted, isRenewing, ...step } of steps) {
          const { id } = log;
          const identities = {
            current: id.current,
            before: id.before,
            ended: id.ended?.identity,
            first,
            none: undefined,
          };
          const used = identities[step.identity as keyof typeof identities];
          if (what === 'init') log.init(used);
          else if (what === 'join') log.join(used ?? first);
          else if (what === 'end') log.end(isCommitted, isRenewing, used ?? first);
          else if (what === 'timeOut') log.timeOut();
          else if (what === 'settled') log.settled();
          else log.state.restore(decodeTransactionalIds(encodeTransactionalIds(log.state.snapshot())));
          const now = log.id;
          const isFenced =
            used !== undefined &&
            (used.producerId !== id.current.producerId || used.producerEpoch !== id.current.producerEpoch);
          if (isFenced && (what === 'join' || what === 'end')) expect(now).toEqual(id);
          if (now.current !== id.current) replaced.add(JSON.stringify(id.current));
          if (JSON.stringify(now.current) !== JSON.stringify(id.current))
            expect(replaced).not.toContain(JSON.stringify(now.current));
          expect(now.current.producerEpoch).toBeLessThanOrEqual(LAST_EPOCH);
          expect(now.partitions.length > 0).toBe(['ongoing', 'committing', 'aborting'].includes(now.status));
          expect(now.marker !== undefined).toBe(['committing', 'aborting'].includes(now.status));
          if (now.marker === undefined) continue;
          const decision = now.status === 'committing';
          expect(decisions.get(now.number) ?? decision).toBe(decision);
          decisions.set(now.number, decision);
        }
      }),
      { numRuns: 2000 },
    );
  });
});

it('rejects a new transaction in the epoch that fences all producers, because its marker would need a higher one', () => {
  const log = new Log();
  log.init();
  log.apply({ kind: 'fenceAll' });
  expect(log.join()).toMatchObject({ errorCode: ErrorCode.PRODUCER_FENCED });
});
