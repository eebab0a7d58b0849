/**
 * ShareFetch and ShareAcknowledge, the requests of a share session. v2 adds renewals and the exact record limit. The
 * tags are Flotilla's own, and other brokers skip them. docs/internals/queues.md explains them.
 */
import { defineApi, type RequestOf, type ResponseOf } from '../api.ts';
import { array, bool, int8, int16, int32, int64, records, string, struct, text, uuid } from '../schema.ts';

/** A gap is an acquired offset that has no record. */
export const ACKNOWLEDGE_TYPE = { gap: 0, accept: 1, release: 2, reject: 3, renew: 4 } as const;
export const ACQUIRE_MODE = { batchOptimized: 0, recordLimit: 1 } as const;
export const SHARE_SESSION_EPOCH = { open: 0, close: -1 } as const;

/** The position of `normal` among the priorities. */
export const NORMAL_RANK = 1;

const OWN = { tag: 10_000 } as const;

const session = {
  groupId: string('0+', { nullable: '0+', default: null }),
  memberId: string('0+', { nullable: '0+' }),
  shareSessionEpoch: int32('0+'),
};
const lockedRange = { firstOffset: int64('0+'), lastOffset: int64('0+'), deliveryCount: int16('0+') };
const topics = array('0+', {
  topicId: uuid('0+'),
  partitions: array('0+', {
    partitionIndex: int32('0+'),
    /** Each has one type for all of its offsets, or one for each. */
    acknowledgementBatches: array('0+', {
      firstOffset: int64('0+'),
      lastOffset: int64('0+'),
      acknowledgeTypes: array('0+', 'int8'),
      /** The details of a release or a rejection. */
      failure: struct(
        '0+',
        {
          reason: string('0+'),
          delayMs: int32('0+', { default: -1 }),
          isAttempt: bool('0+', { default: true }),
          /** The job has attempts of its own, which replace the group's limit. */
          hasAttemptsLeft: bool('0+', { tag: 0, default: false }),
        },
        OWN,
      ),
    }),
    /** All leases that the member knows of. It gives up any others. Only a fetch can claim them. */
    claimedRecords: array('0+', lockedRange, { ...OWN, nullable: '0+', default: null }),
    /** The leader epoch that the member knew when it made the claim. */
    claimEpoch: int32('0+', { tag: OWN.tag + 1, default: -1 }),
  }),
});
const error = { errorCode: int16('0+'), errorMessage: text('0+', { nullable: '0+', default: null }) };
const currentLeader = struct('0+', { leaderId: int32('0+'), leaderEpoch: int32('0+') });
const nodeEndpoints = array('0+', {
  nodeId: int32('0+'),
  host: string('0+'),
  port: int32('0+'),
  rack: string('0+', { nullable: '0+', default: null }),
});

export const shareFetchApi = defineApi({
  key: 78,
  name: 'ShareFetch',
  versions: '1-2',
  flexible: '0+',
  request: {
    ...session,
    maxWaitMs: int32('0+'),
    minBytes: int32('0+'),
    maxBytes: int32('0+', { default: 0x7fffffff }),
    maxRecords: int32('0+'),
    batchSize: int32('0+'),
    shareAcquireMode: int8('2+', { default: 0 }),
    isRenewAck: bool('2+', { default: false }),
    topics,
    forgottenTopicsData: array('0+', { topicId: uuid('0+'), partitions: array('0+', 'int32') }),
    worker: struct('0+', { takesLeases: bool('0+'), takesSuspect: bool('0+') }, OWN),
  },
  response: {
    throttleTimeMs: int32('0+', { default: 0 }),
    ...error,
    acquisitionLockTimeoutMs: int32('0+', { default: 0 }),
    responses: array('0+', {
      topicId: uuid('0+'),
      partitions: array('0+', {
        partitionIndex: int32('0+'),
        ...error,
        acknowledgeErrorCode: int16('0+'),
        acknowledgeErrorMessage: text('0+', { nullable: '0+', default: null }),
        currentLeader,
        records: records('0+'),
        acquiredRecords: array('0+', { ...lockedRange, isSuspect: bool('0+', OWN) }),
        /** The claimed records that the member does hold. */
        keptRecords: array('0+', lockedRange, OWN),
      }),
    }),
    nodeEndpoints,
    worker: struct(
      '0+',
      {
        /** How long a lease lasts. It is 0 if the broker gives none, and the other fields then mean nothing. */
        leaseMs: int32('0+'),
        deliveryLimit: int16('0+'),
        /** Another fetch would get records at once. */
        hasRecords: bool('0+'),
        hasSuspects: bool('0+'),
        /** The highest priority among those records, from 0 for `high`. */
        rank: int8('0+', { tag: 0, default: NORMAL_RANK }),
      },
      OWN,
    ),
  },
});

export const shareAcknowledgeApi = defineApi({
  key: 79,
  name: 'ShareAcknowledge',
  versions: '1-2',
  flexible: '0+',
  request: { ...session, isRenewAck: bool('2+', { default: false }), topics },
  response: {
    throttleTimeMs: int32('0+', { default: 0 }),
    ...error,
    acquisitionLockTimeoutMs: int32('2+', { ignorable: true }),
    responses: array('0+', {
      topicId: uuid('0+'),
      partitions: array('0+', { partitionIndex: int32('0+'), ...error, currentLeader }),
    }),
    nodeEndpoints,
  },
});

export interface LockedRange {
  readonly firstOffset: number;
  readonly lastOffset: number;
  readonly deliveryCount: number;
}

export type ShareFetchRequest = RequestOf<typeof shareFetchApi>;
export type ShareFetchResponse = ResponseOf<typeof shareFetchApi>;
export type ShareAcknowledgeRequest = RequestOf<typeof shareAcknowledgeApi>;
export type AcknowledgementBatch =
  ShareAcknowledgeRequest['topics'][number]['partitions'][number]['acknowledgementBatches'][number];
export type Failure = Omit<AcknowledgementBatch['failure'], 'hasAttemptsLeft'> & { readonly hasAttemptsLeft?: boolean };
