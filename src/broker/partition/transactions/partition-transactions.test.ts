import { beforeEach, describe, expect, it } from 'vitest';
import {
  batchesCommand,
  moveLogStartCommand,
  PartitionFixture,
  testBatch,
} from '../../../../test/support/partition-fixture.ts';
import { encodeEndsBy, encodeExpireProducers } from '../../../../test/support/stored-commands.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { RecordBatch } from '../../../kafka-protocol/record-batch.ts';
import { readRecords } from '../../../kafka-protocol/records.ts';
import { decodePartitionState, decodeProducers, encodeProducers } from '../partition-checkpoint.ts';
import type { ExtensionContext, ExtensionEffects, PartitionExtension } from '../partition-extension.ts';
import type { BatchResult } from '../partition-state-machine.ts';
import { restoredPieces } from '../restored-partition.ts';
import { PartitionTransactions } from './partition-transactions.ts';
import {
  encodeForgetProducers,
  encodeTransactionalExtensionHeader,
  encodeTransactionalHeader,
} from './transaction-command.ts';

const { NONE, INVALID_PRODUCER_EPOCH, INVALID_TXN_STATE, OUT_OF_ORDER_SEQUENCE_NUMBER, TRANSACTION_ABORTABLE } =
  ErrorCode;

let fixture: PartitionFixture;

beforeEach(async () => {
  fixture = new PartitionFixture();
  await fixture.start();
});

interface Write {
  readonly producerId?: number;
  readonly epoch?: number;
  readonly sequence?: number;
  readonly number: number;
  readonly isResuming?: boolean;
}

/** Returns the error code, or the offset as a string. */
function write({ producerId = 1, epoch = 0, sequence = 0, number, isResuming = false }: Write): number | string {
  const options = { producerId, producerEpoch: epoch, baseSequence: sequence, isTransactional: number > 0 };
  const command = Buffer.concat([encodeTransactionalHeader(1_000, [number], isResuming), testBatch({ options })]);
  const [result] = fixture.apply(command) as [BatchResult];
  return result.errorCode === NONE ? `${result.baseOffset}${result.isDuplicate ? ' again' : ''}` : result.errorCode;
}

function end(number: number, isCommitted = true, { producerId = 1, epoch = 0 } = {}): unknown {
  const decided = { producerId, producerEpoch: epoch, number, isCommitted, coordinatorTerm: 9 };
  return fixture.apply(encodeEndsBy(1_000, 1_234, [decided]));
}

const state = (): { stable: number; end: number } => ({
  stable: fixture.stateMachine.lastStableOffset,
  end: fixture.stateMachine.log.endOffset,
});

const aborted = (): readonly (readonly number[])[] =>
  [...fixture.stateMachine.transactions.aborted.recent()].map(({ producerId, firstOffset, lastOffset }) => [
    producerId,
    firstOffset,
    lastOffset,
  ]);

describe('batches in transactions', () => {
  it('hold the last stable offset at the first open one until it ends', () => {
    fixture.apply(batchesCommand([testBatch()]));
    expect(state()).toEqual({ stable: 1, end: 1 });
    expect(write({ number: 5 })).toBe('1');
    expect(write({ producerId: 2, number: 6 })).toBe('2');
    fixture.apply(batchesCommand([testBatch()]));
    expect(state()).toEqual({ stable: 1, end: 4 });
    expect(end(5)).toBe(NONE);
    expect(state()).toEqual({ stable: 2, end: 5 });
    expect(end(6, false, { producerId: 2 })).toBe(NONE);
    expect(state()).toEqual({ stable: 6, end: 6 });
    expect(aborted()).toEqual([[2, 2, 5]]);
  });

  it('are rejected after their transaction has ended, and while another is open', () => {
    write({ number: 5 });
    expect(write({ sequence: 1, number: 6 })).toBe(TRANSACTION_ABORTABLE);
    expect(write({ epoch: 1, number: 5 })).toBe(TRANSACTION_ABORTABLE);
    end(5);
    expect(write({ sequence: 1, number: 5 })).toBe(TRANSACTION_ABORTABLE);
    expect(write({ sequence: 1, number: 4 })).toBe(TRANSACTION_ABORTABLE);
    expect(write({ sequence: 1, number: 7 })).toBe('2');
  });

  it('count as duplicates only within the same transaction', () => {
    expect(write({ number: 5 })).toBe('0');
    expect(write({ sequence: 1, number: 5 })).toBe('1');
    expect(write({ number: 5 })).toBe('0 again');
    end(5, false);
    // A retry gets its original offset, even after the abort.
    expect(write({ number: 5 })).toBe('0 again');
    expect(write({ number: 6 })).toBe(OUT_OF_ORDER_SEQUENCE_NUMBER);
    expect(write({ sequence: 2, number: 6 })).toBe('3');
    expect(write({ sequence: 1, number: 6 })).toBe(OUT_OF_ORDER_SEQUENCE_NUMBER);
  });

  it("block the same producer's non-transactional batches", () => {
    write({ number: 5 });
    expect(write({ sequence: 1, number: 0 })).toBe(INVALID_TXN_STATE);
    end(5);
    expect(write({ sequence: 1, number: 0 })).toBe('2');
  });
});

