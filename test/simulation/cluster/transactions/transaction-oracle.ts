/**
 * Independently tracks every transaction through the logs of its coordinator and partitions. It checks for a single
 * decision, no marker before the decision, no record after the marker, nothing open once settled, no success for a
 * fenced producer, and the right last stable offset on every replica.
 */
import { storedProducerId, storedSizeBytes } from '../../../../src/broker/partition/log/stored-batch.ts';
import type { PartitionCommand } from '../../../../src/broker/partition/partition-command.ts';
import type {
  BatchResult,
  PartitionStateMachine,
  TransactionalResult,
} from '../../../../src/broker/partition/partition-state-machine.ts';
import type { TransactionEnd } from '../../../../src/broker/partition/transaction.ts';
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import {
  decodeTransactionCommand,
  type ProducerIdentity,
  type TransactionCommand,
} from '../../../../src/modules/transactions/transaction-command.ts';
import { TransactionExtension } from '../../../../src/modules/transactions/transaction-extension.ts';
import type { TransactionOutcome } from '../../../../src/modules/transactions/transaction-state.ts';

/** The entries that a transaction consists of. */
export const STEPS = ['init', 'join', 'batch', 'offsets', 'end', 'marker', 'settled'] as const;
export type Step = (typeof STEPS)[number];

const EPOCH_MAX = 32_766;
/** Well below transaction.settle.wait.ms, by any broker's clock. */
const PROMPT_MS = 500;

interface Transaction {
  isVetoed?: boolean;
  readonly identity: ProducerIdentity;
  readonly number: number;
  decision: 'commit' | 'abort' | undefined;
  /** Raft groups. */
  readonly openIn: Set<number>;
  readonly endedIn: Set<number>;
}

interface PartitionFacts {
  readonly firstOffsets: Map<Transaction, number>;
  /** By index. */
  readonly stable: number[];
}

export interface FirstApplied {
  readonly brokerId: number;
  readonly groupId: number;
  readonly machine: PartitionStateMachine;
  readonly command: PartitionCommand;
  readonly result: unknown;
  /** The number of offsets that the entry used. */
  readonly grownBy: number;
}

export class TransactionOracle {
  /** Called when a broker is the first to apply a step. Others may not know of it yet. */
  onStep: (step: Step, brokerId: number, groupId: number) => void = () => undefined;
  readonly #fail: (what: string) => void;
  readonly #nowMs: () => number;
  /** By producer id and number. */
  readonly #transactions = new Map<string, Transaction>();
  /** By transactional id. */
  readonly #unsettled = new Map<string, Transaction>();
  /** By transactional id: the identities issued since the latest producer instance started. */
  readonly #entitled = new Map<string, Set<string>>();
  readonly #partitions = new Map<number, PartitionFacts>();
  readonly #unfollowed = new Set<number>();
  #coordinatorChanges = 0;

  constructor(fail: (what: string) => void, nowMs: () => number) {
    this.#fail = fail;
    this.#nowMs = nowMs;
  }

  get unsettled(): number {
    return this.#unsettled.size;
  }

  leadershipChanged({ extension }: PartitionStateMachine): void {
    if (extension instanceof TransactionExtension) this.#coordinatorChanges++;
  }

