/** The start offsets of share groups. v1 of the description adds the lag. */
import { defineApi } from '../api.ts';
import { array, bool, int16, int32, int64, string, struct, text, uuid } from '../schema.ts';

/** The records of one partition in a share group. The first four add up to the lag, and the others are totals. */
export interface ShareCounts {
  /** Available to the next member that fetches. */
  readonly waiting: number;
  /** Locked by a member. */
  readonly running: number;
  /** In the backoff between two attempts. */
  readonly delayed: number;
  /** Rejected or out of attempts, and waiting for their dead letters. */
  readonly archiving: number;
  readonly accepted: number;
  /** Failed attempts that were not a record's last. */
  readonly retried: number;
  /** Rejected or out of attempts, and archived. */
  readonly dead: number;
  /** Deleted from the log before they were processed. */
  readonly deleted: number;
}

/** What keeps a group from starting jobs: its pause, its rate limit or its limit on concurrency. */
export type ShareHold = 'pause' | 'rate' | 'concurrency';

/** The failed attempts that have one reason. The text, the offset and the time are those of the latest. */
export interface ShareFailure {
  /** The worker's own text, which is untrusted. It is empty if the member gave none. */
  readonly reason: string;
  readonly attempts: number;
  /** How many of these attempts were their record's last. */
  readonly dead: number;
  readonly offset: number;
  readonly timeMs: number;
}

const throttleTimeMs = int32('0+', { default: 0 });
const error = { errorCode: int16('0+'), errorMessage: text('0+', { nullable: '0+', default: null }) };
const topic = { topicName: string('0+'), topicId: uuid('0+') };
const count = int64('0+', { default: -1 });

export const describeShareGroupOffsetsApi = defineApi({
  key: 90,
  name: 'DescribeShareGroupOffsets',
  versions: '0-1',
  flexible: '0+',
  request: {
    groups: array('0+', {
      groupId: string('0+'),
      topics: array('0+', { topicName: string('0+'), partitions: array('0+', 'int32') }, { nullable: '0+' }),
    }),
    /** Flotilla's own tag, which Kafka skips. */
    includeFailures: bool('0+', { tag: 10_000 }),
  },
  response: {
    throttleTimeMs,
    groups: array('0+', {
      groupId: string('0+'),
      topics: array('0+', {
        ...topic,
        partitions: array('0+', {
          partitionIndex: int32('0+'),
          startOffset: int64('0+'),
          leaderEpoch: int32('0+'),
          lag: int64('1+', { default: -1, ignorable: true }),
          ...error,
          /** Flotilla's own tag, which other clients skip. From Kafka, all counts are -1. */
          counts: struct(
            '0+',
            {
              waiting: count,
              running: count,
              delayed: count,
              archiving: count,
              accepted: count,
              retried: count,
              dead: count,
              deleted: count,
            },
            { tag: 10_000 },
          ),
          /** They are sent only on request, and only to a client that may read the topic. */
          failures: array(
            '0+',
            { reason: string('0+'), attempts: count, dead: count, offset: int64('0+'), timeMs: int64('0+') },
            { tag: 10_001 },
          ),
          /** Many of the recent records were rejected or ran out of attempts. */
          isDying: bool('0+', { tag: 10_002 }),
          /** The delayed jobs that are not due. They are no part of the lag. */
          scheduled: int64('0+', { default: 0, tag: 10_003 }),
          /** How long the oldest available job has waited. It is sent only for topics with delayed delivery. */
          waitingMs: int64('0+', { default: -1, tag: 10_004 }),
          /** A {@link ShareHold}, or empty. A limit is named if it has made jobs wait within the last minute. */
          heldBy: string('0+', { default: '', tag: 10_005 }),
          /** How many of the dead records have been retried, discarded or resent. */
          handledDead: int64('0+', { default: 0, tag: 10_010 }),
          /** Several records have failed, and none has been accepted for a minute. */
          isFailing: bool('0+', { tag: 10_020 }),
        }),
      }),
      ...error,
    }),
  },
});

export const alterShareGroupOffsetsApi = defineApi({
  key: 91,
  name: 'AlterShareGroupOffsets',
  versions: '0',
  flexible: '0+',
  request: {
    groupId: string('0+'),
    topics: array('0+', {
      topicName: string('0+'),
      partitions: array('0+', { partitionIndex: int32('0+'), startOffset: int64('0+') }),
    }),
  },
  response: {
    throttleTimeMs,
    ...error,
    responses: array('0+', { ...topic, partitions: array('0+', { partitionIndex: int32('0+'), ...error }) }),
  },
});

export const deleteShareGroupOffsetsApi = defineApi({
  key: 92,
  name: 'DeleteShareGroupOffsets',
  versions: '0',
  flexible: '0+',
  request: { groupId: string('0+'), topics: array('0+', { topicName: string('0+') }) },
  response: { throttleTimeMs, ...error, responses: array('0+', { ...topic, ...error }) },
});
