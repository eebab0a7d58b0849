/**
 * A step in the life of some records in a share group, as commands and checkpoints store it.
 *
 *     settlement = from int64 | to int64 | outcome int8 | deliveries uvarint | details
 *
 * Details follow only if bit 6 of the outcome is set.
 */
import { assert } from '../../../std/assert.ts';
import type { OffsetRange } from '../../../std/offset-range.ts';
import type { Layout } from '../../calls/binary.ts';

/** Stored by position. */
const OUTCOMES = [
  'accepted',
  // The offset has no record to deliver.
  'skipped',
  // The record is dead, and needs no dead letter any more.
  'archived',
  // The attempt has failed, and another one follows.
  'released',
  // These two wait for their dead letters.
  'rejected',
  'exhausted',
  // A member holds the lock, and keeps it under the next leader.
  'leased',
  // The lock has ended, and does not count as an attempt.
  'returned',
] as const;
export type ShareOutcome = (typeof OUTCOMES)[number];

export interface Details {
  /** The holder of a lease. */
  readonly memberId: string;
  /** Why the attempt failed. It is stored only until the dead letter is written. */
  readonly reason: string;
  /**
   * The delay before the next attempt, or -1 for the group's backoff. For a lease that holds a key, it is the lease's
   * duration.
   */
  readonly delayMs: number;
  /** The record has one attempt left after its member died or hung, and may have been the cause. */
  readonly isSuspect: boolean;
}

export interface Settlement extends OffsetRange {
  readonly outcome: ShareOutcome;
  /** The attempts that have been made, including that of a lease. */
  readonly deliveries: number;
  readonly details: Details;
}

export const NO_DETAILS: Details = { memberId: '', reason: '', delayMs: -1, isSuspect: false };

const HAS_DETAILS = 0x40;
/** A command can have hundreds of these, for which `struct` is too slow. */
const DETAILS: Layout<Details> = {
  write(writer, { memberId, reason, delayMs, isSuspect }) {
    writer.compactString(memberId);
    writer.compactString(reason);
    writer.int32(delayMs);
    writer.bool(isSuspect);
  },
  read: (reader) => ({
    memberId: reader.compactString(),
    reason: reader.compactString(),
    delayMs: reader.int32(),
    isSuspect: reader.bool(),
  }),
};

export const settlement: Layout<Settlement> = {
  write(writer, { from, to, outcome, deliveries, details }) {
    const hasDetails = !areSameDetails(details, NO_DETAILS);
    writer.int64(from);
    writer.int64(to);
    writer.int8(OUTCOMES.indexOf(outcome) | (hasDetails ? HAS_DETAILS : 0));
    writer.uvarint(deliveries);
    if (hasDetails) DETAILS.write(writer, details);
  },
  read(reader) {
    const from = reader.int64();
    const to = reader.int64();
    const code = reader.int8();
    const outcome = OUTCOMES[code & ~HAS_DETAILS];
    assert(outcome !== undefined, 'A record of a share group has an unknown outcome');
    const deliveries = reader.uvarint();
    return { from, to, outcome, deliveries, details: code & HAS_DETAILS ? DETAILS.read(reader) : NO_DETAILS };
  },
};

export function areSameDetails(some: Details, other: Details): boolean {
  return (
    some.memberId === other.memberId &&
    some.reason === other.reason &&
    some.delayMs === other.delayMs &&
    some.isSuspect === other.isSuspect
  );
}