  /** Forgets the open transactions of a deleted partition. */
  deleted(groupId: number): void {
    for (const { openIn } of this.#unsettled.values()) openIn.delete(groupId);
  }

  /** Stops tracking a partition whose markers a recovery is about to lose. */
  losesMarkers(groupId: number): void {
    this.deleted(groupId);
    this.#unfollowed.add(groupId);
  }

  /** Returns a check to call when the commit is acknowledged. */
  commitBegins(identity: ProducerIdentity): () => void {
    const transaction = [...this.#unsettled.values()].find((each) => nameOf(each.identity) === nameOf(identity));
    const [sinceMs, changes] = [this.#nowMs(), this.#coordinatorChanges];
    return () => {
      if (transaction === undefined) return;
      if (transaction.decision !== 'commit') this.#broken(transaction, 'is acknowledged, and not committed');
      const isUndisturbed = this.#nowMs() - sinceMs < PROMPT_MS && changes === this.#coordinatorChanges;
      if (isUndisturbed && transaction.openIn.size > 0)
        this.#broken(transaction, 'is acknowledged before it is visible');
    };
  }

  firstApplied(applied: FirstApplied): void {
    const { brokerId, groupId, machine } = applied;
    if (this.#unfollowed.has(groupId)) return;
    const step = this.#follow(applied);
    const { firstOffsets, stable } = this.#factsOf(groupId);
    const { startOffset, endOffset } = machine.log;
    stable[machine.appliedIndex] = Math.max(startOffset, Math.min(endOffset, ...firstOffsets.values()));
    if (step !== undefined) this.onStep(step, brokerId, groupId);
  }

  /** After each entry, on every replica. */
  applied(groupId: number, { appliedIndex, lastStableOffset }: PartitionStateMachine): void {
    const expected = this.#factsOf(groupId).stable[appliedIndex];
    if (lastStableOffset === expected || this.#unfollowed.has(groupId)) return;
    this.#fail(`The last stable offset of group ${groupId} is ${lastStableOffset} instead of ${expected}`);
  }

  #follow({ groupId, machine, command, result, grownBy }: FirstApplied): Step | undefined {
    switch (command.kind) {
      case 'batches':
        if (command.numbers === undefined) return undefined;
        this.#appended(groupId, command.batches, command.numbers, result as BatchResult[]);
        return 'batch';
      case 'transactionalExtension':
        if ((result as TransactionalResult).result !== ErrorCode.NONE) return undefined;
        this.#written(groupId, command.transaction.producerId, command.transaction.number);
        return 'offsets';
      case 'endTransactions': {
        const marked = command.ends.filter((end) => this.#ended(groupId, end)).length;
        if (machine.extension === undefined && grownBy !== marked) {
          this.#fail(`Group ${groupId} writes ${grownBy} control batches for ${marked} transactions that end`);
        }
        return 'marker';
      }
      case 'extension':
        if (!(machine.extension instanceof TransactionExtension)) return undefined;
        return this.#coordinated(decodeTransactionCommand(command.body), result as TransactionOutcome);
      default:
        return undefined;
    }
  }

  #coordinated(command: TransactionCommand, outcome: TransactionOutcome): Step | undefined {
    if (command.kind === 'fenceAll') return undefined;
    if (command.kind === 'forget') {
      for (const { transactionalId } of command.unused) this.#entitled.delete(transactionalId);
      return undefined;
    }
    const { transactionalId, kind } = command;
    const last = this.#unsettled.get(transactionalId);
    if (kind === 'init' && outcome.kind === 'unsettled' && last !== undefined) last.decision ??= 'abort';
    const isFailedCommit =
      kind === 'end' && outcome.kind === 'refused' && outcome.errorCode === ErrorCode.INVALID_TXN_STATE;
    if (isFailedCommit && last?.isVetoed) last.decision ??= 'abort';
    if (outcome.kind !== 'done') return undefined;
    if ('identity' in command) this.#succeeded(transactionalId, command.identity, outcome.identity);
    else if (command.number !== last?.number) return undefined;
    if (kind === 'join' && last?.number !== outcome.number)
      this.#opened(transactionalId, command.identity, outcome.number);
    if (last !== undefined) this.#moveOn(last, command);
    if (kind === 'veto') return undefined;
    return kind === 'timeOut' ? 'end' : kind;
  }

  #moveOn(transaction: Transaction, command: TransactionCommand): void {
    if (command.kind === 'init') this.#broken(transaction, 'is not settled when its producer gets a new identity');
    else if (command.kind === 'veto') transaction.isVetoed ||= transaction.decision === undefined;
    else if (command.kind === 'timeOut') transaction.decision ??= 'abort';
    else if (command.kind === 'end') {
      const wanted = command.isCommitted ? 'commit' : 'abort';
      if (command.isCommitted && transaction.isVetoed) this.#broken(transaction, 'commits after a veto');
      transaction.decision ??= wanted;
      if (transaction.decision !== wanted) this.#broken(transaction, 'is decided twice');
    } else if (command.kind === 'settled') {
      if (transaction.openIn.size > 0) this.#broken(transaction, 'is settled while a partition has it open');
      this.#unsettled.delete(command.transactionalId);
    }
  }

  #succeeded(transactionalId: string, used: ProducerIdentity | undefined, given: ProducerIdentity): void {
    if (used === undefined) this.#entitled.set(transactionalId, new Set());
    const entitled = this.#entitled.get(transactionalId);
    if (used !== undefined && entitled?.has(nameOf(used)) === false) {
      this.#fail(`Producer ${nameOf(used)} of ${transactionalId} succeeds although it was fenced`);
    }
    if (given.producerEpoch > EPOCH_MAX) this.#fail(`No marker could fence producer ${nameOf(given)}`);
    entitled?.add(nameOf(given));
  }

  #opened(transactionalId: string, identity: ProducerIdentity, number: number): void {
    const transaction: Transaction = { identity, number, decision: undefined, openIn: new Set(), endedIn: new Set() };
    if (this.#unsettled.has(transactionalId)) this.#broken(transaction, 'begins before the last one is settled');
    this.#transactions.set(`${identity.producerId} ${number}`, transaction);
    this.#unsettled.set(transactionalId, transaction);
  }

  #appended(groupId: number, batches: Uint8Array, numbers: readonly number[], results: readonly BatchResult[]): void {
    const { firstOffsets } = this.#factsOf(groupId);
    let at = 0;
    for (const [position, { errorCode, isDuplicate, baseOffset }] of results.entries()) {
      const number = numbers[position]!;
      if (number > 0 && errorCode === ErrorCode.NONE && !isDuplicate) {
        const transaction = this.#written(groupId, storedProducerId(batches, at), number);
        if (transaction !== undefined && !firstOffsets.has(transaction)) firstOffsets.set(transaction, baseOffset);
      }
      at += storedSizeBytes(batches, at);
    }
  }

  #written(groupId: number, producerId: number, number: number): Transaction | undefined {
    const transaction = this.#find(producerId, number);
    if (transaction === undefined) return undefined;
    const isSettled = ![...this.#unsettled.values()].includes(transaction);
    if (isSettled || transaction.endedIn.has(groupId)) this.#broken(transaction, 'is written to after its end');
    transaction.openIn.add(groupId);
    return transaction;
  }

  /** True if it had records there. */
  #ended(groupId: number, { producerId, number, isCommitted }: TransactionEnd): boolean {
    const transaction = this.#find(producerId, number);
    if (transaction === undefined) return false;
    if (transaction.decision !== (isCommitted ? 'commit' : 'abort')) {
      this.#broken(transaction, 'gets a marker that its coordinator has not decided');
    }
    transaction.openIn.delete(groupId);
    transaction.endedIn.add(groupId);
    return this.#factsOf(groupId).firstOffsets.delete(transaction);
  }

  #find(producerId: number, number: number): Transaction | undefined {
    const transaction = this.#transactions.get(`${producerId} ${number}`);
    if (transaction === undefined) this.#fail(`No coordinator opened transaction ${number} of producer ${producerId}`);
    return transaction;
  }

  #factsOf(groupId: number): PartitionFacts {
    const facts = this.#partitions.get(groupId) ?? { firstOffsets: new Map(), stable: [] };
    this.#partitions.set(groupId, facts);
    return facts;
  }

  #broken({ number, identity }: Transaction, what: string): void {
    this.#fail(`Transaction ${number} of producer ${nameOf(identity)} ${what}`);
  }
}

function nameOf({ producerId, producerEpoch }: ProducerIdentity): string {
  return `${producerId}.${producerEpoch}`;
}
