import type { System } from './system.ts';
import { sleep } from './workload.ts';

/** Lets overdue timers, heartbeats and reconnections pass. */
const THAW_MS = 5_000;

/** Freezes the clusters that wait for their turn, because even idle ones take several percent of two cores. */
export class Freezer {
  readonly #frozen = new Set<System>();

  freeze(systems: Iterable<System>): void {
    for (const system of systems) {
      signal(system, 'SIGSTOP');
      this.#frozen.add(system);
    }
  }

  async thaw(system: System | undefined): Promise<void> {
    if (system === undefined || !this.#frozen.delete(system)) return;
    signal(system, 'SIGCONT');
    await sleep(THAW_MS);
  }

  /** A frozen process does not react to a request to stop. */
  release(): void {
    for (const system of this.#frozen) signal(system, 'SIGCONT');
    this.#frozen.clear();
  }
}

function signal(system: System, name: NodeJS.Signals): void {
  for (const pid of system.pids().values()) process.kill(pid, name);
}
