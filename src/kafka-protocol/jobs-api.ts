/**
 * Flotilla's own API for the single jobs of a share group, which the leader of their partition serves. ApiVersions
 * omits it, and Kafka closes the connection, so clients first check that the broker is Flotilla.
 */
import { crc32c } from '../std/crc32c.ts';
import { type DecodedResponseOf, defineApi, type RequestOf } from './api.ts';
import type { LogRecord } from './records.ts';
import { array, bool, bytes, int16, int32, int64, string, text } from './schema.ts';

/** The most jobs or letters in a request, and in its response. */
export const JOBS_MAX = 500;
/** A response has at most so many bytes of a job's key, id and value. */
export const JOB_EXCERPT_BYTES = 512;

export const JOBS_ACTIONS = [
  /** Names the share groups that have started in the partition. */
  'groups',
  /** Returns up to `limit` jobs in one `state` that match the filters, from `offset` on. */
  'list',
  /** Returns the job at `offset`. */
  'describe',
  /** Tells which of the `letters` are handled, without reading any record. */
  'check',
  /** Marks the `letters` with `how`, and retries their jobs if that is what it says. */
  'mark',
  /** Drops the marks that only letters from before `oldestLetterMs` need. */
  'forget',
  /** Appends the `records` of the `letters`, and marks those in the same entry. It needs feature level 18. */
  'copy',
  /** Takes back the marks `discarded` and `resent` of the `letters`. It needs feature level 18. */
  'reopen',
] as const;

export const LISTED_STATES = ['running', 'retrying', 'scheduled'] as const;
export type ListedState = (typeof LISTED_STATES)[number];

/** A leader calls a job dead only while it waits for its dead letter. After that, the job is finished. */
export type LeaderJobState = ListedState | 'waiting' | 'dead' | 'finished' | 'cancelled' | 'deleted';

/**
 * What can be done with a dead letter. Stored by position. `copied` says that its record has been appended.
 * `resent` is the mark of a client that was about to append it, and may not have.
 */
export const HANDLINGS = ['retried', 'discarded', 'resent', 'copied'] as const;
export type Handling = (typeof HANDLINGS)[number];

export type MarkRejection =
  /** The job's letter is written, but the job is not archived yet. */
  | 'archiving'
  /** The group was reset, and has yet to finish the job. */
  | 'unfinished'
  /** The job's time is still ahead. */
  | 'early'
  | 'gone'
  | 'unreadable'
  /** The record at the job's offset is not the letter's. */
  | 'replaced'
  | 'tooManyWaiting'
  | 'tooManyMarks'
  /** A copy would come after the later records of its key, in an ordered group or a compacted topic. */
  | 'mayUndo'
  /** The topic does not take the copy. */
  | 'keyless'
  | 'tooLarge';

/** `accepted` means that this request has marked the letter, or could. A handling is that of an earlier request. */
export type MarkOutcome = 'accepted' | Handling | MarkRejection;

const nullable = { nullable: '0+', default: null } as const;

export const jobsApi = defineApi({
  key: 10_008,
  name: 'Jobs',
  versions: '0',
  flexible: '0+',
  isPrivate: true,
  request: {
    action: string('0+'),
    groupId: string('0+', { default: '' }),
    topic: string('0+'),
    partition: int32('0+'),
    state: string('0+', { default: '' }),
    offset: int64('0+', { default: 0 }),
    limit: int32('0+', { default: 0 }),
    how: string('0+', { default: '' }),
    isDryRun: bool('0+', { default: false }),
    /** In ascending order of their jobs' offsets, and at most one for each job, except in a check. */
    letters: array(
      '0+',
      {
        offset: int64('0+'),
        round: int32('0+'),
        timestamp: int64('0+'),
        /** See {@link contentChecksum}. It is -1 if the letter has no copy of its record. */
        checksum: int64('0+'),
      },
      { default: [] },
    ),
    oldestLetterMs: int64('0+', { default: 0 }),
    /** One for each of the letters. */
    records: array(
      '0+',
      {
        key: bytes('0+', nullable),
        value: bytes('0+', nullable),
        headers: array('0+', { key: string('0+'), value: bytes('0+', nullable) }),
      },
      { tag: 0, default: [] },
    ),
    /** Appends a copy even if it may undo later records of its key. */
    isForced: bool('0+', { tag: 1, default: false }),
    /** The whole key that a listed job must have. It needs Read on the topic. */
    key: bytes('0+', { ...nullable, tag: 2 }),
    /** The same for the job's id. */
    id: bytes('0+', { ...nullable, tag: 3 }),
    /** The earliest time at which a listed job may be due, or -1. Only for the state `scheduled`. */
    dueFromMs: int64('0+', { tag: 4, default: -1 }),
    /** The time before which it must be due, or -1. */
    dueUntilMs: int64('0+', { tag: 5, default: -1 }),
  },
  response: {
    throttleTimeMs: int32('0+', { default: 0 }),
    errorCode: int16('0+', { default: 0 }),
    errorMessage: text('0+', nullable),
    groupIds: array('0+', 'string', { default: [] }),
    jobs: array(
      '0+',
      {
        offset: int64('0+'),
        state: string('0+'),
        /** Those that have begun since the job was added or last retried. It is -1 once the job is finished. */
        attempts: int32('0+'),
        /** The member that runs it. */
        memberId: string('0+', nullable),
        /** When it started to run, or last failed. */
        sinceMs: int64('0+', { default: -1 }),
        /** When it is due. */
        nextMs: int64('0+', { default: -1 }),
        /** How many of its dead letters are handled, and how the last one was. */
        rounds: int32('0+'),
        how: string('0+', nullable),
        /** The remaining fields need Read on the topic. */
        reason: string('0+', nullable),
        hasRecord: bool('0+', { default: false }),
        id: bytes('0+', nullable),
        key: bytes('0+', nullable),
        value: bytes('0+', nullable),
      },
      { default: [] },
    ),
    /** Where the list continues, or -1 at its end. A page can have fewer jobs than the limit, or none. */
    nextOffset: int64('0+', { default: -1 }),
    /** One for each letter. The leader may stop early, and the client then sends the rest again. */
    outcomes: array('0+', 'string', { default: [] }),
    /** Confirms that the list has only jobs that match. A broker skips the tagged fields that it does not know. */
    isFiltered: bool('0+', { tag: 0, default: false }),
  },
});

export type JobsRequest = RequestOf<typeof jobsApi>;
export type JobsResponse = DecodedResponseOf<typeof jobsApi>;
export type NamedLetter = JobsRequest['letters'][number];
export type CopiedRecord = JobsRequest['records'][number];
export type ListFilter = Pick<JobsRequest, 'key' | 'id' | 'dueFromMs' | 'dueUntilMs'>;

export function filtersByContent({ key, id }: ListFilter): boolean {
  return key !== null || id !== null;
}

export function filtersByTime({ dueFromMs, dueUntilMs }: ListFilter): boolean {
  return dueFromMs >= 0 || dueUntilMs >= 0;
}

/** Tells a letter's record from another one that has taken over its offset. */
export function contentChecksum({ key, value }: Pick<LogRecord, 'key' | 'value'>): number {
  return [key, value].reduce((checksum, part) => (part === null ? checksum : crc32c(part, checksum)), 0) >>> 0;
}
