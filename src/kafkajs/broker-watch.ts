import type { Socket } from 'node:net';
import type { Target } from './open-socket.ts';
import { Probe } from './probe.ts';
import { WatchedConnection } from './watched-connection.ts';

/** Time is counted in timer ticks, so that a stall of this process is not mistaken for a silent broker. */
const SILENCE_TICKS = 20;
const PROBE_AT_TICK = SILENCE_TICKS / 2;
/** An unused probe connection is closed before a firewall drops it silently. */
const PROBE_IDLE_MS = 30_000;
/** A broker may be gone for good, so probing it has to end. */
const FROZEN_MS_MAX = 60_000;

/** Watches all connections to one broker, and closes them if it responds neither on them nor to a probe. */
export class BrokerWatch {
  readonly #target: Target;
  readonly #silenceMs: number;
  readonly #onEnd: () => void;
  readonly #connections = new Set<WatchedConnection>();
  readonly #probe: Probe;
  readonly #timer: NodeJS.Timeout;
  #silentTicks = 0;
  #probedAtMs = 0;
  #frozenAtMs: number | undefined;

  constructor(target: Target, silenceMs: number, onEnd: () => void) {
    this.#target = target;
    this.#silenceMs = silenceMs;
    this.#onEnd = onEnd;
    this.#probe = new Probe(target, () => this.#probeAnswered());
    this.#timer = setInterval(() => this.#tick(), silenceMs / SILENCE_TICKS).unref();
  }

  get isFrozen(): boolean {
    return this.#frozenAtMs !== undefined;
  }

  silenceError(): Error {
    const { host, port } = this.#target;
    const message = `Broker ${host}:${port} did not respond for ${this.#silenceMs} ms`;
    return Object.assign(new Error(message), { code: 'ETIMEDOUT' });
  }

  add(socket: Socket): void {
    const connection = new WatchedConnection(socket);
    this.#connections.add(connection);
    socket.on('data', () => {
      this.#silentTicks = 0;
    });
    socket.on('close', () => this.#connections.delete(connection));
  }

  #probeAnswered(): void {
    this.#silentTicks = 0;
    // A SASL listener limits the number, lifetime and requests of unauthenticated connections.
    const mayStayOpen = !this.isFrozen && ![...this.#connections].some(({ usesSasl }) => usesSasl);
    if (!mayStayOpen) this.#probe.close();
    this.#frozenAtMs = undefined;
  }

  #tick(): void {
    if (this.#frozenAtMs !== undefined) this.#awaitThaw(this.#frozenAtMs);
    else if (this.#connections.size === 0) this.#end();
    else this.#countSilence();
  }

  #countSilence(): void {
    const waiting = [...this.#connections].find(({ isWaiting }) => isWaiting);
    this.#silentTicks = waiting === undefined ? 0 : this.#silentTicks + 1;
    if (this.#silentTicks === PROBE_AT_TICK) {
      this.#probedAtMs = performance.now();
      this.#probe.send(waiting?.socket.remoteAddress);
    } else if (this.#silentTicks === SILENCE_TICKS) {
      this.#frozenAtMs = performance.now();
      for (const connection of this.#connections) connection.cut(this.silenceError());
    } else if (this.#silentTicks < PROBE_AT_TICK && performance.now() - this.#probedAtMs > PROBE_IDLE_MS) {
      this.#probe.close();
    }
  }

  #awaitThaw(frozenAtMs: number): void {
    const step = ++this.#silentTicks % SILENCE_TICKS;
    // The tick between two probes lets the process exit, which a pending connect would prevent.
    if (step === 1) this.#probe.close();
    // By name, because the broker may return at another address.
    if (step === 2) this.#probe.send(undefined);
    if (performance.now() - frozenAtMs > FROZEN_MS_MAX) this.#end();
  }

  #end(): void {
    clearInterval(this.#timer);
    this.#probe.close();
    this.#onEnd();
  }
}
