/** The replicated state of a partition's share groups. */

import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { binary, compactString, int64, type Layout, list, repeated, struct } from '../../calls/binary.ts';
import { delayBlock } from './delay-block.ts';
import { LetterMarks, markedRange } from './letter-marks.ts';
import type { OffsetsView, ValuedRange } from './offset-ranges.ts';
import { offsetSet } from './offset-set.ts';
import { settlement } from './settlement.ts';
import type { ShareChange } from './share-command.ts';
import { awaitsAttempt, type LastAttempt, ShareState } from './share-state.ts';
import { joinTraits, NO_TRAITS, shareTraits } from './share-traits.ts';
import { Successors } from './successors.ts';

export const SHARE_GROUPS_PER_PARTITION_MAX = 100;

const NO_BYTES = new Uint8Array(0);
/** A settlement, and its time (int64). */
const UNFINISHED: Layout<ValuedRange<LastAttempt>> = {
  write(writer, { from, to, value: { outcome, deliveries, details, atMs } }) {
    settlement.write(writer, { from, to, outcome, deliveries, details });
    writer.int64(atMs);
  },
  read(reader) {
    const { from, to, outcome, deliveries, details } = settlement.read(reader);
    return { from, to, value: { outcome, deliveries, details, atMs: reader.int64() } };
  },
};
const PROGRESS = struct({
  groupId: compactString,
  epoch: int64,
  nextOffset: int64,
  metadataIndex: int64,
  totals: struct({ accepted: int64, retried: int64, dead: int64, deleted: int64 }),
  unfinished: list(UNFINISHED),
});
const BLOCKS = list(delayBlock);
const TRAITS = struct({ traits: shareTraits, skippedTo: int64 });
const IDS = struct({ cancelledInBlocks: offsetSet, successors: Successors.layout });
const MARKS = struct({ handledCount: int64, ranges: list(markedRange) });
/**
 * A negated epoch says that blocks of delayed jobs follow the group's progress.
 * The marks of dead letters follow if the next offset is stored as -1 minus itself. From level 18, the group's traits
 * follow if the count of accepted records is stored in that way, and its cancelled jobs and successors if that of
 * retried records is.
 */
const GROUP: Layout<readonly [groupId: string, ShareState]> = {
  write(writer, [groupId, state]) {
    const blocks = state.blocks.all.map(({ value }) => value);
    const epoch = blocks.length > 0 ? -state.epoch : state.epoch;
    const hasMarks = state.marks.rangeCount > 0 || state.handledCount > 0;
    const nextOffset = hasMarks ? -1 - state.nextOffset : state.nextOffset;
    const hasTraits = state.traits !== NO_TRAITS || state.skippedTo > 0;
    const hasIds = state.cancelledInBlocks.size + state.successors.waiting.size > 0;
    const totals = { ...state.totals };
    if (hasTraits) totals.accepted = -1 - totals.accepted;
    if (hasIds) totals.retried = -1 - totals.retried;
    PROGRESS.write(writer, { groupId, ...state, epoch, nextOffset, totals, unfinished: state.unfinished.all });
    if (blocks.length > 0) BLOCKS.write(writer, blocks);
    if (hasMarks) MARKS.write(writer, { handledCount: state.handledCount, ranges: state.marks.all });
    if (hasTraits) TRAITS.write(writer, state);
    if (hasIds) IDS.write(writer, state);
  },
  read(reader) {
    const { groupId, epoch, nextOffset, metadataIndex, totals, unfinished } = PROGRESS.read(reader);
    const state = new ShareState(Math.abs(epoch), nextOffset < 0 ? -1 - nextOffset : nextOffset, totals);
    state.metadataIndex = metadataIndex;
    for (const range of unfinished) state.unfinished.set(range, range.value);
    if (epoch < 0) for (const block of BLOCKS.read(reader)) state.blocks.set(block, block);
    if (nextOffset < 0) {
      const { handledCount, ranges } = MARKS.read(reader);
      state.handledCount = handledCount;
      state.marks = new LetterMarks(ranges);
    }
    if (totals.accepted < 0) {
      state.totals.accepted = -1 - totals.accepted;
      Object.assign(state, TRAITS.read(reader));
    }
    if (totals.retried < 0) {
      state.totals.retried = -1 - totals.retried;
      Object.assign(state, IDS.read(reader));
    }
    return [groupId, state];
  },
};
const STORED = binary(repeated(GROUP));

