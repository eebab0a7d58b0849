import { Socket } from 'node:net';
import type { KnownBrokers, Verdict } from './known-brokers.ts';
import { nameOf, openSocket, type Target } from './open-socket.ts';
import { Probe } from './probe.ts';
import { WatchedConnection } from './watched-connection.ts';

/** Time is counted in timer ticks, so that a stall of this process is not mistaken for a silent broker. */
const SILENCE_TICKS = 20;
const PROBE_AT_TICK = SILENCE_TICKS / 2;
/** By default this is kafkajs's request timeout, after which the connections have nothing left to lose. */
const GIVE_UP_TICKS = 15 * SILENCE_TICKS;
/** A longer silence was an outage, and does not show that the broker is slow. */
const SLOW_TICKS_MAX = 5 * SILENCE_TICKS;
/** An unused probe connection is closed before a firewall drops it silently. */
const PROBE_IDLE_MS = 30_000;
/** How long a silence is remembered. A broker may be gone for good, so probing it has to end. */
const MEMORY_MS = 60_000;

/**
 * Watches all connections to one broker, and closes them if it is silent and kafkajs has somewhere better to go.
 * Otherwise closing them would discard the broker's work, and use up kafkajs's retries.
 */
export class BrokerWatch {
  readonly #target: Target;
  readonly #known: KnownBrokers;
  readonly #silenceMs: number;
  readonly #onEnd: () => void;
  readonly #connections = new Set<WatchedConnection>();
  /** This probe stays open after the broker was left, because a slow broker answers it before any later one. */
  readonly #probe: Probe;
  /** This probe connects by name again and again, because the broker may return at another address. */
  readonly #freshProbe: Probe;
  readonly #timer: NodeJS.Timeout;
  #silentTicks = 0;
  /** Changes when a silence ends, which outdates the verdicts that are under way. */
  #epoch = 0;
  #probedAtMs = 0;
  #isLeft = false;
  #isReviewing = false;
  #leftAtMs = Number.NEGATIVE_INFINITY;
  /** The latest long silence after which the broker responded. */
  #survived = { ticks: 0, atMs: Number.NEGATIVE_INFINITY };

  constructor(target: Target, known: KnownBrokers, silenceMs: number, onEnd: () => void) {
    this.#target = target;
    this.#known = known;
    this.#silenceMs = silenceMs;
    this.#onEnd = onEnd;
    this.#probe = new Probe(target, () => this.#probeAnswered());
    this.#freshProbe = new Probe(target, () => this.#probeAnswered());
    this.#timer = setInterval(() => this.#tick(), silenceMs / SILENCE_TICKS).unref();
  }

  connect(target: Target, onConnect: () => void): Socket {
    // The kernel of a frozen broker still accepts connections, and kafkajs would send its Metadata request there.
    if (this.#isLeft) {
      void this.#review();
      // With any other code, a consumer that is looking for its coordinator crashes.
      return new Socket().destroy(this.#error('ECONNREFUSED'));
    }
    const socket = openSocket(target, onConnect);
    const connection = new WatchedConnection(socket, target, this.#known);
    this.#connections.add(connection);
    return socket.on('data', () => this.#heard()).on('close', () => this.#connections.delete(connection));
  }

  #error(code: string): Error {
    return Object.assign(new Error(`Broker ${nameOf(this.#target)} did not respond for ${this.#silenceMs} ms`), {
      code,
    });
  }

  #probeAnswered(): void {
    // A SASL listener limits the number, lifetime and requests of unauthenticated connections.
    if (this.#known.usesSasl) this.#probe.close();
    this.#heard();
  }

  #heard(): void {
    const ticks = this.#silentTicks;
    if (ticks >= SILENCE_TICKS && ticks <= SLOW_TICKS_MAX) this.#survived = { ticks, atMs: performance.now() };
    this.#endSilence();
  }

  #endSilence(): void {
    if (this.#isLeft) for (const probe of [this.#probe, this.#freshProbe]) probe.close();
    this.#isLeft = false;
    this.#silentTicks = 0;
    this.#epoch++;
  }

  #tick(): void {
    if (this.#isLeft) this.#awaitReturn();
    else if (this.#connections.size > 0) this.#countSilence();
    else this.#rest();
  }

  #countSilence(): void {
    const waiting = [...this.#connections].find(({ isWaiting }) => isWaiting);
    if (waiting === undefined) this.#endSilence();
    else this.#silentTicks++;
    const ticks = this.#silentTicks;
    if (ticks === PROBE_AT_TICK) {
      this.#probedAtMs = performance.now();
      this.#probe.send(waiting?.socket.remoteAddress);
    } else if (ticks === GIVE_UP_TICKS) {
      this.#leave();
    } else if (isTimeToAsk(ticks)) {
      void this.#considerLeaving();
    } else if (ticks < PROBE_AT_TICK && performance.now() - this.#probedAtMs > PROBE_IDLE_MS) {
      this.#probe.close();
    }
  }

  /** Undefined if the silence has ended meanwhile. The others get as much time as the probe had. */
  async #verdict(): Promise<Verdict | undefined> {
    const epoch = this.#epoch;
    const verdict = await this.#known.judge(this.#target, this.#silenceMs / 2);
    return epoch === this.#epoch ? verdict : undefined;
  }

  async #considerLeaving(): Promise<void> {
    const verdict = await this.#verdict();
    // Only `dropped` is certain. A guess that has just proved wrong is not repeated.
    const isUnusual = !isRecent(this.#survived.atMs) || this.#silentTicks > 2 * this.#survived.ticks;
    const isWorthTrying = (verdict === 'slower' && isUnusual) || (verdict === 'unknown' && !isRecent(this.#leftAtMs));
    if (verdict === 'dropped' || isWorthTrying) this.#leave();
  }

  #leave(): void {
    this.#isLeft = true;
    this.#leftAtMs = performance.now();
    // A pending connect would keep the process alive.
    if (this.#probe.isConnecting) this.#probe.close();
    for (const connection of this.#connections) connection.cut(this.#error('ETIMEDOUT'));
  }

  /** kafkajs has come back, perhaps because it has no other choice. */
  async #review(): Promise<void> {
    if (this.#isReviewing) return;
    this.#isReviewing = true;
    const verdict = await this.#verdict();
    this.#isReviewing = false;
    if (verdict === 'needed' || verdict === 'unknown') this.#endSilence();
  }

  #awaitReturn(): void {
    const step = ++this.#silentTicks % SILENCE_TICKS;
    // The tick between two probes lets the process exit.
    if (step === 1) this.#freshProbe.close();
    if (step === 2) this.#freshProbe.send(undefined);
    if (!isRecent(this.#leftAtMs)) this.#endSilence();
  }

  #rest(): void {
    this.#endSilence();
    this.#probe.close();
    if (isRecent(this.#leftAtMs)) return;
    clearInterval(this.#timer);
    this.#onEnd();
  }
}

/** The other brokers are asked more often at first, when they are about to notice the silence themselves. */
function isTimeToAsk(ticks: number): boolean {
  return ticks >= SILENCE_TICKS && ticks % (ticks < 2 * SILENCE_TICKS ? SILENCE_TICKS / 4 : SILENCE_TICKS) === 0;
}

function isRecent(atMs: number): boolean {
  return performance.now() - atMs < MEMORY_MS;
}
