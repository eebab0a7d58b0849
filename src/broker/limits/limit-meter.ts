import type { Finding } from '../../admin-api/finding.ts';
import type { Clock } from '../../std/environment.ts';
import type { Holder } from './holders.ts';
import type { Limit } from './limit.ts';

/** The share of a limit from which doctor reports it. */
export const NEAR_SHARE = 0.8;
/** How long doctor reports a rejection or an eviction. */
export const REMEMBERED_MS = 600_000;

/** If a broker has several counts for a limit, such as one for each group, this is the fullest. */
export interface Usage {
  readonly used: number;
  readonly max: number;
  /** Whose count it is, as the start of a sentence: `Group billing`. The default is the broker or the cluster. */
  readonly subject?: string;
  /** Called only for a finding, so it may be slow. */
  heaviest?(): Holder | undefined;
  /** Replaces parts of the finding, where they depend on the situation. */
  readonly finding?: Partial<Omit<Finding, 'code'>>;
}

/** Measures one limit on one broker. The code that enforces the limit owns the meter. */
export class LimitMeter {
  readonly limit: Limit;
  /** Called for each scrape. Returns undefined if this broker has nothing to count. */
  readonly usage: () => Usage | undefined;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  rejections = 0;
  evictions = 0;
  #rejectedMs = Number.NEGATIVE_INFINITY;
  #evictedMs = Number.NEGATIVE_INFINITY;
  #lastRejected: string | undefined;

  constructor(limit: Limit, clock: Pick<Clock, 'monotonicMs'>, usage: () => Usage | undefined) {
    this.limit = limit;
    this.usage = usage;
    this.#clock = clock;
  }

  /** Counts a request that the limit rejected. `name` is like that of a {@link Holder}. */
  rejected(name?: string): void {
    this.rejections++;
    this.#rejectedMs = this.#clock.monotonicMs();
    this.#lastRejected = name;
  }

  /** Counts what was taken from its holder to make room. */
  evicted(count = 1): void {
    this.evictions += count;
    this.#evictedMs = this.#clock.monotonicMs();
  }

  /** Undefined while there is nothing to report. */
  severityAt(usage: Usage | undefined): Finding['severity'] | undefined {
    const isNear = usage !== undefined && usage.used > 0 && usage.used >= NEAR_SHARE * usage.max;
    if (!isNear && !this.#isRecent(this.#rejectedMs) && !this.#isRecent(this.#evictedMs)) return undefined;
    return usage?.finding?.severity ?? this.limit.severity ?? 'warning';
  }

  finding(broker: number): Finding | undefined {
    const usage = this.usage();
    const severity = this.severityAt(usage);
    if (severity === undefined) return undefined;
    const { code, per, cause, consequence, remedy, command } = this.limit;
    const subject = usage?.subject ?? (per === 'cluster' ? 'The cluster' : `Broker ${broker}`);
    return {
      code,
      severity,
      ...(per !== 'cluster' && { broker }),
      problem: [...this.#describeUsage(subject, usage), ...this.#describeEffects()].join('. '),
      cause,
      consequence,
      remedy,
      ...(command !== undefined && usage?.finding?.remedy === undefined && { command }),
      ...usage?.finding,
    };
  }

  *#describeUsage(subject: string, usage: Usage | undefined): Generator<string> {
    const { unit, setBy } = this.limit;
    const maximum = typeof setBy === 'string' ? setBy : 'the limit';
    if (usage === undefined) yield `${subject} reached ${maximum} for ${unit}`;
    else yield `${subject} has ${usage.used} ${unit}, and ${maximum} is ${usage.max}`;
    const heaviest = usage?.heaviest?.();
    if (heaviest !== undefined) yield `The heaviest user is ${heaviest.name}, with ${heaviest.amount}`;
  }

  *#describeEffects(): Generator<string> {
    const lately = `In the last ${REMEMBERED_MS / 60_000} minutes`;
    if (this.#isRecent(this.#rejectedMs)) yield `${lately}, the limit rejected ${this.#lastRejected ?? 'a request'}`;
    else if (this.#isRecent(this.#evictedMs)) yield `${lately}, some were evicted to make room`;
  }

  #isRecent(atMs: number): boolean {
    return this.#clock.monotonicMs() - atMs < REMEMBERED_MS;
  }
}

/** The usage that is closest to its maximum. */
export function fullest(usages: Iterable<Usage>): Usage | undefined {
  let found: Usage | undefined;
  for (const usage of usages) {
    if (found === undefined || usage.used * found.max > found.used * usage.max) found = usage;
  }
  return found;
}
