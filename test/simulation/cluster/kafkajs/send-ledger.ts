/** Checks the results of kafkajs sends against the stored records. */
import { Violation } from '../../raft-oracle.ts';
import type { Batch, Message, SendWatch } from './model-producer.ts';
import { nameOf } from './producer-session.ts';
import { StoredLog, type StoredRecord } from './stored-log.ts';

/** The guarantees for an application, in addition to durability. */
export interface Promises {
  readonly name: string;
  readonly isIdempotent: boolean;
  /** No record of a send is stored after one of a later send. */
  readonly keepsOrder: boolean;
  readonly storesOnce: boolean;
}

export interface Transaction {
  /** `aborted`: the application never asked for a commit. */
  outcome: 'aborted' | 'unknown' | 'committed';
  /** The application has seen its end, and may have begun the next. */
  hasEnded?: boolean;
}

export interface Send {
  readonly number: number;
  readonly promises: Promises;
  readonly messages: readonly Message[];
  readonly transaction: Transaction | undefined;
  isPromised: boolean;
  isResolved: boolean;
  /** Without a gateway, the client itself has sent a part of it after its transaction. No broker can tell. */
  isInLaterTransaction?: boolean;
  attempts: number;
}

export class SendLedger {
  readonly sends: Send[] = [];
  readonly #logs = new Map<string, StoredLog>();
  /** By the id of a message. */
  readonly #copies = new Map<number, StoredRecord[]>();
  readonly #sendOf = new Map<number, Send>();
  /** By the id of a message: how many of its attempts timed out after a change of connection. */
  readonly #ambiguous = new Map<number, number>();
  /** By connection and partition: the last offset that was acknowledged. */
  readonly #acknowledged = new WeakMap<object, Map<string, number>>();

  /** `name`: topic and partition. */
  logOf(name: string): StoredLog {
    const log = this.#logs.get(name) ?? new StoredLog(name);
    this.#logs.set(name, log);
    return log;
  }

  appended(name: string, bytes: Uint8Array): void {
    for (const record of this.logOf(name).append(bytes)) {
      this.#copies.set(record.id, [...this.copiesOf(record), record]);
    }
  }

  copiesOf({ id }: { readonly id: number }): readonly StoredRecord[] {
    return this.#copies.get(id) ?? [];
  }

  begin(promises: Promises, drafts: readonly Omit<Message, 'id'>[], transaction?: Transaction): Send {
    const messages = drafts.map((draft, at) => ({ ...draft, id: this.#sendOf.size + at }));
    const number = this.sends.length;
    const send = { number, promises, messages, transaction, isPromised: true, isResolved: false, attempts: 0 };
    this.sends.push(send);
    for (const { id } of messages) this.#sendOf.set(id, send);
    return send;
  }

  watch(send: Send): SendWatch {
    return {
      attempted: (isPromised) => {
        send.attempts++;
        send.isPromised &&= isPromised;
      },
      requested: () => {
        send.isInLaterTransaction ||= !send.isPromised && send.transaction?.hasEnded === true;
      },
      ambiguous: ({ messages }) => {
        for (const { id } of messages) this.#ambiguous.set(id, (this.#ambiguous.get(id) ?? 0) + 1);
      },
      acknowledged: (batch, baseOffset, connection) => {
        if (send.isPromised) this.#checkAcknowledgement(send, batch, baseOffset, connection);
      },
    };
  }

  /** Records are applied before they are acknowledged, so a loss shows at once. */
  resolved(send: Send): void {
    send.isResolved = true;
    const lost = send.messages.filter((message) => this.copiesOf(message).length === 0).length;
    if (!send.isPromised || lost === 0) return;
    throw new Violation(`${describe(send)} resolved, and ${lost} of its ${send.messages.length} records are lost`);
  }

  /** Call after all transactions have ended. */
  judge(): void {
    for (const send of this.sends) this.#judgeCopies(send);
    this.#judgeUnknownTransactions();
    for (const log of this.#logs.values()) this.#judgeOrder(log);
  }

  #checkAcknowledgement(send: Send, batch: Batch, baseOffset: number, connection: object): void {
    const log = this.logOf(nameOf(batch));
    if (batch.messages.some(({ id }, at) => log.records[baseOffset + at]?.id !== id)) {
      throw new Violation(`${describe(send)} is acknowledged at ${baseOffset} of ${log.name}, where it is not stored`);
    }
    // An idempotent producer has one request in flight, and a retry gets the offset of the original.
    if (send.promises.isIdempotent) return;
    const offsets = this.#acknowledged.get(connection) ?? new Map<string, number>();
    this.#acknowledged.set(connection, offsets);
    if (baseOffset < (offsets.get(log.name) ?? 0)) {
      throw new Violation(`${describe(send)} overtook an earlier request of its connection in ${log.name}`);
    }
    offsets.set(log.name, baseOffset);
  }

  #committedCopies(message: Message): StoredRecord[] {
    return this.copiesOf(message).filter(({ state }) => state === 'committed');
  }

  #judgeCopies(send: Send): void {
    const { transaction, promises, isPromised, isResolved } = send;
    for (const message of send.messages) {
      const offsets = this.#committedCopies(message).map(({ offset }) => offset);
      if (transaction?.outcome === 'aborted' && offsets.length > 0 && !send.isInLaterTransaction) {
        throw new Violation(`${describe(send)} was aborted, and a record of it is committed at ${offsets}`);
      }
      if (!isPromised || !isResolved) continue;
      if (transaction?.outcome === 'committed' && offsets.length === 0) {
        throw new Violation(`${describe(send)} was committed, and a record of it is lost`);
      }
      if (promises.storesOnce && offsets.length > 1 + (this.#ambiguous.get(message.id) ?? 0)) {
        throw new Violation(`${describe(send)} has a record that is stored more than once, at ${offsets}`);
      }
    }
  }

  #judgeUnknownTransactions(): void {
    const found = new Map<Transaction, boolean>();
    for (const send of this.sends) {
      const { transaction } = send;
      if (transaction?.outcome !== 'unknown' || !send.isPromised) continue;
      for (const message of send.messages) {
        const isCommitted = this.#committedCopies(message).length > 0;
        if (found.get(transaction) === !isCommitted) {
          throw new Violation(`${describe(send)} belongs to a transaction that is committed in part`);
        }
        found.set(transaction, isCommitted);
      }
    }
  }

  #judgeOrder({ name, records }: StoredLog): void {
    const latest = new Map<Promises, Send>();
    for (const record of records) {
      if (record?.state !== 'committed') continue;
      const send = this.#sendOf.get(record.id);
      if (send === undefined) throw new Violation(`Nobody sent the record at ${record.offset} of ${name}`);
      if (!send.promises.keepsOrder || !send.isPromised || !send.isResolved) continue;
      const later = latest.get(send.promises) ?? send;
      if (later.number > send.number) {
        throw new Violation(`${describe(send)} is stored at ${record.offset} of ${name}, after send ${later.number}`);
      }
      latest.set(send.promises, send);
    }
  }
}

function describe({ number, promises }: Send): string {
  return `Send ${number} of ${promises.name}`;
}
