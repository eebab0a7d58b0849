/**
 * The connections to one leader. The first carries the share session, one request at a time. Giving up on a slow
 * response would only add load, so a second connection tells whether the broker is slow or silent. Other workers
 * may use that one too.
 */
import type { ClientRequest, Endpoint, KafkaClient } from '../client/kafka-client.ts';
import type { AnyApi, DecodedResponseOf } from '../kafka-protocol/api.ts';
import type { Clients } from './clients.ts';
import { CONNECT_TIMEOUT_MS, isAnswered, PROBE, type Prober } from './connections/prober.ts';
import type { Held } from './connections/shared-values.ts';

export const TICK_MS = 100;
/** Time is counted in ticks, so that a handler that blocks the event loop does not look like a silent broker. */
const TICKS = { probe: 5, late: 8, silent: 30, keepAlive: 100 };

export class LeaderLink {
  readonly #leader: Endpoint;
  readonly #clients: Clients;
  readonly #client: KafkaClient;
  readonly #prober: Held<Prober>;
  #dialler: KafkaClient | undefined;
  #isProbing = false;
  #ticks = 0;
  #usedTick = 0;
  #heardTick = 0;
  /** When the response is expected. Infinity without a request. */
  #dueTick = Number.POSITIVE_INFINITY;
  #mayInterrupt = false;

  constructor(leader: Endpoint, clients: Clients, onDisconnected: (error: Error) => void) {
    this.#leader = leader;
    this.#clients = clients;
    this.#client = clients.own(onDisconnected);
    this.#prober = clients.holdProber(leader);
  }

  get isLate(): boolean {
    return this.#ticks - this.#dueTick >= TICKS.late;
  }

  get isSilent(): boolean {
    return this.#silentTicks >= TICKS.silent;
  }

  /** The broker is holding a fetch until it has records. */
  get mayInterrupt(): boolean {
    return this.#mayInterrupt;
  }

  async connect(): Promise<void> {
    // The prober connects first. Otherwise it could reach the broker at a new address, and vouch for a dead session.
    await this.#prober.value.connected;
    await this.#client.askOnce(this.#leader, PROBE, CONNECT_TIMEOUT_MS);
  }

  async ask<A extends AnyApi>(request: ClientRequest<A>, timeoutMs: number): Promise<DecodedResponseOf<A>> {
    const { waitMs = 0 } = request;
    this.#usedTick = this.#ticks;
    this.#dueTick = this.#ticks + waitMs / TICK_MS;
    this.#mayInterrupt = waitMs > 0;
    try {
      return await this.#client.askOnce(this.#leader, request, timeoutMs);
    } finally {
      this.#dueTick = Number.POSITIVE_INFINITY;
      this.#mayInterrupt = false;
    }
  }

  /** A broker that gives leases ends the wait of a fetch when another request follows it. */
  interrupt(): void {
    this.#mayInterrupt = false;
    this.#dueTick = Math.min(this.#dueTick, this.#ticks);
    void isAnswered(this.#client, this.#leader);
  }

  /** Neither connection may be closed as idle. */
  tick(): void {
    this.#ticks++;
    if (this.#silentTicks >= TICKS.probe || this.#ticks % TICKS.keepAlive === 0) void this.#probe();
    if ((this.#ticks - this.#usedTick) % TICKS.keepAlive === 0) void isAnswered(this.#client, this.#leader);
  }

  /** Resolves true if a new connection gets through while these stay silent, as after a change of address. */
  async isOutdated(): Promise<boolean> {
    if (this.#dialler !== undefined) return false;
    this.#dialler = this.#clients.own();
    const isReached = await isAnswered(this.#dialler, this.#leader, CONNECT_TIMEOUT_MS);
    this.#dialler.close();
    this.#dialler = undefined;
    return isReached && this.isSilent;
  }

  close(): void {
    for (const client of [this.#client, this.#dialler]) client?.close();
    // The prober's connection may be dead too, and would then make the next session look silent whenever it is slow.
    if (this.#silentTicks >= TICKS.late) this.#prober.retire();
    this.#prober.release();
  }

  get #silentTicks(): number {
    return this.#ticks - Math.max(this.#dueTick, this.#heardTick);
  }

  async #probe(): Promise<void> {
    if (this.#isProbing) return;
    this.#isProbing = true;
    if (await this.#prober.value.isAnswered()) this.#heardTick = this.#ticks;
    this.#isProbing = false;
  }
}
