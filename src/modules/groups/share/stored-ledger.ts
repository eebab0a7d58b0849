/** What a share group has used of its rate limit and its limit on concurrency. The queues module keeps the accounts. */
import { array, type Fields, int32, int64, uuid } from '../../../kafka-protocol/schema.ts';

export interface StoredStarts {
  /** The age of the latest of these attempts, when the ledger was stored. */
  readonly ageMs: number;
  readonly count: number;
}

/** One partition's part of the limits. */
export interface LedgerRow {
  readonly topicId: string;
  readonly partition: number;
  readonly leaderEpoch: number;
  /** Changes whenever the leader starts to count again within its epoch. */
  readonly session: number;
  /** That of the latest request. */
  readonly sequence: number;
  /** The locked records. */
  readonly running: number;
  /** The permits that the leader may still use, including those of records that are on their way to a member. */
  readonly held: number;
  /** The leader's count of all its deliveries. */
  readonly started: number;
}

export interface StoredLedger {
  /** When it was stored, on the cluster's clock. */
  readonly atMs: number;
  /** The oldest first. */
  readonly starts: readonly StoredStarts[];
  readonly rows: readonly LedgerRow[];
}

export const ledgerFields = {
  atMs: int64('0+'),
  starts: array('0+', { ageMs: int64('0+'), count: int64('0+') }),
  rows: array('0+', {
    topicId: uuid('0+'),
    partition: int32('0+'),
    leaderEpoch: int32('0+'),
    session: int64('0+'),
    sequence: int64('0+'),
    running: int32('0+'),
    held: int32('0+'),
    started: int64('0+'),
  }),
} satisfies Fields;

/** The leaders of a restored cluster have other epochs, and report their own locks. Held permits may have been used. */
export function restoredLedger({ atMs, starts, rows }: StoredLedger): StoredLedger {
  const count = rows.reduce((sum, { held }) => sum + held, 0);
  return { atMs, starts: count > 0 ? [...starts, { ageMs: 0, count }] : starts, rows: [] };
}
