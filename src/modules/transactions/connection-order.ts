/**
 * Recognizes requests that arrive over a connection which their client has given up. Clients before Kafka 4.0 use one
 * identity for many transactions, so a delayed EndTxn looks like the end of the next one, and a delayed commit of
 * offsets like a newer one. But the client has been heard over a younger connection by then.
 *
 * Memory of this broker, which outlasts its leaderships.
 */
import type { ProducerIdentity } from './transaction-command.ts';
import { isSameIdentity } from './transactional-id.ts';

const REMEMBERED_MAX = 100_000;
const DOUBTED_MAX = 16;

export interface OrderedConnection {
  /** Larger for younger ones. */
  readonly connectionId: number;
  closeConnection(reason: string): void;
}

interface Accepted {
  readonly identity: ProducerIdentity;
  readonly connectionId: number;
  /** Older connections whose clients were told to ask again. */
  readonly doubted: number[];
}

export class ConnectionOrder {
  readonly #isEnabled: boolean;
  /** By transactional id, the longest unused first. */
  readonly #accepted = new Map<string, Accepted>();

  constructor(isEnabled: boolean) {
    this.#isEnabled = isEnabled;
  }

  /** A request succeeded. Refused ones do not count, or a zombie could make its successor's connection an old one. */
  accept(transactionalId: string, identity: ProducerIdentity, connection: OrderedConnection): void {
    if (!this.#isEnabled || this.#isOlder(transactionalId, identity, connection)) return;
    const doubted = this.#accepted.get(transactionalId)?.doubted ?? [];
    this.#accepted.delete(transactionalId);
    this.#accepted.set(transactionalId, { identity, connectionId: connection.connectionId, doubted });
    if (this.#accepted.size > REMEMBERED_MAX) this.#accepted.delete(this.#accepted.keys().next().value!);
  }

  /** True if the request must not be executed; its connection is closed then. */
  closeIfLate(transactionalId: string, identity: ProducerIdentity, connection: OrderedConnection): boolean {
    if (!this.#isOlder(transactionalId, identity, connection)) return false;
    connection.closeConnection(
      'A transactional producer has gone on over a younger connection. If a proxy spreads clients over connections, set transaction.connection.order.enable=false',
    );
    return true;
  }

  /**
   * True if a producer without an identity has to ask again. Its request may be a leftover, which would fence the one
   * that repeated it, or that of a successor which connected early: only that one hears the answer.
   */
  doubtNewcomer(transactionalId: string, { connectionId }: OrderedConnection): boolean {
    const accepted = this.#accepted.get(transactionalId);
    if (accepted === undefined || connectionId >= accepted.connectionId) return false;
    if (accepted.doubted.includes(connectionId)) return false;
    if (accepted.doubted.push(connectionId) > DOUBTED_MAX) accepted.doubted.shift();
    return true;
  }

  #isOlder(transactionalId: string, identity: ProducerIdentity, { connectionId }: OrderedConnection): boolean {
    const accepted = this.#accepted.get(transactionalId);
    return (
      accepted !== undefined && connectionId < accepted.connectionId && isSameIdentity(identity, accepted.identity)
    );
  }
}
