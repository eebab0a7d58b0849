/**
 * Keeps retention from deleting delayed jobs. It reads the records that are about to go, so it needs no stored state,
 * and also protects the jobs of a group that has not started yet.
 */
import { runAtMax, runAtOf } from '../../../kafka-protocol/run-at-header.ts';
import type { DueTime } from '../../../std/due-time.ts';
import type { PartitionLog } from '../partition-log.ts';
import { scanRecords } from '../scan-records.ts';
import type { DelayedJob } from './delay-block.ts';

/** However short the retention is, the workers get this long to run a job once it is due. */
const DUE_KEPT_MIN_MS = 7 * 86_400_000;
const READ = { maxBytes: 512 * 1024, isolation: 'committed' } as const;

export interface HoldRules {
  readonly nowMs: number;
  /** Every share group has finished the records below this offset. It is 0 if there is no group. */
  readonly finishedTo: number;
  /** How long the topic keeps unfinished records. */
  readonly unfinishedMs: number;
  /** The time between a recovery point and its restore, in which no worker could run the jobs. */
  readonly pauseMs: number;
  readonly dueMsOf: DueTime;
  /** Set unless the topic has enabled delays. Only unfinished jobs with at most this delay are then needed. */
  readonly impliedMaxMs: number | undefined;
}

export class DelayHold {
  /** The job at which the last search ended. */
  heldBy: DelayedJob | undefined;
  readonly #log: Pick<PartitionLog, 'read' | 'logStartOffset' | 'isReady'>;
  /** No job below this offset was needed under these rules. */
  #free: (HoldRules & { readonly to: number }) | undefined;

  constructor(log: Pick<PartitionLog, 'read' | 'logStartOffset' | 'isReady'>) {
    this.#log = log;
  }

  /** The offset, at most `to`, below which no job is needed. Records that cannot be read may be needed. */
  async freeTo(to: number, rules: HoldRules): Promise<number> {
    let from = Math.max(this.#log.logStartOffset, this.#knownFreeTo(rules));
    let heldBy: DelayedJob | undefined;
    while (from < to && heldBy === undefined && this.#log.isReady) {
      const scanned = await scanRecords(this.#log, { from, to }, READ, (offset, record) => {
        const runAtMs = record && runAtOf(record);
        if (runAtMs !== undefined && isNeeded({ runAtMs, offset }, rules)) heldBy = { runAtMs, offset };
        return heldBy === undefined;
      });
      if (typeof scanned === 'string') break;
      from = scanned.to;
    }
    this.heldBy = heldBy;
    this.#free = { ...rules, to: from };
    return Math.min(from, to);
  }

  #knownFreeTo({ nowMs, finishedTo, unfinishedMs, impliedMaxMs }: HoldRules): number {
    const free = this.#free;
    const least = impliedMaxMs === undefined ? 0 : finishedTo;
    if (free === undefined || impliedMaxMs !== free.impliedMaxMs) return least;
    const isStillFree = nowMs >= free.nowMs && finishedTo >= free.finishedTo && unfinishedMs <= free.unfinishedMs;
    return isStillFree ? Math.max(free.to, least) : least;
  }
}

function isNeeded({ runAtMs, offset }: DelayedJob, rules: HoldRules): boolean {
  const { nowMs, finishedTo, unfinishedMs, pauseMs, dueMsOf, impliedMaxMs } = rules;
  if (impliedMaxMs !== undefined && Number.isFinite(nowMs) && runAtMs > runAtMax(nowMs, impliedMaxMs)) return false;
  // No worker can run a job during a skip, so skipped time counts only for finished ones.
  if (offset < finishedTo) return nowMs < dueMsOf({ runAtMs, offset });
  return nowMs < runAtMs + Math.max(unfinishedMs, DUE_KEPT_MIN_MS) + pauseMs;
}
