import type { RetrySettings } from '../internals.ts';
import { durationOf } from '../retry-settings.ts';

const PAUSE_STEP_MS = 50;
const PAUSE_MS_MAX = 250;
const DURATION_MS_MAX = 10_000;

/**
 * Paces the attempts during a failover, whose end a doubling backoff would miss by seconds. They last as long as the
 * application's retries would. After that, kafkajs gets every error until an attempt succeeds.
 */
export class QuickRetries {
  readonly #durationMs: number;
  #failures = 0;
  #endMs = 0;

  constructor(settings: RetrySettings) {
    this.#durationMs = Math.min(durationOf(settings), DURATION_MS_MAX);
  }

  reset(): void {
    this.#failures = 0;
  }

  /** Resolves to false if the time is up. The first retry is immediate. */
  async waitForNext(): Promise<boolean> {
    const pauseMs = Math.min(this.#failures++ * PAUSE_STEP_MS, PAUSE_MS_MAX);
    if (pauseMs === 0) this.#endMs = performance.now() + this.#durationMs;
    else if (performance.now() < this.#endMs) await new Promise((resolve) => setTimeout(resolve, pauseMs));
    else return false;
    return true;
  }
}
