/** The growth of a broker's counters during the last minute. */
import { ErrorCode, errorName, isRetriable } from '../../kafka-protocol/error-codes.ts';
import { produceApi } from '../../kafka-protocol/messages/produce.ts';
import { SLOW_FLUSH_MS } from '../../raft/raft-group.ts';
import type { TimerHandle, Timers } from '../../std/environment.ts';
import type { HistogramView } from '../../std/histogram.ts';
import type { Activity, MetricSources } from '../metrics/metric-sources.ts';

export const SLOW_COMMIT_MS = 64;
export const STALL_MS = 512;
/** The second one tells a queue that a job's id is taken, which is what ids are for. */
const HARMLESS: readonly number[] = [ErrorCode.NONE, ErrorCode.DUPLICATE_RESOURCE];
const SAMPLE_MS = 10_000;
const SAMPLES = 6;

export class RecentActivity {
  readonly #read: () => Activity;
  readonly #timers: Timers;
  /** Oldest first. */
  #samples: readonly Activity[] = [];
  #timer: TimerHandle | undefined;

  /** `read` gives the counts since the start. */
  constructor(read: () => Activity, timers: Timers) {
    this.#read = read;
    this.#timers = timers;
  }

  start(): void {
    this.#samples = [...this.#samples, this.#read()].slice(-SAMPLES);
    this.#timer = this.#timers.after(SAMPLE_MS, () => this.start());
  }

  stop(): void {
    this.#timer?.cancel();
  }

  lastMinute(): Activity {
    const now = this.#read();
    const { counts, produceErrors } = this.#samples[0] ?? now;
    return { counts: growth(counts, now.counts), produceErrors: growth(produceErrors, now.produceErrors) };
  }
}

export function activityOf(sources: MetricSources): Activity {
  const { process, driver, commitBoundsMs, walFlush, requests, scrub, gateway } = sources;
  const { eventLoopDelayMs, logLinesDropped = 0 } = process();
  const commits = { bounds: commitBoundsMs, counts: driver.commitCounts };
  const answers = [...requests.apis()].find(({ apiName }) => apiName === produceApi.name)?.errorCounts ?? [];
  const refusals = [...answers].filter(([code]) => !HARMLESS.includes(code) && !isRetriable(code));
  return {
    counts: {
      slowFlushes: countAbove(walFlush, SLOW_FLUSH_MS),
      slowDiskMs: driver.slowDiskMs,
      commits: countAbove(commits, 0),
      slowCommits: countAbove(commits, SLOW_COMMIT_MS),
      stalls: countAbove(eventLoopDelayMs, STALL_MS),
      // Do not count links that closed because the peer died.
      linksBroken: driver.linksLost - driver.peersDied,
      damageFound: scrub()?.metrics.damageFound ?? 0,
      connectionsRefused: requests.connectionsRefused,
      unprotectedProduces: gateway.unprotectedRequests,
      logLinesDropped,
    },
    produceErrors: Object.fromEntries(refusals.map(([code, count]) => [errorName(code), count])),
  };
}

function countAbove({ bounds, counts }: Omit<HistogramView, 'sum'>, bound: number): number {
  return counts.reduce((sum, count, bucket) => ((bounds[bucket - 1] ?? 0) >= bound ? sum + count : sum), 0);
}

function growth<Counts extends Readonly<Record<string, number | undefined>>>(before: Counts, now: Counts): Counts {
  return Object.fromEntries(
    Object.entries(now).map(([name, count = 0]) => [name, count - (before[name] ?? 0)]),
  ) as Counts;
}
