/**
 * The applied state of one `__transaction_state` partition. `apply` is deterministic: times and new producer ids come
 * with the command.
 *
 * A producer's identity is its id and epoch, and only the newest one of a transactional id may act. Recent older ones
 * are remembered to serve retries of EndTxn and InitProducerId whose responses were lost.
 */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { ProducerIdentity, TransactionCommand, TransactionPartition } from './transaction-command.ts';
import { isCommit, isEnding, isSameIdentity, isUnfinished, type TransactionalId } from './transactional-id.ts';

/** One epoch is reserved for the marker that fences this one. */
export const LAST_EPOCH = 32_766;
export const TRANSACTION_PARTITIONS_MAX = 10_000;

export type TransactionOutcome =
  /** With the client's identity from now on, and the number of the transaction. */
  | { readonly kind: 'done'; readonly identity: ProducerIdentity; readonly number: number }
  /** The previous transaction is still ending. Retry when it has settled. */
  | { readonly kind: 'unsettled' }
  /** Retry with a new producer id. */
  | { readonly kind: 'needsFreshId' }
  | { readonly kind: 'refused'; readonly errorCode: ErrorCode };

type Command<Kind extends TransactionCommand['kind']> = Extract<TransactionCommand, { kind: Kind }>;

const UNSETTLED: TransactionOutcome = { kind: 'unsettled' };
const NEEDS_FRESH_ID: TransactionOutcome = { kind: 'needsFreshId' };
const DONE_FOR_NOBODY: TransactionOutcome = {
  kind: 'done',
  identity: { producerId: -1, producerEpoch: -1 },
  number: 0,
};
const refused = (errorCode: ErrorCode): TransactionOutcome => ({ kind: 'refused', errorCode });
const done = ({ current, number }: TransactionalId): TransactionOutcome => ({
  kind: 'done',
  identity: current,
  number,
});

export class TransactionState {
  readonly #ids = new Map<string, TransactionalId>();

  get size(): number {
    return this.#ids.size;
  }

  get(transactionalId: string): TransactionalId | undefined {
    return this.#ids.get(transactionalId);
  }

  all(): IterableIterator<TransactionalId> {
    return this.#ids.values();
  }

