/**
 * Detects requests on a connection that their client has abandoned. Clients before Kafka 4.0 use one producer id and
 * epoch for many transactions, so a delayed EndTxn or offset commit looks like part of the next one. But by then the
 * client has used a newer connection.
 *
 * This state is in the broker's memory, and survives leadership changes. It lacks what other coordinators saw.
 */

import type { RequestContext } from '../../broker/network/dispatch.ts';
import { isKafkajs } from '../../broker/network/known-clients.ts';
import type { Clock } from '../../std/environment.ts';
import type { ProducerIdentity } from './transaction-command.ts';
import { isSameIdentity } from './transactional-id.ts';

const REMEMBERED_MAX = 100_000;
const DOUBTED_MAX = 16;

export interface OrderedConnection {
  /** Higher for newer connections. */
  readonly connectionId: number;
  closeConnection(reason: string): void;
}

interface Accepted {
  readonly identity: ProducerIdentity;
  readonly connectionId: number;
  readonly atMs: number;
  /** Older connections whose clients were told to retry. */
  readonly doubted: number[];
}

export class ConnectionOrder {
  readonly #isEnabled: boolean;
  readonly #clock: Clock;
  /** By transactional id, least recently used first. */
  readonly #accepted = new Map<string, Accepted>();

  constructor(isEnabled: boolean, clock: Clock) {
    this.#clock = clock;
    this.#isEnabled = isEnabled;
  }

  /** Records a successful request. Counting failed ones would let a zombie outdate its successor's connection. */
  accept(transactionalId: string, identity: ProducerIdentity, connection: OrderedConnection): void {
    if (!this.#isEnabled || this.#isOlder(transactionalId, identity, connection)) return;
    const doubted = this.#accepted.get(transactionalId)?.doubted ?? [];
    this.#accepted.delete(transactionalId);
    this.#accepted.set(transactionalId, {
      identity,
      connectionId: connection.connectionId,
      atMs: this.#clock.monotonicMs(),
      doubted,
    });
    if (this.#accepted.size > REMEMBERED_MAX) this.#accepted.delete(this.#accepted.keys().next().value!);
  }

  /** Closes the connection and returns true if the request must not be executed. */
  closeIfLate(transactionalId: string, identity: ProducerIdentity, connection: OrderedConnection): boolean {
    if (!this.#isOlder(transactionalId, identity, connection)) return false;
    connection.closeConnection(
      'The transactional producer has moved to a newer connection. If a proxy spreads a client over several connections, set transaction.connection.order.enable=false',
    );
    return true;
  }

  /**
   * Like {@link closeIfLate}, for a request that may have been sent before this broker took over, and retried at the
   * previous coordinator. kafkajs is exempt, because it would fail the transaction instead of reconnecting.
   */
  closeIfBeforeTakeover(
    transactionalId: string,
    apiKey: number,
    context: RequestContext,
    takenOverMs: number | undefined,
  ): boolean {
    if (!this.#isEnabled || takenOverMs === undefined || context.connection.openedMs >= takenOverMs) return false;
    const accepted = this.#accepted.get(transactionalId);
    const isInUse = accepted?.connectionId === context.connectionId && accepted.atMs >= takenOverMs;
    if (isInUse || isKafkajs(apiKey, context)) return false;
    context.closeConnection('The coordinator has changed since the transactional producer last used this connection');
    return true;
  }

  /**
   * Whether a new producer on an older connection must retry once. Its request may be a stale one, which would fence
   * the client's own retry, or come from a successor that connected early. Only a real successor retries.
   */
  mustRetryInit(transactionalId: string, { connectionId }: OrderedConnection): boolean {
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
