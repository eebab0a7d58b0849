/**
 * The broker's interfaces to the machine. `src/node/` implements them on Node, and `test/simulation/` deterministically
 * from a seed. No other file in `src/` may touch the clock, timers, randomness, disk or network.
 */

import type { Disk } from './disk.ts';
import type { WorkBudgets } from './work-budgets.ts';

export interface Clock {
  /** Monotonic milliseconds with a fraction, from an arbitrary origin; the only time that decisions may rest on. */
  monotonicMs(): number;
  /** Wall-clock milliseconds since 1970; jumps. Only ClusterTime knows whether it is right. */
  wallMs(): number;
}

export interface TimerHandle {
  cancel(): void;
}

export interface Timers {
  /** Runs `callback` once after `delayMs` (≥ 0). */
  after(delayMs: number, callback: () => void): TimerHandle;
  /** Runs `callback` once after all input that is pending now was read (`setImmediate`). */
  soon(callback: () => void): void;
}

export interface Random {
  /** Uniform in [0, 1). */
  next(): number;
  /** `length` random bytes; identities (store ids, topic ids, member ids) are made of them. */
  bytes(length: number): Uint8Array;
}

export interface Environment {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly disk: Disk;
  /** Only the simulation sets them. Read them with `budgetsOf`. */
  readonly budgets?: WorkBudgets | undefined;
}
