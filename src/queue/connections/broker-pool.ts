/**
 * The connections to one broker that queues and workers borrow for their lookups and heartbeats. A broker handles the
 * requests of a connection in turn, and a timeout closes it. So each request has a connection to itself, and a slow one
 * neither holds up nor fails another.
 */
import { CLOSED_HERE, TIMED_OUT } from '../../client/connection.ts';
import type { ClientRequest, Endpoint, KafkaClient } from '../../client/kafka-client.ts';
import type { AnyApi, DecodedResponseOf } from '../../kafka-protocol/api.ts';
import type { Clock, TimerHandle, Timers } from '../../std/environment.ts';
import { RequestMerger } from './request-merger.ts';

/** This many connections are opened without waiting, and are kept while they are idle. */
const SIZE = 4;
/** Further connections would only add to the load of a busy broker. */
const SIZE_MAX = 32;
/** A request opens a further connection after a round in which none became free, or after the last round. */
const WAIT = { roundMs: 400, roundsMax: 5 };
/** A firewall may have silently dropped a connection that was idle for this long, and a new one is faster than a timeout. */
export const IDLE_MS_MAX = 30_000;

export interface PoolMachine {
  readonly clock: Clock;
  readonly timers: Timers;
}

interface Idle {
  readonly client: KafkaClient;
  /** By the wall clock, because the monotonic one may stop while a process is frozen. */
  readonly sinceMs: number;
}

interface Waiter {
  timer?: TimerHandle;
  /** How long it waits while the broker responds to no request. */
  readonly timeoutMs: number;
  readonly sinceMs: number;
  readonly resolve: (client: KafkaClient) => void;
  readonly reject: (error: Error) => void;
}

export class BrokerPool {
  readonly #broker: Endpoint;
  readonly #merger: RequestMerger;
  readonly #newClient: () => KafkaClient;
  readonly #machine: PoolMachine;
  /** Each is used for this broker alone, so it stands for one connection. */
  readonly #clients = new Set<KafkaClient>();
  /** The one that was used last is at the end. */
  readonly #idle: Idle[] = [];
  readonly #waiters = new Set<Waiter>();
  #returns = 0;
  #respondedMs = Number.NEGATIVE_INFINITY;
  #isClosed = false;

  constructor(broker: Endpoint, newClient: () => KafkaClient, machine: PoolMachine) {
    this.#broker = broker;
    this.#merger = new RequestMerger((request, timeoutMs) => this.#send(request, timeoutMs), machine.timers);
    this.#newClient = newClient;
    this.#machine = machine;
  }

  ask<A extends AnyApi>(request: ClientRequest<A>, timeoutMs: number): Promise<DecodedResponseOf<A>> {
    return this.#merger.ask(request, timeoutMs);
  }

  /** Rejects the requests that run or wait. */
  close(): void {
    this.#isClosed = true;
    for (const waiter of this.#waiters) this.#dismiss(waiter).reject(CLOSED_HERE);
    for (const client of this.#clients) client.close();
  }

  async #send<A extends AnyApi>(request: ClientRequest<A>, timeoutMs: number): Promise<DecodedResponseOf<A>> {
    if (this.#isClosed) throw CLOSED_HERE;
    const client = await this.#borrow(timeoutMs);
    const askedMs = this.#machine.clock.wallMs();
    try {
      const response = await client.askOnce(this.#broker, request, timeoutMs);
      this.#respondedMs = this.#machine.clock.monotonicMs();
      return response;
    } catch (error) {
      // After a change of address, the idle connections are dead too, and each would cost another timeout.
      if (error === TIMED_OUT) this.#dropIdleSince(askedMs);
      throw error;
    } finally {
      this.#giveBack(client);
    }
  }

  #borrow(timeoutMs: number): KafkaClient | Promise<KafkaClient> {
    this.#dropIdleSince(this.#machine.clock.wallMs() - IDLE_MS_MAX);
    const idle = this.#idle.pop();
    if (idle !== undefined) return idle.client;
    if (this.#clients.size < SIZE) return this.#open();
    return new Promise((resolve, reject) => {
      const waiter: Waiter = { timeoutMs, sinceMs: this.#machine.clock.monotonicMs(), resolve, reject };
      this.#waiters.add(waiter);
      this.#wait(waiter, 1);
    });
  }

  /** While requests end, the process or the broker is only busy, and more connections would add to that. */
  #wait(waiter: Waiter, round: number): void {
    const returns = this.#returns;
    waiter.timer = this.#machine.timers.after(WAIT.roundMs, () => {
      const isOnlyBusy = this.#returns > returns && round < WAIT.roundsMax;
      const silentMs = this.#machine.clock.monotonicMs() - Math.max(waiter.sinceMs, this.#respondedMs);
      if (!isOnlyBusy && this.#clients.size < SIZE_MAX) this.#dismiss(waiter).resolve(this.#open());
      else if (silentMs >= waiter.timeoutMs) this.#dismiss(waiter).reject(TIMED_OUT);
      else this.#wait(waiter, round + 1);
    });
  }

  #giveBack(client: KafkaClient): void {
    this.#returns++;
    const [waiter] = this.#waiters;
    if (waiter !== undefined) this.#dismiss(waiter).resolve(client);
    else if (this.#idle.length < SIZE) this.#idle.push({ client, sinceMs: this.#machine.clock.wallMs() });
    else this.#drop(client);
  }

  #dismiss(waiter: Waiter): Waiter {
    this.#waiters.delete(waiter);
    waiter.timer?.cancel();
    return waiter;
  }

  #open(): KafkaClient {
    const client = this.#newClient();
    this.#clients.add(client);
    return client;
  }

  #dropIdleSince(timeMs: number): void {
    while (this.#idle[0] !== undefined && this.#idle[0].sinceMs <= timeMs) this.#drop(this.#idle.shift()!.client);
  }

  #drop(client: KafkaClient): void {
    this.#clients.delete(client);
    client.close();
  }
}