describe('the end of a transaction', () => {
  it('writes one marker however often it is repeated', async () => {
    write({ number: 5 });
    for (let i = 0; i < 3; i++) expect(end(5, false)).toBe(NONE);
    expect(end(5, true)).toBe(NONE);
    const batches = await fixture.readAll();
    expect(batches).toHaveLength(2);
    const control = RecordBatch.at(batches[1]!.bytes)!;
    expect(control).toMatchObject({ isControl: true, isTransactional: true, producerId: 1, producerEpoch: 0 });
    const [record] = readRecords(control);
    expect(record).toMatchObject({ offset: 1, timestamp: 1_234 });
    expect(Buffer.from(record!.key!).toString('hex')).toBe('00000000');
    expect(Buffer.from(record!.value!).toString('hex')).toBe('000000000009');
  });

  it('takes no offset if nothing was written, and fences later batches', () => {
    expect(end(5, false, { epoch: 3 })).toBe(NONE);
    expect(state()).toEqual({ stable: 0, end: 0 });
    expect(write({ epoch: 2, number: 6 })).toBe(INVALID_PRODUCER_EPOCH);
    expect(write({ epoch: 3, number: 5 })).toBe(TRANSACTION_ABORTABLE);
    // The producer may have expired, so it is treated as unknown.
    expect(write({ epoch: 3, sequence: 7, number: 6 })).toBe(OUT_OF_ORDER_SEQUENCE_NUMBER);
    expect(write({ epoch: 3, sequence: 7, number: 6, isResuming: true })).toBe('0');
  });

  it('restarts the sequence if it bumps the epoch', () => {
    write({ number: 5 });
    end(5, true, { epoch: 1 });
    expect(write({ epoch: 0, sequence: 1, number: 6 })).toBe(INVALID_PRODUCER_EPOCH);
    expect(write({ epoch: 1, sequence: 1, number: 6 })).toBe(OUT_OF_ORDER_SEQUENCE_NUMBER);
    expect(write({ epoch: 1, number: 6 })).toBe('2');
  });

  it('fails if an earlier transaction is open, and is ignored if a later one is', () => {
    write({ number: 5 });
    expect(end(4)).toBe(NONE);
    expect(state()).toEqual({ stable: 0, end: 1 });
    expect(end(6)).toBe(INVALID_TXN_STATE);
    expect(state()).toEqual({ stable: 0, end: 1 });
  });

  it('is written although the log start has passed the first record', () => {
    write({ number: 5 });
    write({ sequence: 1, number: 5 });
    fixture.apply(moveLogStartCommand(2));
    expect(state()).toEqual({ stable: 2, end: 2 });
    end(5, false);
    expect(state()).toEqual({ stable: 3, end: 3 });
    expect(aborted()).toEqual([[1, 0, 2]]);
    fixture.apply(moveLogStartCommand(3));
    expect(aborted()).toEqual([]);
  });
});

describe('producers', () => {
  it('do not expire with an open transaction, or before the leader has applied its end', () => {
    const forget = (appliedIndex: number): void => {
      fixture.apply(encodeForgetProducers(9_000, { beforeMs: 8_000, beforeOffset: 100, appliedIndex }));
    };
    write({ number: 5 });
    forget(1);
    expect(fixture.stateMachine.producers.count).toBe(1);
    end(5);
    const endedIndex = fixture.stateMachine.appliedIndex;
    fixture.apply(encodeExpireProducers(9_000, 8_000, 100));
    forget(endedIndex - 1);
    expect(fixture.stateMachine.producers.count).toBe(1);
    forget(endedIndex);
    expect(fixture.stateMachine.producers.count).toBe(0);
  });
});

