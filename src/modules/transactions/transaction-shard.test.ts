import { beforeEach, describe, expect, it } from 'vitest';
import { SimulatedTime } from '../../../test/simulation/simulated-clock.ts';
import type { TransactionLookupResult } from '../../broker/partition/transaction.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { ProposalOutcome } from '../../raft/raft-group.ts';
import { logIndex, term } from '../../std/brands.ts';
import type { DecidedTransaction } from './marker-sender.ts';
import { decodeTransactionCommand, type ProducerIdentity } from './transaction-command.ts';
import { type TransactionResult, TransactionShard } from './transaction-shard.ts';
import { TransactionState } from './transaction-state.ts';

const TOPIC_ID = 'AAAAAAAAAAAAAAAAAAAAAg';
const PLACE = { topicId: TOPIC_ID, partition: 0 };
const isGone = () => false;

/** One shard on virtual time. Proposals are applied one turn later. */
class Harness {
  readonly time = new SimulatedTime();
  readonly state = new TransactionState();
  /** Decided transactions whose markers are not confirmed yet. */
  markers: DecidedTransaction[] = [];
  readonly outcomes = { committed: 0, aborted: 0, timed_out: 0 };
  isReady = true;
  isLeader = true;
  term = 1;
  agreedMs: number | undefined = 1_000_000;
  refusesProposals = false;
  confirmsReads = true;
  index = 0;
  /** Starts at 0, which the shard must skip. */
  #nextId = 0;
  shard = this.newShard();

