/**
 * Decides how many attempts the leaders of a limited group may start. It is pure: the caller brings the time.
 *
 * A permit counts against both limits from its grant until its leader reports what became of it. A start then counts
 * against the rate for a whole interval. So the ledger may count too much, but never too little.
 */

import { assert } from '../../../../std/assert.ts';
import type { BrokerId } from '../../../../std/brands.ts';
import type { LedgerRow, StoredLedger } from '../../../groups/share/stored-ledger.ts';
import { keyOf } from '../../share-sessions.ts';
import { StartWindow } from './start-window.ts';
import { type Grant, type GroupLimits, type PartitionReport, type PermitRequest, REFUND } from './types.ts';
import { WaitingLine } from './waiting-line.ts';

/** The upper bound makes up for a lost nudge, and lets a change of the limits take effect. */
const RETRY_MS = { min: 2, max: 1000 };

export interface Situation extends GroupLimits {
  /** On a monotonic clock. */
  readonly nowMs: number;
  /** After this long without a report, a partition's locks have ended and its permits have expired. */
  readonly silenceMs: number;
  readonly hasTopic: (topicId: string) => boolean;
}

export type LedgerContents = Omit<StoredLedger, 'atMs'>;

export class Ledger {
  /** Rises with each change that must be stored before the next response. */
  version = 0;
  readonly #window: StartWindow;
  readonly #rows = new Map<string, { row: LedgerRow; readonly heardMs: number }>();
  readonly #line = new WaitingLine();

  /** The contents were stored at least `elapsedMs` ago. */
  constructor({ starts, rows }: LedgerContents, nowMs: number, elapsedMs = 0) {
    this.#window = new StartWindow(starts, nowMs - elapsedMs);
    for (const row of rows) this.#rows.set(keyOf(row), { row, heardMs: nowMs });
  }

  /** The `nudged` brokers should be told to ask now. */
  handle({ broker, sequence, slots, reports }: PermitRequest, situation: Situation): Grant & { nudged: BrokerId[] } {
    const { nowMs, rateMax, intervalMs, hasTopic } = situation;
    const current = reports.filter((report) => hasTopic(report.topicId) && this.#isNewer(report, sequence));
    for (const report of current) this.#record(report, sequence, situation);
    this.expire(situation);

    this.#line.enter(broker, slots, new Map(current.map((report) => [keyOf(report), report.wanted])), nowMs);
    const room = this.#room(situation);
    let left = Math.min(room.rate, room.concurrency);
    const { taken, nudged } = this.#line.serve(broker, left, nowMs);
    for (const [key, count] of taken) {
      const entry = this.#rows.get(key);
      assert(entry !== undefined, 'Permits go only to a partition that has reported');
      left -= count;
      assert(count > 0 && left >= 0, 'A grant stays within both limits of its group');
      entry.row = { ...entry.row, held: entry.row.held + count };
      this.version++;
    }
    const permits = reports.map((report) => taken.get(keyOf(report)) ?? 0);
    if (!this.#line.isWaiting(broker)) return { permits, nudged };

    const opensInMs = Number.isFinite(rateMax) ? this.#window.opensInMs(nowMs, intervalMs) : RETRY_MS.max;
    const retryInMs = Math.min(Math.max(Math.ceil(opensInMs), RETRY_MS.min), RETRY_MS.max);
    this.#line.expect(broker, nowMs + retryInMs);
    return { permits, nudged, shortage: { limit: room.rate <= room.concurrency ? 'rate' : 'concurrency', retryInMs } };
  }

  /** Drops old starts, and the rows of silent leaders and deleted topics. */
  expire(situation: Situation): void {
    const { nowMs, intervalMs, silenceMs, hasTopic } = situation;
    for (const [key, { row, heardMs }] of this.#rows) {
      if (nowMs - heardMs <= silenceMs && hasTopic(row.topicId)) continue;
      this.#rows.delete(key);
      this.#countStarts(row.held, situation);
      if (isBusy(row)) this.version++;
    }
    this.#window.slide(nowMs, intervalMs);
  }

  /** For a test that has skipped time. */
  age(byMs: number): void {
    this.#window.age(byMs);
    this.version++;
  }

  /** A row without locks and permits is left out, so the size does not grow with the number of partitions. */
  contents(nowMs: number): LedgerContents {
    const rows = Array.from(this.#rows.values(), ({ row }) => row).filter(isBusy);
    return { starts: this.#window.stored(nowMs), rows };
  }

  #isNewer(report: PartitionReport, sequence: number): boolean {
    const known = this.#rows.get(keyOf(report))?.row;
    if (known === undefined) return true;
    return report.leaderEpoch === known.leaderEpoch
      ? sequence > known.sequence
      : report.leaderEpoch > known.leaderEpoch;
  }

  #record(report: PartitionReport, sequence: number, situation: Situation): void {
    const { confirmed, wanted: _, refunded = 0, ...reported } = report;
    const row = { ...reported, sequence };
    const known = this.#rows.get(keyOf(row))?.row;
    const isContinued = known?.leaderEpoch === row.leaderEpoch && known.session === row.session;
    // Nobody will report what became of a predecessor's permits.
    const starts = isContinued ? row.started - known.started : row.started - confirmed + (known?.held ?? 0);
    this.#countStarts(starts, situation);
    if (isContinued) this.#refund(refunded, situation);
    this.#rows.set(keyOf(row), { row, heardMs: situation.nowMs });
    const isSame = row.running === (known?.running ?? 0) && row.held === (known?.held ?? 0);
    if (!isSame || (isBusy(row) && !isContinued)) this.version++;
  }

  #countStarts(count: number, { nowMs, rateMax, intervalMs }: Situation): void {
    if (count <= 0 || !Number.isFinite(rateMax)) return;
    this.#window.add(count, nowMs, intervalMs);
    this.version++;
  }

  #refund(count: number, { nowMs, intervalMs }: Situation): void {
    if (count <= 0 || intervalMs < REFUND.intervalMsMin) return;
    this.#window.slide(nowMs, intervalMs);
    this.#window.removeOldest(count);
    this.version++;
  }

  #room({ rateMax, concurrency }: GroupLimits): { rate: number; concurrency: number } {
    const room = { rate: rateMax - this.#window.count, concurrency };
    for (const { row } of this.#rows.values()) {
      room.rate -= row.held;
      room.concurrency -= row.held + row.running;
    }
    return room;
  }
}

function isBusy({ running, held }: LedgerRow): boolean {
  return running + held > 0;
}