interface LogBounds {
  readonly startOffset: number;
  readonly endOffset: number;
}

export class PartitionShares {
  readonly #groups = new Map<string, ShareState>();

  static decode(bytes: Uint8Array): PartitionShares {
    const shares = new PartitionShares();
    for (const [groupId, state] of STORED.decode(bytes)) shares.#groups.set(groupId, state);
    return shares;
  }

  get groups(): ReadonlyMap<string, ShareState> {
    return this.#groups;
  }

  /** Empty if there are no groups. */
  encode(): Uint8Array {
    if (this.#groups.size === 0) return NO_BYTES;
    return STORED.encode([...this.#groups]);
  }

  apply(
    change: ShareChange,
    index: number,
    { startOffset, endOffset }: LogBounds,
    cancelled?: OffsetsView<true>,
  ): ErrorCode {
    const known = this.#groups.get(change.groupId);
    switch (change.kind) {
      case 'settle':
        if (known?.epoch !== change.epoch) return ErrorCode.INVALID_RECORD_STATE;
        if (change.settlements.some(({ to }) => to > endOffset)) return ErrorCode.INVALID_REQUEST;
        for (const each of change.settlements) known.settle(each, change.atMs);
        // A record that was deleted during its lease can get no further attempt.
        if (change.settlements.some((each) => each.from < startOffset && awaitsAttempt(each)))
          known.moveLogStart(startOffset, change.atMs);
        known.metadataIndex = change.metadataIndex;
        return ErrorCode.NONE;
      case 'reschedule':
        if (known?.epoch !== change.epoch) return ErrorCode.INVALID_RECORD_STATE;
        if (change.logStartOffset !== startOffset) return ErrorCode.OFFSET_OUT_OF_RANGE;
        known.reschedule(change, change.atMs, cancelled);
        known.metadataIndex = change.metadataIndex;
        return ErrorCode.NONE;
      case 'mark':
        if (known?.epoch !== change.epoch) return ErrorCode.INVALID_RECORD_STATE;
        if (change.letters.some((letter) => known.judge(letter, change.how, startOffset) !== 'accepted'))
          return ErrorCode.INVALID_RECORD_STATE;
        for (const letter of change.letters) known.mark(letter, change.how, change.atMs);
        return ErrorCode.NONE;
      case 'forgetMarks':
        for (const range of known?.marksBefore(change.beforeMs) ?? []) known!.marks.forget(range);
        return ErrorCode.NONE;
      case 'addTraits':
        if (known !== undefined) known.traits = joinTraits(known.traits, change.traits);
        return ErrorCode.NONE;
      case 'loseLetters':
        known?.loseLetters(change.count, change.atMs);
        return ErrorCode.NONE;
      case 'delete':
        this.#groups.delete(change.groupId);
        return ErrorCode.NONE;
      default: {
        if (known === undefined && this.#groups.size >= SHARE_GROUPS_PER_PARTITION_MAX)
          return ErrorCode.POLICY_VIOLATION;
        if (known !== undefined && change.kind !== 'reset') return ErrorCode.NONE;
        const offset = Math.max(startOffset, Math.min(change.offset, endOffset));
        const state = new ShareState(index, offset);
        state.marks = known?.marks ?? state.marks;
        state.traits = known?.traits ?? state.traits;
        if (change.kind === 'startLater') state.skippedTo = offset;
        this.#groups.set(change.groupId, state);
        return ErrorCode.NONE;
      }
    }
  }

  moveLogStart(to: number, atMs: number): void {
    for (const state of this.#groups.values()) state.moveLogStart(to, atMs);
  }
}