  newShard(): TransactionShard {
    const harness = this;
    const shard = new TransactionShard({
      log: {
        get isLeader() {
          return harness.isLeader;
        },
        get isReady() {
          return harness.isReady;
        },
        get term() {
          return harness.term;
        },
        propose: (command, done) => this.time.soon(() => done(this.#apply(command, shard))),
        readBarrier: (done) => this.time.soon(() => done(this.confirmsReads)),
      },
      state: this.state,
      environment: { clock: this.time, timers: this.time },
      config: { timeoutMaxMs: 60_000, settleWaitMs: 1_000, idExpirationMs: 100_000 },
      markers: { send: (transaction) => void this.markers.push(transaction) },
      outcomes: this.outcomes,
      newProducerId: () => Promise.resolve({ errorCode: ErrorCode.NONE, producerId: this.#nextId++ }),
      stampMs: () => 1_000_000 + Math.floor(this.time.monotonicMs()),
      agreedMs: () => this.agreedMs,
    });
    shard.leadershipChanged();
    return shard;
  }

  #apply(bytes: Uint8Array, shard: TransactionShard): ProposalOutcome {
    if (!this.isLeader) return { kind: 'unknown' };
    if (this.refusesProposals) return { kind: 'refused', reason: 'overloaded' };
    const command = decodeTransactionCommand(bytes);
    const result = this.state.apply(command, ++this.index);
    if ('transactionalId' in command) shard.applied(command.transactionalId);
    return { kind: 'applied', index: logIndex(this.index), term: term(this.term), result };
  }

  /** Captures a request's response once it arrives. */
  #asked<T>(ask: (done: (answer: T) => void) => void): { answer: T | undefined } {
    const asked: { answer: T | undefined } = { answer: undefined };
    ask((answer) => {
      asked.answer = answer;
    });
    return asked;
  }

  init(identity?: ProducerIdentity) {
    const request = { transactionalId: 't', identity, timeoutMs: 30_000, isGone };
    return this.#asked<TransactionResult>((done) => this.shard.init(request, done));
  }

  join(identity: ProducerIdentity) {
    const request = { transactionalId: 't', identity, partitions: [PLACE], isGone };
    return this.#asked<ErrorCode>((done) => this.shard.join(request, done));
  }

  end(identity: ProducerIdentity, isCommitted: boolean) {
    const request = { transactionalId: 't', identity, isCommitted, isRenewing: false, isGone };
    return this.#asked<TransactionResult>((done) => this.shard.end(request, done));
  }

  async ask(
    identity: ProducerIdentity,
    partition: number,
    isJoining = false,
  ): Promise<TransactionLookupResult | undefined> {
    const question = { transactionalId: 't', ...identity, topicId: TOPIC_ID, partition, isJoining, isConfirmed: false };
    const asked = this.#asked<TransactionLookupResult>(
      (done) => void this.shard.partitionAnswers.answer([question])[0]!.then(done),
    );
    await this.time.runFor(0);
    return asked.answer;
  }

  /** A producer with an open transaction. */
  async open(): Promise<void> {
    this.init();
    await this.time.runFor(0);
    this.join(FIRST);
    await this.time.runFor(0);
  }

  confirm(): void {
    const { markers } = this;
    this.markers = [];
    for (const transaction of markers) if (!transaction.isDropped()) transaction.confirmed();
  }

  /** Loses the leadership. */
  async moveAway(): Promise<void> {
    this.isReady = false;
    this.isLeader = false;
    this.shard.leadershipChanged();
    await this.time.runFor(0);
  }

  async takeOver(): Promise<void> {
    this.term++;
    this.isReady = true;
    this.isLeader = true;
    this.shard = this.newShard();
    await this.time.runFor(0);
  }
}

const FIRST = { producerId: 1, producerEpoch: 0 };
const SECOND = { producerId: 1, producerEpoch: 1 };
let harness: Harness;

beforeEach(() => {
  harness = new Harness();
});

describe('TransactionShard', () => {
  it('responds to EndTxn once all markers are written, and then opens the next transaction', async () => {
    await harness.open();
    const ended = harness.end(FIRST, true);
    await harness.time.runFor(100);
    expect(ended.answer).toBeUndefined();
    expect(harness.markers).toMatchObject([{ partitions: [PLACE], end: { ...FIRST, number: 2, isCommitted: true } }]);
    const joined = harness.join(FIRST);
    await harness.time.runFor(100);
    expect(joined.answer).toBeUndefined();
    harness.confirm();
    await harness.time.runFor(0);
    expect(ended.answer).toEqual({ errorCode: ErrorCode.NONE, identity: FIRST });
    expect(joined.answer).toBe(ErrorCode.NONE);
    expect(harness.state.get('t')).toMatchObject({ status: 'ongoing', number: harness.index });
  });

  it('does not wait forever for a partition', async () => {
    await harness.open();
    const ended = harness.end(FIRST, true);
    await harness.time.runFor(999);
    expect(ended.answer).toBeUndefined();
    await harness.time.runFor(10);
    expect(ended.answer).toEqual({ errorCode: ErrorCode.NONE, identity: FIRST });
    const joined = harness.join(FIRST);
    await harness.time.runFor(1_010);
    expect(joined.answer).toBe(ErrorCode.CONCURRENT_TRANSACTIONS);
    expect(harness.state.get('t')?.status).toBe('committing');
  });

  it('resends all markers after a failover', async () => {
    await harness.open();
    const ended = harness.end(FIRST, true);
    await harness.time.runFor(10);
    await harness.moveAway();
    expect(ended.answer).toEqual({ errorCode: ErrorCode.NONE, identity: FIRST });
    expect(harness.markers[0]?.isDropped()).toBe(true);
    await harness.takeOver();
    expect(harness.markers[1]).toMatchObject({
      partitions: [PLACE],
      end: { number: 2, isCommitted: true, coordinatorTerm: 2 },
    });
    harness.confirm();
    await harness.time.runFor(0);
    expect(harness.state.get('t')?.status).toBe('committed');
  });

  it('retries a settled entry that could not be written', async () => {
    await harness.open();
    const ended = harness.end(FIRST, false);
    await harness.time.runFor(0);
    harness.refusesProposals = true;
    harness.confirm();
    await harness.time.runFor(0);
    expect(ended.answer?.errorCode).toBe(ErrorCode.NONE);
    expect(harness.state.get('t')?.status).toBe('aborting');
    harness.refusesProposals = false;
    await harness.time.runFor(100);
    expect(harness.state.get('t')?.status).toBe('aborted');
  });

  it('aborts a transaction that takes too long', async () => {
    await harness.open();
    await harness.time.runFor(29_990);
    expect(harness.markers).toEqual([]);
    harness.refusesProposals = true;
    await harness.time.runFor(20);
    harness.refusesProposals = false;
    await harness.time.runFor(100);
    expect(harness.markers).toMatchObject([{ end: { ...SECOND, isCommitted: false } }]);
    expect(harness.outcomes).toEqual({ committed: 0, aborted: 0, timed_out: 1 });
    const joined = harness.join(FIRST);
    await harness.time.runFor(0);
    expect(joined.answer).toBe(ErrorCode.PRODUCER_FENCED);
  });

  it('gives producers time to reconnect after a failover', async () => {
    await harness.open();
    harness.agreedMs = 9_000_000;
    await harness.moveAway();
    await harness.takeOver();
    await harness.time.runFor(9_990);
    expect(harness.markers).toEqual([]);
    await harness.time.runFor(20);
    expect(harness.markers).toHaveLength(1);
  });

  it('initializes only the last of several concurrent new producers', async () => {
    await harness.open();
    const first = harness.init();
    await harness.time.runFor(0);
    const second = harness.init();
    await harness.time.runFor(0);
    expect(first.answer?.errorCode).toBe(ErrorCode.CONCURRENT_TRANSACTIONS);
    harness.confirm();
    await harness.time.runFor(0);
    expect(second.answer).toEqual({ errorCode: ErrorCode.NONE, identity: { producerId: 1, producerEpoch: 2 } });
  });

  it('tells a partition whether it is in the transaction, and adds it implicitly on request', async () => {
    harness.init();
    await harness.time.runFor(0);
    expect(await harness.ask(FIRST, 0)).toEqual({ kind: 'refused', errorCode: ErrorCode.TRANSACTION_ABORTABLE });
    harness.join(FIRST);
    await harness.time.runFor(0);
    expect(await harness.ask(FIRST, 0)).toEqual({ kind: 'open', number: 2 });
    expect(await harness.ask(FIRST, 1)).toEqual({ kind: 'refused', errorCode: ErrorCode.TRANSACTION_ABORTABLE });
    expect(await harness.ask(FIRST, 1, true)).toEqual({ kind: 'open', number: 2 });
    expect(await harness.ask(SECOND, 0)).toEqual({ kind: 'refused', errorCode: ErrorCode.PRODUCER_FENCED });
    harness.end(FIRST, true);
    await harness.time.runFor(0);
    expect(await harness.ask(FIRST, 0)).toEqual({ kind: 'busy' });
  });

  it('confirms a rejection with a quorum', async () => {
    harness.init();
    await harness.time.runFor(0);
    harness.confirmsReads = false;
    expect(await harness.ask(FIRST, 0)).toEqual({ kind: 'busy' });
  });

  it('waits while loading, and returns NOT_COORDINATOR after losing leadership', async () => {
    harness.isReady = false;
    harness.shard = harness.newShard();
    const waiting = harness.init();
    await harness.time.runFor(100);
    expect(waiting.answer).toBeUndefined();
    harness.isReady = true;
    harness.shard.leadershipChanged();
    await harness.time.runFor(0);
    expect(waiting.answer).toEqual({ errorCode: ErrorCode.NONE, identity: FIRST });
    await harness.moveAway();
    expect(harness.join(FIRST).answer).toBe(ErrorCode.NOT_COORDINATOR);
  });

  it('does not propose an init that was retried while it waited for a producer id', async () => {
    const [, second] = [harness.init(), harness.init()];
    await harness.time.runFor(0);
    expect(second.answer?.identity).toEqual(harness.state.get('t')?.current);
    expect(harness.index).toBe(1);
  });

  it('resumes a request whose command came just before the settled entry', async () => {
    await harness.open();
    harness.end(FIRST, true);
    await harness.time.runFor(0);
    const joined = harness.join(FIRST);
    harness.confirm();
    await harness.time.runFor(0);
    expect(joined.answer).toBe(ErrorCode.NONE);
  });

  it('adds partitions of one request with one entry, and has them retry if that fails', async () => {
    harness.init();
    await harness.time.runFor(0);
    const questions = [0, 1].map((partition) => ({
      transactionalId: 't',
      ...FIRST,
      ...PLACE,
      partition,
      isJoining: true,
      isConfirmed: false,
    }));
    const ask = () => harness.time.settle(Promise.all(harness.shard.partitionAnswers.answer(questions)));
    harness.refusesProposals = true;
    expect(await ask()).toEqual(new Array(2).fill({ kind: 'busy' }));
    harness.refusesProposals = false;
    expect(await ask()).toEqual(new Array(2).fill({ kind: 'open', number: 2 }));
    expect([harness.index, harness.state.get('t')?.partitions.length]).toEqual([2, 2]);
  });

  it.each([
    { waitMs: 100, confirmsReads: true, status: 'ongoing', wasHeld: true },
    { waitMs: 300, confirmsReads: true, status: 'committing', wasHeld: false },
    { waitMs: 100, confirmsReads: false, status: 'ongoing', wasHeld: false },
  ])(
    'delays a commit for a backup, and reports if the hold is uncertain: %o',
    async ({ waitMs, confirmsReads, status, wasHeld }) => {
      await harness.open();
      await new Promise((resolve) => harness.shard.holdCommits('round', 250, resolve));
      harness.end(FIRST, true);
      await harness.time.runFor(waitMs);
      expect(harness.state.get('t')?.status).toBe(status);
      harness.confirmsReads = confirmsReads;
      expect(await harness.time.settle(new Promise((resolve) => harness.shard.releaseCommits('round', resolve)))).toBe(
        wasHeld,
      );
      expect(harness.state.get('t')?.status).toBe('committing');
    },
  );

  it('limits ids to 20,000 until some have been idle for an hour, and expires any number in one round', async () => {
    for (let freshId = 1; freshId <= 20_000; freshId++) {
      const init = { transactionalId: `${freshId}`, identity: undefined, timeoutMs: 1, freshId, timeMs: 1_000_000 };
      harness.state.apply({ kind: 'init', ...init }, ++harness.index);
    }
    const init = async () => {
      const asked = harness.init();
      await harness.time.runFor(0);
      return [asked.answer?.errorCode, harness.state.size];
    };
    expect(await init()).toEqual([ErrorCode.COORDINATOR_NOT_AVAILABLE, 20_000]);
    harness.agreedMs = 5_000_000;
    expect(await init()).toEqual([ErrorCode.COORDINATOR_NOT_AVAILABLE, 19_000]);
    expect(await init()).toEqual([ErrorCode.NONE, 19_001]);
    harness.shard.expire(5_000_000);
    await harness.time.runFor(0);
    expect(harness.state.size).toBe(0);
  });

  it('keeps a reserve of ids for the clients that did not fill the limit', async () => {
    const fillTo = (size: number): void => {
      for (let freshId = harness.state.size + 1; freshId <= size; freshId++) {
        const init = { transactionalId: `${freshId}`, identity: undefined, timeoutMs: 1, freshId, timeMs: 1_000_000 };
        harness.state.apply({ kind: 'init', ...init }, ++harness.index);
      }
    };
    const admits = async (clientId: string, transactionalId = `${clientId}-${harness.index}`): Promise<boolean> => {
      const request = { transactionalId, identity: undefined, timeoutMs: 1, client: { clientId }, isGone };
      const result = new Promise<TransactionResult>((resolve) => harness.shard.init(request, resolve));
      return (await harness.time.settle(result)).errorCode === ErrorCode.NONE;
    };
    fillTo(19_950);
    while (await admits('job'));
    expect(harness.shard.idUsage().heaviest?.()).toEqual({ name: 'client job', amount: 20_000 });
    expect(await admits('shop')).toBe(true);
    fillTo(22_000);
    expect([await admits('shop'), await admits('job', '7')]).toEqual([false, true]);
  });

  it('expires idle transactional ids', async () => {
    harness.init();
    await harness.time.runFor(0);
    harness.shard.expire(1_099_000);
    await harness.time.runFor(0);
    expect(harness.state.size).toBe(1);
    harness.shard.expire(1_101_000);
    await harness.time.runFor(0);
    expect(harness.state.size).toBe(0);
  });
});