  /** Sorted, so that replicas with equal state write identical checkpoints. */
  snapshot(): TransactionalId[] {
    return [...this.#ids.values()].sort((a, b) => (a.transactionalId < b.transactionalId ? -1 : 1));
  }

  restore(transactionalIds: readonly TransactionalId[]): void {
    this.#ids.clear();
    for (const each of transactionalIds) this.#ids.set(each.transactionalId, each);
  }

  /** `index` is the command's log index. */
  apply(command: TransactionCommand, index: number): TransactionOutcome {
    if (command.kind === 'forget') return this.#forget(command);
    if (command.kind === 'fenceAll') return this.#fenceAll();
    const known = this.#ids.get(command.transactionalId);
    if (command.kind === 'init') return this.#init(known, command);
    if (known === undefined) return refused(ErrorCode.INVALID_PRODUCER_ID_MAPPING);
    switch (command.kind) {
      case 'join':
        return this.#join(known, command, index);
      case 'end':
        return this.#end(known, command);
      case 'timeOut':
        return this.#timeOut(known, command);
      case 'veto':
        return this.#veto(known, command);
      case 'settled':
        return this.#settled(known, command);
    }
  }

  #init(known: TransactionalId | undefined, command: Command<'init'>): TransactionOutcome {
    const { transactionalId, identity, timeoutMs, freshId, timeMs } = command;
    if (known === undefined) {
      if (freshId === undefined) return NEEDS_FRESH_ID;
      return this.#set({
        transactionalId,
        current: { producerId: freshId, producerEpoch: 0 },
        status: 'empty',
        number: 0,
        partitions: [],
        startedMs: -1,
        timeoutMs,
        marker: undefined,
        ended: undefined,
        before: undefined,
        touchedMs: timeMs,
      });
    }
    const { current, status, before, ended } = known;
    const isOwner = identity !== undefined && isSameIdentity(identity, current);
    if (identity !== undefined && !isOwner) {
      const isFormer = isSameIdentity(identity, before) || isSameIdentity(identity, ended?.identity);
      if (!isFormer || status === 'ongoing') return refused(ErrorCode.PRODUCER_FENCED);
      return isEnding(known) ? UNSETTLED : this.#set({ ...known, timeoutMs, touchedMs: timeMs });
    }
    if (isEnding(known)) return UNSETTLED;
    const next = successor(current, freshId);
    if (next === undefined) return NEEDS_FRESH_ID;
    if (status === 'ongoing') {
      const ownEnd = { identity: current, isCommitted: false, isTimedOut: false };
      this.#abort(
        { ...known, ended: isOwner ? ownEnd : undefined, before: isOwner ? before : undefined },
        next,
        timeMs,
      );
      return UNSETTLED;
    }
    return this.#set({
      ...known,
      current: next,
      status: 'empty',
      timeoutMs,
      before: isOwner ? current : undefined,
      ended: isOwner ? ended : undefined,
      touchedMs: timeMs,
    });
  }

  #join(known: TransactionalId, command: Command<'join'>, index: number): TransactionOutcome {
    const refusal = identityRefusal(known, command.identity);
    if (refusal !== ErrorCode.NONE) return refused(refusal);
    if (isEnding(known)) return UNSETTLED;
    const isOpen = known.status === 'ongoing';
    const partitions = [...known.partitions, ...missingOf(command.partitions, known.partitions)];
    if (partitions.length > TRANSACTION_PARTITIONS_MAX) return refused(ErrorCode.POLICY_VIOLATION);
    const { timeMs } = command;
    if (isOpen) return this.#set({ ...known, partitions, touchedMs: timeMs });
    return this.#set({ ...known, status: 'ongoing', number: index, partitions, startedMs: timeMs, touchedMs: timeMs });
  }

  #end(known: TransactionalId, command: Command<'end'>): TransactionOutcome {
    const { identity, isCommitted, isRenewing, freshId, timeMs } = command;
    const { current, status, ended } = known;
    const isDecided = status !== 'empty' && status !== 'ongoing';
    const isSameDecision = isDecided && isCommitted === isCommit(known);
    if (!isSameIdentity(identity, current)) {
      if (ended === undefined || !isSameIdentity(identity, ended.identity)) {
        return refused(identityRefusal(known, identity));
      }
      if (!isDecided) return refused(ErrorCode.PRODUCER_FENCED);
      if (isSameDecision) return done(known);
      if (!ended.isTimedOut) return refused(ErrorCode.INVALID_TXN_STATE);
      return refused(isRenewing ? ErrorCode.TRANSACTION_ABORTABLE : ErrorCode.PRODUCER_FENCED);
    }
    if (!isRenewing && status !== 'ongoing') {
      return isSameDecision ? done(known) : refused(ErrorCode.INVALID_TXN_STATE);
    }
    if (isEnding(known)) return UNSETTLED;
    // There is nothing to commit. An abort still succeeds, because clients send one as a precaution.
    if (status !== 'ongoing' && isCommitted) return refused(ErrorCode.INVALID_TXN_STATE);
    if (isCommitted && known.isVetoed) return this.#failCommit(known, command);
    const next = isRenewing ? successor(current, freshId) : current;
    if (next === undefined) return NEEDS_FRESH_ID;
    const decided = {
      ...known,
      current: next,
      ended: { identity, isCommitted, isTimedOut: false },
      touchedMs: timeMs,
    };
    if (status !== 'ongoing') return this.#set({ ...decided, status: 'aborted' });
    const marker = isRenewing ? following(identity) : identity;
    return this.#set({ ...decided, status: isCommitted ? 'committing' : 'aborting', marker });
  }

  #veto(known: TransactionalId, { number }: Command<'veto'>): TransactionOutcome {
    const isOpen = known.status === 'ongoing' && known.number === number;
    return isOpen ? this.#set({ ...known, isVetoed: true }) : done(known);
  }

  /** Ends like a timeout, because kafkajs cannot abort after a failed commit, and consumers would have to wait. */
  #failCommit(known: TransactionalId, command: Command<'end'>): TransactionOutcome {
    const outcome = this.#timeOut(known, { ...command, kind: 'timeOut', number: known.number });
    return outcome.kind === 'done' ? refused(ErrorCode.INVALID_TXN_STATE) : outcome;
  }

  #timeOut(known: TransactionalId, { number, freshId, timeMs }: Command<'timeOut'>): TransactionOutcome {
    if (known.status !== 'ongoing' || known.number !== number) return done(known);
    const next = successor(known.current, freshId);
    if (next === undefined) return NEEDS_FRESH_ID;
    const ended = { identity: known.current, isCommitted: false, isTimedOut: true };
    return this.#abort({ ...known, ended }, next, timeMs);
  }

  #settled(known: TransactionalId, { number, timeMs }: Command<'settled'>): TransactionOutcome {
    if (!isEnding(known) || known.number !== number) return done(known);
    const status = isCommit(known) ? 'committed' : 'aborted';
    return this.#set({ ...known, status, partitions: [], marker: undefined, touchedMs: timeMs });
  }

  #forget({ unused, touchedMaxMs }: Command<'forget'>): TransactionOutcome {
    for (const { transactionalId, number } of unused) {
      const known = this.#ids.get(transactionalId);
      const isIdle = known !== undefined && !isUnfinished(known);
      if (isIdle && known.number === number && known.touchedMs <= touchedMaxMs) this.#ids.delete(transactionalId);
    }
    return DONE_FOR_NOBODY;
  }

  /** Aborts open transactions and exhausts all epochs, so that every producer must get a new id. */
  #fenceAll(): TransactionOutcome {
    for (const known of this.#ids.values()) {
      const current = { producerId: known.current.producerId, producerEpoch: LAST_EPOCH + 1 };
      const fenced = { ...known, ended: undefined, before: undefined };
      if (known.status === 'ongoing') this.#abort(fenced, current, known.touchedMs);
      else this.#set({ ...fenced, current });
    }
    return DONE_FOR_NOBODY;
  }

  /** An abort that the producer did not request. The marker's higher epoch also fences it in every partition. */
  #abort(known: TransactionalId, next: ProducerIdentity, timeMs: number): TransactionOutcome {
    const marker = following(known.current);
    return this.#set({ ...known, status: 'aborting', marker, current: next, touchedMs: timeMs });
  }

  #set(changed: TransactionalId): TransactionOutcome {
    const isVetoOver = changed.isVetoed && changed.status !== 'ongoing';
    this.#ids.set(changed.transactionalId, isVetoOver ? { ...changed, isVetoed: undefined } : changed);
    return done(changed);
  }
}

