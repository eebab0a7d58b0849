/** The schedules of the partitions that this broker leads. */
import { fullest, LimitMeter, type Usage } from '../../../broker/limits/limit-meter.ts';
import type { BrokerCore } from '../../../broker/module.ts';
import { type PartitionSchedules, SCHEDULES_MAX } from '../../../broker/partition/jobs/partition-schedules.ts';
import { Partition } from '../../../broker/partition/partition.ts';
import type { PartitionLog } from '../../../broker/partition/partition-log.ts';
import { entryOf } from '../../../std/entry-of.ts';
import { SCHEDULE_BYTES, SCHEDULES } from './schedule-limits.ts';
import { Ticker } from './ticker.ts';

export class LedSchedules {
  /** The ticks since this broker's start. */
  readonly ticks = { added: 0, skipped: 0 };
  readonly limits: readonly [count: LimitMeter, bytes: LimitMeter];
  readonly #core: BrokerCore;
  readonly #recordRefusal: () => string | undefined;
  readonly #tickers = new Map<Partition, Ticker>();
  #isStopped = false;

  constructor(core: BrokerCore, recordRefusal: () => string | undefined) {
    const { clock } = core.environment;
    this.#core = core;
    this.#recordRefusal = recordRefusal;
    this.limits = [
      new LimitMeter(SCHEDULES, clock, () => this.#usage(({ byId }) => byId.size, SCHEDULES_MAX.count)),
      new LimitMeter(SCHEDULE_BYTES, clock, () => this.#usage(({ sizeBytes }) => sizeBytes, SCHEDULES_MAX.bytes)),
    ];
  }

  /** The job clock. It is -Infinity while it is unknown. */
  get nowMs(): number {
    return this.#core.time.jobClockMs() + (this.#core.skippedMs?.() ?? 0);
  }

  get stampMs(): number {
    return this.#core.time.stampNowMs();
  }

  get tickers(): Ticker[] {
    return [...this.#tickers.values()].filter(({ log }) => log.isReady);
  }

  /** To be called when the partition's leader or schedules may have changed. */
  resume(log: PartitionLog | undefined): void {
    if (!(log instanceof Partition) || !log.isReady || log.jobs.schedules.byId.size === 0 || this.#isStopped) return;
    entryOf(this.#tickers, log, () => this.#createTicker(log)).wake();
  }

  didReject({ topic, jobs }: Partition): void {
    this.limits[jobs.schedules.byId.size >= SCHEDULES_MAX.count ? 0 : 1].rejected(`topic ${topic}`);
  }

  stop(): void {
    this.#isStopped = true;
    for (const ticker of this.#tickers.values()) ticker.stop();
  }

  #createTicker(log: Partition): Ticker {
    const core = this.#core;
    return new Ticker(log, {
      timers: core.environment.timers,
      nowMs: () => this.nowMs,
      stampMs: () => this.stampMs,
      featureLevel: () => core.cluster.image.featureLevel,
      recordRefusal: this.#recordRefusal,
      didTick: (added, skipped) => {
        this.ticks.added += added;
        this.ticks.skipped += skipped;
      },
      onEnd: () => this.#tickers.delete(log),
      fail: (error) => core.fail(error),
    });
  }

  #usage(measure: (schedules: PartitionSchedules) => number, max: number): Usage | undefined {
    return fullest(
      this.tickers.map(({ log }) => ({ used: measure(log.jobs.schedules), max, subject: `Topic ${log.topic}` })),
    );
  }
}
