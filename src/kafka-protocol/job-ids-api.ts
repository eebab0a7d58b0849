/**
 * Flotilla's own API for the job that has an id. The leader of its partition serves it from feature level 18 on. Other
 * brokers close the connection.
 */
import { type DecodedResponseOf, defineApi, type RequestOf, type ResponseOf } from './api.ts';
import { array, bool, bytes, int16, int32, int64, string, text, uuid } from './schema.ts';

export const JOB_ID_ACTIONS = [
  /** Returns the offset of the job that has the id. */
  'find',
  /** Returns its state and its record too. */
  'get',
  /** Cancels the job at `offset`, if it has the id. A repeated or late request therefore hits no newer job. */
  'cancel',
  /** Counts the cancelled jobs from `offset` on, and lists the first of them. It needs no `hash`. */
  'listCancelled',
] as const;

/** `listCancelled` lists those within so many offsets. */
export const LISTED_OFFSETS = 10_000;

/** A job is `finished` once it is accepted or dead, and is found only until the window of its id ends. */
export type FoundState = 'scheduled' | 'waiting' | 'running' | 'retrying' | 'finished';
export type CancelOutcome = 'cancelled' | 'running' | 'not-found';

export const jobIdsApi = defineApi({
  key: 10_009,
  name: 'JobIds',
  versions: '0',
  flexible: '0+',
  isPrivate: true,
  request: {
    action: string('0+'),
    topic: string('0+'),
    partition: int32('0+'),
    /** With another topic id or number of partitions, the error is INVALID_PARTITIONS. */
    topicId: uuid('0+'),
    partitionCount: int32('0+'),
    /** As in id-claims.ts. */
    hash: bytes('0+'),
    /** Without it, `get` reports the group that has got furthest. */
    groupId: string('0+', { default: '' }),
    offset: int64('0+', { default: -1 }),
    /** An earlier request may have cancelled the job. Otherwise a job that is cancelled already is `not-found`. */
    isRepeated: bool('0+', { default: false }),
  },
  response: {
    throttleTimeMs: int32('0+', { default: 0 }),
    errorCode: int16('0+', { default: 0 }),
    errorMessage: text('0+', { nullable: '0+', default: null }),
    /** It is -1 if no job has the id. */
    offset: int64('0+', { default: -1 }),
    /** A {@link FoundState}, or a {@link CancelOutcome}. */
    state: string('0+', { default: '' }),
    /** It is -1 once the job is finished. */
    attempts: int32('0+', { default: -1 }),
    /** When the job or its next attempt is due. */
    nextMs: int64('0+', { default: -1 }),
    /** The offset of the started job that this one waits for. */
    predecessor: int64('0+', { default: -1 }),
    /** Such a job is found while its last attempt runs. */
    isCancelled: bool('0+', { default: false }),
    /** A batch of the job's record alone, unless that is deleted. */
    batch: bytes('0+', { nullable: '0+', default: null }),
    cancelledCount: int64('0+', { default: 0 }),
    cancelled: array('0+', { from: int64('0+'), to: int64('0+') }, { default: [] }),
  },
});

export type JobIdsRequest = RequestOf<typeof jobIdsApi>;
export type JobIdsResponse = ResponseOf<typeof jobIdsApi>;
export type DecodedJobIdsResponse = DecodedResponseOf<typeof jobIdsApi>;