it('a restore aborts open transactions, unless their coordinator had committed them', async () => {
  write({ number: 5 });
  write({ producerId: 2, number: 6 });
  end(6, false, { producerId: 2 });
  write({ producerId: 3, number: 7 });
  const { state: captured, logStartOffset } = fixture.capture();
  for (const forgetsProducers of [false, true]) {
    const restored = new PartitionFixture();
    await restored.start();
    const logs = {
      timeMs: 5_000,
      forgetsProducers,
      storesEnd: true,
      committed: new Map([
        [1, 4],
        [3, 7],
      ]),
      endOf: () => undefined,
    };
    const pieces = restoredPieces({ state: captured, logStartOffset }, undefined, logs);
    const stream = {
      index: fixture.stateMachine.appliedIndex,
      term: 1 as never,
      async *pieces() {
        yield* pieces;
      },
    };
    await restored.time.settle(restored.stateMachine.installCatchUp(stream as never));
    fixture = restored;
    expect(state()).toEqual({ stable: 4, end: 4 });
    expect(decodePartitionState(fixture.capture().state).restoredEnd).toEqual({ offset: 4, abortedFrom: 0 });
    expect(aborted()).toEqual([
      [2, 1, 2],
      [1, 0, 3],
    ]);
    expect(write({ sequence: 1, number: 5 })).toBe(forgetsProducers ? 45 : TRANSACTION_ABORTABLE);
  }
  expect(decodePartitionState(captured).transactions.length).toBeGreaterThan(0);
});

/** Sums its commands, immediately or when their transaction commits. */
class Counter implements PartitionExtension {
  count = 0;
  pending = new Map<number, number>();

  apply(command: Uint8Array, { transaction }: ExtensionContext): ExtensionEffects {
    const [value = 0] = command;
    if (value === 0) return { result: 'refused', isRefused: true };
    if (transaction === undefined) this.count += value;
    else this.pending.set(transaction.producerId, (this.pending.get(transaction.producerId) ?? 0) + value);
    return { result: value };
  }

  endTransaction(producerId: number, isCommitted: boolean): ExtensionEffects {
    if (isCommitted) this.count += this.pending.get(producerId) ?? 0;
    this.pending.delete(producerId);
    return { result: undefined };
  }

  encodeState(): Uint8Array {
    return Buffer.from([this.count]);
  }

  restoreState(bytes: Uint8Array): void {
    this.count = bytes[0] ?? 0;
  }

  restoredState(captured: Uint8Array): Uint8Array {
    return captured;
  }
}

describe('an extension', () => {
  it("is told the outcome of its commands' transaction", async () => {
    const counter = new Counter();
    fixture = new PartitionFixture({ extension: () => counter });
    await fixture.start();
    const extend = (value: number, number: number, producerEpoch = 0): unknown => {
      const header = encodeTransactionalExtensionHeader(1_000, { producerId: 1, producerEpoch, number });
      return fixture.apply(Buffer.concat([header, Buffer.from([value])]));
    };
    expect(extend(0, 5)).toEqual({ errorCode: NONE, result: 'refused' });
    expect(extend(3, 6)).toEqual({ errorCode: NONE, result: 3 });
    expect(extend(3, 7)).toEqual({ errorCode: TRANSACTION_ABORTABLE, result: undefined });
    expect(state()).toEqual({ stable: 0, end: 0 });
    expect(counter.count).toBe(0);
    end(6, true, { epoch: 1 });
    end(6, true, { epoch: 1 });
    expect(counter.count).toBe(3);
    expect(extend(3, 7)).toEqual({ errorCode: INVALID_PRODUCER_EPOCH, result: undefined });
    extend(4, 7, 1);
    end(7, false, { epoch: 1 });
    expect(counter.count).toBe(3);
    expect(state()).toEqual({ stable: 0, end: 0 });
  });
});

describe("the coordinator's term", () => {
  const decided = { producerId: 1, producerEpoch: 0, isCommitted: true, coordinatorTerm: 9 };
  const reopened = () => {
    const producers = decodeProducers(encodeProducers(fixture.stateMachine.producers));
    return {
      producers,
      transactions: PartitionTransactions.decode(fixture.stateMachine.transactions.encode(), producers),
    };
  };

  it('is stored only by the command of level 13, and a restore forgets it', () => {
    fixture.apply(encodeEndsBy(1_000, 1_000, [{ ...decided, number: 5 }]));
    const { length } = fixture.stateMachine.transactions.encode();
    expect(reopened().producers.transactionsOf(1).coordinatorTerm).toBe(-1);
    fixture.apply(encodeEndsBy(1_000, 1_000, [{ ...decided, number: 6 }], { keepsTerms: true }));
    const { producers, transactions } = reopened();
    expect(producers.transactionsOf(1).coordinatorTerm).toBe(9);
    transactions.endOpen(0, new Map());
    expect(transactions.encode()).toHaveLength(length);
  });
});
