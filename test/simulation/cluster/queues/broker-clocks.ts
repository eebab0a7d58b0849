/** Bounds on the time that the brokers agree on, computed without their help. */
import type { SimulatedTime } from '../../simulated-clock.ts';
import type { SimulatedNode } from '../simulated-node.ts';

export const HOUR_MS = 3_600_000;
export const DAY_MS = 24 * HOUR_MS;

export class BrokerClocks {
  readonly #time: SimulatedTime;
  readonly #nodes: readonly SimulatedNode[];
  readonly #hasMajority: boolean;

  constructor(time: SimulatedTime, nodes: readonly SimulatedNode[], voters: number) {
    this.#time = time;
    this.#nodes = nodes;
    this.#hasMajority = voters >= 3;
  }

  get fastestRate(): number {
    return Math.max(...this.#nodes.map(({ clock }) => clock.rate));
  }

  /** No broker can have had a later time. A broker advances the clock of a silent peer at its own rate. */
  get latestMs(): number {
    const offsets = this.#nodes.map(({ clock }) => clock.offsetMaxMs).sort((some, other) => other - some);
    return this.#timeMs(this.fastestRate, offsets[Number(this.#hasMajority)]!) + 1;
  }

  /** The slowest of the clocks that are about right. */
  get slowestMs(): number {
    const clocks = this.#nodes.filter(isAboutRight).map(({ clock }) => this.#timeMs(clock.rate, clock.offsetMs));
    return clocks.length === 0 ? this.#time.wallMs() : Math.min(...clocks);
  }

  /** Otherwise the brokers may have no time at all. */
  mustAgree(healed: readonly SimulatedNode[]): boolean {
    const areRunning = this.#nodes.every((node) => node.state === 'running' && healed.includes(node));
    return this.#nodes.every(isAboutRight) || (this.#hasMajority && areRunning);
  }

  #timeMs(rate: number, offsetMs: number): number {
    return this.#time.wallMs() + Math.ceil((rate - 1) * this.#time.now) + offsetMs;
  }
}

function isAboutRight({ clock }: SimulatedNode): boolean {
  return Math.abs(clock.offsetMs) < HOUR_MS;
}
