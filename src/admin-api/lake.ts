/** The commands of `flotilla lake`. The leader of a topic's partition 0 exports the topic. */

import { lakeApi } from '../kafka-protocol/command-api.ts';
import { as, defineCommand } from './command.ts';
import { flag, integer, option, text } from './options.ts';

const ALTERS = { api: lakeApi, at: 'topic', needs: 'alterTopic', options: {} } as const;
const LONG = { ...ALTERS, isLong: true };
const TARGET = option<RewindTarget>(
  'earliest, latest, or offsets by partition',
  (to) => to === 'earliest' || to === 'latest' || (to instanceof Object && Object.values(to).every(integer.accepts)),
);

export const LAKE = {
  status: defineCommand({
    api: lakeApi,
    name: 'status',
    at: 'broker',
    needs: 'describe',
    options: {},
    result: as<{ readonly exports: readonly Export[] }>(),
  }),
  trigger: defineCommand({ ...ALTERS, name: 'trigger', result: as<object>() }),
  rewind: defineCommand({
    ...ALTERS,
    name: 'rewind',
    options: { to: TARGET, isConfirmed: flag },
    result: as<Rewind>(),
  }),
  /** The reasons quote from records. */
  rejects: defineCommand({ ...LONG, name: 'rejects', needs: 'readTopic', result: as<RejectsSummary>() }),
  duplicates: defineCommand({
    ...LONG,
    name: 'duplicates',
    needs: 'readTopic',
    options: { field: text },
    result: as<Duplicates>(),
  }),
  replay: defineCommand({ ...LONG, name: 'replay', result: as<Replay>() }),
  verify: defineCommand({
    ...LONG,
    name: 'verify',
    result: as<{ readonly partitions: readonly VerifiedPartition[] }>(),
  }),
};

/** The counters begin when this broker begins to export the topic. */
export interface Export
  extends Omit<ExportStatus, 'next'>,
    Readonly<Record<'rows' | 'bytes' | 'rejects' | 'commits' | 'lostRecords', number>> {
  readonly next: Readonly<Record<string, number>>;
  /** The newest first. */
  readonly lastCommits: readonly ExportCommit[];
}

export interface ExportCommit {
  readonly timeMs: number;
  readonly rows: number;
  readonly bytes: number;
  /** From reading its first record to the end of the commit, including retries. */
  readonly durationMs: number;
}

/** What an exporter tells of itself, for operators and metrics. */
export interface ExportStatus {
  readonly topic: string;
  /** Where the table is; undefined before it was opened. */
  readonly location: string | undefined;
  readonly state: 'running' | 'paused' | 'failing';
  /** Why the last attempt failed, if it did. */
  readonly problem: string | undefined;
  readonly next: ReadonlyMap<number, number>;
  readonly lagRecords: number;
  /** How old the oldest record may be that is not in the table; 0 if all are, as of a recent cycle. */
  readonly lagMs: number;
  /** The table has everything acknowledged before this time. Undefined before the first commit. */
  readonly completeUntilMs: number | undefined;
  /** The rows in the files of the dead-letter table. */
  readonly deadLetters: number;
  /** This exporter has rejected a record within the last hour. */
  readonly isRejecting: boolean;
  /** JSON fields that are not exported, because their columns were dropped. */
  readonly omittedFields: readonly string[];
  readonly splitFields: readonly SplitField[];
  /** The topic's `iceberg.mode`, if the table was created with the other one. */
  readonly ignoredMode?: string | undefined;
}

/** A JSON field whose integers are in one column, and whose fractions are in another. */
export interface SplitField {
  readonly field: string;
  readonly columns: readonly string[];
  /** A {@link SplitReason}, or one that a later release has added. */
  readonly reason: string;
}

const SPLIT_REASONS = {
  fixed: 'the type of the first column is fixed',
  large: 'the table was too large to rewrite',
  inexact: 'a double could round some of its integers',
  shared: 'another engine had added files, deletes or a branch to the table',
  failed: 'the table could not be rewritten',
} as const;

export type SplitReason = keyof typeof SPLIT_REASONS;

export function describeSplit({ field, columns, reason }: SplitField): string {
  const why = SPLIT_REASONS[reason as SplitReason] ?? SPLIT_REASONS.failed;
  return `Field ${field} has its integers in column ${columns[0]} and its fractions in ${columns[1]}, because ${why}`;
}

/** Offsets by partition, or one end of all. */
export type RewindTarget = 'earliest' | 'latest' | Readonly<Record<string, number>>;

/** What becomes of records when the export goes on from other offsets. */
export interface Rewind {
  /** They are exported again: unless their rows were deleted, they are in the table twice. */
  readonly repeated: number;
  /** They are never exported. */
  readonly skipped: number;
}

export interface Replay {
  /** Records that are in the table now. */
  readonly replayed: number;
  /** Those that still do not fit. */
  readonly rejects: number;
}

export interface VerifiedPartition {
  readonly partition: number;
  readonly first: number;
  /** Exclusive. */
  readonly next: number;
  readonly rows: number;
  readonly rejects: number;
  readonly lost: number;
  /** Offsets without a record to export: markers, aborted and compacted records. */
  readonly empty: number;
  /** Records whose rows or rejects were deleted by other engines. */
  readonly deleted: number;
  /** How many of `rows`, `rejects` and `deleted` belong to earlier topics with the same name. */
  readonly earlier: number;
  /** Rows whose offset is there already. */
  readonly duplicates: number;
  readonly missing: number;
  /** Other engines deleted this many rows, which may be among the missing ones. */
  readonly perhapsDeleted: number;
  /** Some of the missing offsets, or of the deleted ones if none are missing. */
  readonly gaps: readonly { readonly from: number; readonly to: number }[];
}

/** The rows of a table, compared by one field. */
export interface Duplicates {
  readonly rows: number;
  /** These rows are not compared. */
  readonly withoutValue: number;
  /** A value that is in three rows counts twice. */
  readonly duplicates: number;
  readonly examples: readonly DuplicateRow[];
}

export interface DuplicateRow {
  readonly value: string;
  readonly partition: number;
  readonly offset: number;
}

/** What waits in the table of a topic's rejects. */
export interface RejectsSummary {
  /** The most frequent first. */
  readonly reasons: readonly RejectReason[];
  /** False: there are more rejects than were counted. */
  readonly isComplete: boolean;
}

export interface RejectReason {
  /** As given for the oldest record, which `partition` and `offset` name. */
  readonly reason: string;
  readonly partition: number;
  readonly offset: number;
  readonly records: number;
  /** Timestamps of the records. */
  readonly firstMs: number;
  readonly lastMs: number;
}
