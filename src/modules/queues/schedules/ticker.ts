/** Adds the jobs of one led partition's schedules. One proposal is in flight at a time. */
import type { Partition } from '../../../broker/partition/partition.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { encodeRecordBatch } from '../../../kafka-protocol/records.ts';
import type { TimerHandle, Timers } from '../../../std/environment.ts';
import { LEVEL } from '../../../std/feature-level.ts';
import { planTicks } from './plan-ticks.ts';

/** The upper bound lets a jump of the clocks take effect. */
const PAUSE_MS = { min: 10, afterFailure: 200, max: 1000 };

export interface TickerHost {
  readonly timers: Timers;
  /** The job clock. It is -Infinity while it is unknown. */
  nowMs(): number;
  stampMs(): number;
  featureLevel(): number;
  /** Why the cluster is rejecting writes, if it is. */
  recordRefusal(): string | undefined;
  didTick(added: number, skipped: number): void;
  onEnd(): void;
  fail(error: unknown): void;
}

export class Ticker {
  readonly log: Partition;
  /** Why the latest round has left a due schedule behind, if it has. */
  problem: string | undefined;
  readonly #host: TickerHost;
  #timer: TimerHandle | undefined;
  #isBusy = false;
  #isStopped = false;

  constructor(log: Partition, host: TickerHost) {
    this.log = log;
    this.#host = host;
  }

  /** To be called when the schedules or the time have changed. */
  wake(): void {
    if (!this.#isBusy) this.#waitFor(0);
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  #waitFor(pauseMs: number): void {
    this.#timer?.cancel();
    if (!this.#isStopped) this.#timer = this.#host.timers.after(pauseMs, () => this.#run().catch(this.#host.fail));
  }

  async #run(): Promise<void> {
    if (!this.log.isReady || this.log.jobs.schedules.byId.size === 0) return this.#host.onEnd();
    this.#isBusy = true;
    const pauseMs = await this.#round();
    this.#isBusy = false;
    this.#waitFor(Math.min(Math.max(pauseMs, PAUSE_MS.min), PAUSE_MS.max));
  }

  /** Returns the time until the next round. */
  async #round(): Promise<number> {
    const { schedules, progress } = this.log.jobs;
    const nowMs = this.#host.nowMs();
    this.problem = Number.isFinite(nowMs) ? this.#host.recordRefusal() : "The other brokers' time is unknown";
    if (this.problem !== undefined) return PAUSE_MS.afterFailure;
    const { ticks, records, restMs, problem } = planTicks(schedules.byId.values(), {
      nowMs,
      stampMs: this.#host.stampMs(),
      isWaiting: (offset) => progress.isWaiting(offset),
    });
    this.problem = problem;
    if (ticks.length === 0) return restMs - nowMs;
    const batch = records.length === 0 ? new Uint8Array(0) : encodeRecordBatch(records);
    const kind = this.#host.featureLevel() >= LEVEL.previousTicks ? 'rememberedTick' : 'tick';
    const errorCode = await this.log.proposeJobChange({ kind, nowMs, ticks, batch });
    if (errorCode === ErrorCode.NONE) this.#host.didTick(records.length, ticks.length - records.length);
    if (errorCode !== ErrorCode.NOT_LEADER_OR_FOLLOWER) return 0;
    this.problem = 'The partition does not take the jobs, as when its disks are full';
    return PAUSE_MS.afterFailure;
  }
}
