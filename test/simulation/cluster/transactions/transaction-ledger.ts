/**
 * Checks what read_committed consumers got against the producers' results. Each transaction must be complete or absent,
 * in agreement with its acknowledged outcome.
 */

import type { RecordBatch } from '../../../../src/kafka-protocol/record-batch.ts';
import { readRecords } from '../../../../src/kafka-protocol/records.ts';
import { Violation } from '../../raft-oracle.ts';
import type { TextRecord } from './transactional-producer.ts';

/** `unknown`: the commit got no definite response. */
export type TransactionOutcome = 'open' | 'committed' | 'aborted' | 'unknown';

export interface LedgerTransaction {
  readonly id: number;
  readonly producer: string;
  outcome: TransactionOutcome;
  /** Acknowledged, in the order of sending. */
  readonly writes: { readonly partition: number; readonly value: number; readonly offset: number }[];
  /** The inputs that it transforms, if any. */
  readonly inputs: { readonly group: string; next: number } | undefined;
}

export interface ReadValue {
  readonly offset: number;
  readonly value: number;
}

export function ledgerRecord(value: number, key = value, paddingBytes = 0): TextRecord {
  return { key: `${key}`, value: JSON.stringify({ entry: value, remark: 'x'.repeat(paddingBytes) }) };
}

export function ledgerValues(batch: RecordBatch): ReadValue[] {
  return Array.from(readRecords(batch), ({ offset, value }) => ({
    offset,
    value: JSON.parse(Buffer.from(value!).toString()).entry,
  }));
}

export class TransactionLedger {
  readonly #transactions: LedgerTransaction[] = [];
  readonly #byValue = new Map<number, LedgerTransaction>();
  /** By value. */
  readonly #madeFrom = new Map<number, number>();

  begin(producer: string, inputs?: LedgerTransaction['inputs']): LedgerTransaction {
    const transaction: LedgerTransaction = {
      id: this.#transactions.length,
      producer,
      outcome: 'open',
      writes: [],
      inputs,
    };
    this.#transactions.push(transaction);
    return transaction;
  }

  newValue(transaction: LedgerTransaction): number {
    const value = this.#byValue.size;
    this.#byValue.set(value, transaction);
    if (transaction.inputs !== undefined) this.#madeFrom.set(value, transaction.inputs.next++);
    return value;
  }

  count(outcome: TransactionOutcome): number {
    return this.#transactions.filter((transaction) => transaction.outcome === outcome).length;
  }

  /** Checks a record at the time it is consumed. */
  check(partition: number, { offset, value }: ReadValue): void {
    const transaction = this.#byValue.get(value);
    if (transaction === undefined) throw new Violation(`Partition ${partition} has value ${value}, which nobody wrote`);
    if (transaction.outcome !== 'aborted' && transaction.outcome !== 'open') return;
    throw new Violation(
      `A reader of committed records got value ${value} at ${partition}/${offset}, whose transaction is ${describe(transaction)}`,
    );
  }

  /** `read`: the final contents by partition. `next`: the group's committed input position. */
  judgeInputs(read: ReadonlyMap<number, readonly ReadValue[]>, group: string, next: number): void {
    const made = [...read.values()]
      .flat()
      .filter(({ value }) => this.#byValue.get(value)?.inputs?.group === group)
      .map(({ value }) => this.#madeFrom.get(value)!)
      .sort((a, b) => a - b);
    const wrong = made.findIndex((input, at) => input !== at);
    if (wrong === -1 && made.length === next) return;
    throw new Violation(
      `${group} is at input ${next}, and ${made.length} records were made of inputs${wrong === -1 ? '' : `, ${made[wrong]} instead of ${wrong} among them`}`,
    );
  }

  /** `read`: the final contents by partition. `isEarlier`: they come from an earlier moment, as in a backup. */
  judge(read: ReadonlyMap<number, readonly ReadValue[]>, isEarlier = false): void {
    const found = new Map<number, string>();
    for (const [partition, values] of read) {
      for (const { offset, value } of values) {
        const place = `${partition}/${offset}`;
        if (found.has(value)) throw new Violation(`Value ${value} is at ${found.get(value)} and at ${place}`);
        found.set(value, place);
      }
    }
    for (const transaction of this.#transactions) {
      const { outcome, writes } = transaction;
      const there = writes.filter(({ value, partition, offset }) => found.get(value) === `${partition}/${offset}`);
      const isRight =
        there.length === writes.length
          ? outcome !== 'aborted' || writes.length === 0
          : there.length === 0 && (isEarlier || outcome !== 'committed');
      if (!isRight)
        throw new Violation(`${there.length} of ${writes.length} records are there of ${describe(transaction)}`);
    }
    // Also those that were never acknowledged.
    for (const [partition, values] of read) for (const value of values) this.check(partition, value);
  }
}

function describe(transaction: LedgerTransaction): string {
  return JSON.stringify(transaction);
}
