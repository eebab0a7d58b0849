import { ownedShare } from './machine.ts';
import { sleep, syncDisks } from './workload.ts';

/** Keeps the previous run's deletions and elections out of the next run. */
const SETTLE_MS = 1_000;
/** The machine counts as idle if a busy loop gets this fraction of a core. */
const OWNED_SHARE_MIN = 0.9;
const PATIENCE_STEP_MS = 3_000;
const PATIENCE_MS = 45_000;
const PATIENCE_TOTAL_MS = 300_000;

/** Lets the machine come to rest before a run. */
export class Settler {
  #patienceMs = PATIENCE_TOTAL_MS;

  async settle(say: (text: string) => void): Promise<void> {
    await syncDisks();
    await sleep(SETTLE_MS);
    await this.#awaitCpu(say);
  }

  /** Waits for a limited time while the hypervisor is giving the CPU to other guests. */
  async #awaitCpu(say: (text: string) => void): Promise<void> {
    const startedMs = performance.now();
    while (ownedShare() < OWNED_SHARE_MIN) {
      const waitedMs = performance.now() - startedMs;
      if (waitedMs > Math.min(PATIENCE_MS, this.#patienceMs)) {
        say('the CPU is still contended; running anyway');
        break;
      }
      await sleep(PATIENCE_STEP_MS);
    }
    const waitedMs = performance.now() - startedMs;
    if (waitedMs < PATIENCE_STEP_MS) return;
    this.#patienceMs -= waitedMs;
    say(`waited ${(waitedMs / 1000).toFixed(0)} s for the CPU`);
  }
}
