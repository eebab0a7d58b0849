/** Decides whether a dead letter can be marked. A letter is only a client's claim, so the log decides. */
import { standInFor } from '../../../broker/partition/shares/letter-marks.ts';
import type { MarkedLetter, ShareState } from '../../../broker/partition/shares/share-state.ts';
import { LETTER_CLOCK_SKEW_MS } from '../../../kafka-protocol/dead-letter-headers.ts';
import {
  contentChecksum,
  type Handling,
  type MarkOutcome,
  type NamedLetter,
} from '../../../kafka-protocol/jobs-api.ts';
import type { RecordBatch } from '../../../kafka-protocol/record-batch.ts';
import type { RecordCursor } from '../../../kafka-protocol/record-cursor.ts';
import { timestampAt } from '../../../kafka-protocol/records.ts';
import { timeOf } from '../scheduler/job-reader.ts';
import type { SharePartition } from '../share-partition.ts';
import { dueMsIfAhead } from './job-status.ts';
import { type Missing, RequestReader } from './read-records.ts';

interface Original {
  readonly checksum: number;
  readonly timestamp: number;
  readonly runAtMs: number | undefined;
}

export interface FoundLetter {
  /** Where its mark belongs. */
  readonly letter: MarkedLetter;
  readonly record: 'present' | 'replaced' | Missing;
}

/** Compares the first letters with their records, as far as a request's budget lasts. */
export async function findRecords({ host }: SharePartition, letters: readonly NamedLetter[]): Promise<FoundLetter[]> {
  const offsets = letters.map(({ offset }) => offset);
  const originals = await new RequestReader(host).each(offsets, originalOf);
  return originals.map((original, at): FoundLetter => {
    const letter = letters[at]!;
    const isMissing = typeof original === 'string';
    const standIn = { ...standInFor(letter), runAtMs: undefined };
    // A topic that is created again, and a recovery, reuse offsets. The marks there are then those of other jobs.
    const isReplaced = letter.offset >= host.log.highWatermark || (!isMissing && !isOf(letter, original));
    if (isReplaced || host.state.marks.handlingOf(standIn) !== undefined)
      return { letter: standIn, record: 'replaced' };
    const { offset, round } = letter;
    if (isMissing) return { letter: { offset, round, runAtMs: undefined }, record: original };
    return { letter: { offset, round, runAtMs: original.runAtMs }, record: 'present' };
  });
}

export function judge(share: SharePartition, { letter, record }: FoundLetter, how: Handling): MarkOutcome {
  const { state, log } = share.host;
  if (record === 'replaced' && how === 'retried') return state.marks.handlingOf(letter) ?? record;
  const outcome = state.judge(letter, how, log.logStartOffset);
  if (outcome !== 'accepted' || how === 'copied') return outcome;
  if (record === 'unreadable' || (record === 'gone' && how === 'retried')) return record;
  return how === 'retried' && dueMsIfAhead(share, letter.offset, letter.runAtMs) !== undefined ? 'early' : outcome;
}

/** What is known without reading the letter's record. */
export function handlingOf({ marks }: ShareState, letter: NamedLetter): Handling | undefined {
  return marks.handlingOf(standInFor(letter)) ?? marks.handlingOf(letter);
}

function isOf({ checksum, timestamp }: NamedLetter, original: Original): boolean {
  return checksum < 0 ? original.timestamp <= timestamp + LETTER_CLOCK_SKEW_MS : checksum === original.checksum;
}

function originalOf(record: RecordCursor, batch: RecordBatch): Original {
  return { checksum: contentChecksum(record), timestamp: timestampAt(batch, record), runAtMs: timeOf(record) };
}
