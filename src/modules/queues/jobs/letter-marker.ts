/** Marks dead letters as handled, and retries their jobs. A letter is only a client's claim, so the log decides. */
import { fullest, LimitMeter } from '../../../broker/limits/limit-meter.ts';
import { MARK_RANGES_MAX } from '../../../broker/partition/shares/letter-marks.ts';
import type { MarkedLetter } from '../../../broker/partition/shares/share-state.ts';
import { shortened } from '../../../broker/security/shortened.ts';
import { LETTER_CLOCK_SKEW_MS } from '../../../kafka-protocol/dead-letter-headers.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import {
  contentChecksum,
  type Handling,
  type MarkOutcome,
  type NamedLetter,
} from '../../../kafka-protocol/jobs-api.ts';
import type { RecordBatch } from '../../../kafka-protocol/record-batch.ts';
import type { RecordCursor } from '../../../kafka-protocol/record-cursor.ts';
import { timestampAt } from '../../../kafka-protocol/records.ts';
import type { Clock } from '../../../std/environment.ts';
import { timeOf } from '../scheduler/job-reader.ts';
import type { SharePartition } from '../share-partition.ts';
import { subjectOf } from '../share-usage.ts';
import { changeShare } from '../start-share.ts';
import { dueMsIfAhead } from './job-status.ts';
import { HANDLED_LETTERS } from './mark-limits.ts';
import { type Missing, RequestReader } from './read-records.ts';

/** A mark is later than its letter, unless the leaders' clocks differ. */
const FORGET_MARGIN_MS = 3_600_000;
/** Retried jobs may fill this part of the limit on waiting records. At the limit, new jobs would have to wait. */
const WAITING_SHARE = 1 / 2;

export interface Marking {
  readonly how: Handling;
  readonly letters: readonly NamedLetter[];
  readonly isDryRun: boolean;
}

interface Original {
  readonly checksum: number;
  readonly timestamp: number;
  readonly runAtMs: number | undefined;
}

export class LetterMarker {
  readonly limit: LimitMeter;
  /** Each partition has one request at a time, so that requests cannot use the same room. */
  readonly #turns = new WeakMap<SharePartition, Promise<unknown>>();

  constructor(clock: Clock, shares: () => readonly SharePartition[]) {
    const usageOf = (share: SharePartition) => ({
      used: share.host.state.marks.rangeCount,
      max: MARK_RANGES_MAX,
      subject: subjectOf(share),
    });
    this.limit = new LimitMeter(HANDLED_LETTERS, clock, () => fullest(shares().map(usageOf)));
  }

  /** The outcomes are for the first letters, and at least for one. Undefined if the request must be repeated. */
  mark(share: SharePartition, marking: Marking): Promise<MarkOutcome[] | undefined> {
    const turn = (this.#turns.get(share) ?? Promise.resolve()).then(() => this.#mark(share, marking));
    this.#turns.set(share, turn);
    return turn;
  }

  forget({ host: { log, groupId, state, stampMs } }: SharePartition, oldestLetterMs: number): Promise<ErrorCode> {
    const beforeMs = Math.floor(Math.min(oldestLetterMs, stampMs()) - FORGET_MARGIN_MS);
    if (state.marksBefore(beforeMs).length === 0) return Promise.resolve(ErrorCode.NONE);
    return changeShare(log, { kind: 'forgetMarks', groupId, beforeMs });
  }

  async #mark(share: SharePartition, { how, letters, isDryRun }: Marking): Promise<MarkOutcome[] | undefined> {
    const { host } = share;
    const offsets = letters.map(({ offset }) => offset);
    const originals = await new RequestReader(host).each(offsets, originalOf);
    if (!host.isCurrent()) return undefined;
    const room = how === 'retried' ? WAITING_SHARE * share.waitingMax - host.state.unfinished.size : Infinity;
    const accepted: MarkedLetter[] = [];
    const outcomes = originals.map((original, at): MarkOutcome => {
      const letter = { ...letters[at]!, runAtMs: typeof original === 'string' ? undefined : original.runAtMs };
      const outcome = judge(share, letter, how, original);
      if (outcome !== 'accepted') return outcome;
      if (accepted.length >= room) return 'tooManyWaiting';
      accepted.push(letter);
      return outcome;
    });
    if (isDryRun) return outcomes;
    if (outcomes.includes('tooManyMarks')) this.limit.rejected(`group ${shortened(host.groupId)}`);
    return accepted.length === 0 || (await share.mark(how, accepted)) === ErrorCode.NONE ? outcomes : undefined;
  }
}

function judge(
  share: SharePartition,
  letter: NamedLetter & MarkedLetter,
  how: Handling,
  original: Original | Missing,
): MarkOutcome {
  const { state, log } = share.host;
  // A topic that is created again, and a recovery, reuse offsets. The marks there are then those of other jobs.
  if (letter.offset >= log.highWatermark || (typeof original !== 'string' && !isOf(letter, original)))
    return 'replaced';
  const outcome = state.judge(letter, how, log.logStartOffset);
  if (outcome !== 'accepted' || how === 'copied') return outcome;
  if (original === 'unreadable' || (original === 'gone' && how === 'retried')) return original;
  return how === 'retried' && dueMsIfAhead(share, letter.offset, letter.runAtMs) !== undefined ? 'early' : outcome;
}

function isOf({ checksum, timestamp }: NamedLetter, original: Original): boolean {
  return checksum < 0 ? original.timestamp <= timestamp + LETTER_CLOCK_SKEW_MS : checksum === original.checksum;
}

function originalOf(record: RecordCursor, batch: RecordBatch): Original {
  return { checksum: contentChecksum(record), timestamp: timestampAt(batch, record), runAtMs: timeOf(record) };
}