/** NONE for the identity that may act now. */
export function identityRefusal({ current }: TransactionalId, identity: ProducerIdentity): ErrorCode {
  if (identity.producerId !== current.producerId) return ErrorCode.INVALID_PRODUCER_ID_MAPPING;
  const mayAct = identity.producerEpoch === current.producerEpoch && current.producerEpoch <= LAST_EPOCH;
  return mayAct ? ErrorCode.NONE : ErrorCode.PRODUCER_FENCED;
}

/** Whether the producer has a transaction open, with all of these partitions. */
export function isIn(
  known: TransactionalId,
  identity: ProducerIdentity,
  wanted: readonly TransactionPartition[],
): boolean {
  const isOpen = known.status === 'ongoing' && isSameIdentity(identity, known.current);
  return isOpen && missingOf(wanted, known.partitions).length === 0;
}

/** The distinct partitions of `wanted` that are not in `joined`. */
function missingOf(
  wanted: readonly TransactionPartition[],
  joined: readonly TransactionPartition[],
): TransactionPartition[] {
  const missing = new Map(wanted.map((each) => [nameOf(each), each]));
  // Thousands of partitions may join one by one, so avoid building keys for those that cannot match.
  const numbers = new Set(wanted.map(({ partition }) => partition));
  for (const each of joined) if (numbers.has(each.partition)) missing.delete(nameOf(each));
  return [...missing.values()];
}

function nameOf({ topicId, partition }: TransactionPartition): string {
  return `${topicId}/${partition}`;
}

function successor(current: ProducerIdentity, freshId: number | undefined): ProducerIdentity | undefined {
  if (current.producerEpoch < LAST_EPOCH) return following(current);
  return freshId === undefined ? undefined : { producerId: freshId, producerEpoch: 0 };
}

function following({ producerId, producerEpoch }: ProducerIdentity): ProducerIdentity {
  return { producerId, producerEpoch: producerEpoch + 1 };
}
