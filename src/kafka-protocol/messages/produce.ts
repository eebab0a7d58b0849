/**
 * v0-2 use old message formats and are not supported. They are still advertised, as in Kafka 4, because older
 * librdkafka versions compress only if v0 is listed. v7 allows zstd, and v13 names topics by id. A request with acks=0
 * has no response. The tags from 10,000 on are Flotilla's own, for job ids and mirrors.
 */
import { defineApi, type RequestOf, type ResponseOf } from '../api.ts';
import { array, bytes, int16, int32, int64, records, string, struct, text, uuid } from '../schema.ts';

export const produceApi = defineApi({
  key: 0,
  name: 'Produce',
  versions: '3-13',
  advertised: '0-13',
  flexible: '9+',
  request: {
    transactionalId: string('3+', { nullable: '3+', default: null }),
    acks: int16('0+'),
    timeoutMs: int32('0+'),
    topicData: array('0+', {
      name: string('0-12', { ignorable: true }),
      topicId: uuid('13+', { ignorable: true }),
      partitionData: array('0+', {
        index: int32('0+'),
        records: records('0+', { nullable: '0+' }),
        /** See id-claims.ts. */
        jobIds: bytes('9+', { tag: 10_000 }),
        /** The topic's number of partitions, by which the client has placed those ids. */
        partitionCount: int32('9+', { tag: 10_001, default: -1 }),
        /** The id of the mirrored topic. `records` then has any number of batches, as in copied-batches.ts. */
        mirrorOf: string('9+', { tag: 10_002, default: '' }),
      }),
    }),
  },
  response: {
    responses: array('0+', {
      name: string('0-12', { ignorable: true }),
      topicId: uuid('13+', { ignorable: true }),
      partitionResponses: array('0+', {
        index: int32('0+'),
        errorCode: int16('0+'),
        baseOffset: int64('0+'),
        logAppendTimeMs: int64('2+', { default: -1, ignorable: true }),
        logStartOffset: int64('5+', { default: -1, ignorable: true }),
        recordErrors: array(
          '8+',
          {
            batchIndex: int32('8+'),
            batchIndexErrorMessage: text('8+', { nullable: '8+', default: null }),
          },
          { ignorable: true },
        ),
        errorMessage: text('8+', { nullable: '8+', default: null, ignorable: true }),
        currentLeader: struct(
          '10+',
          {
            leaderId: int32('10+', { default: -1 }),
            leaderEpoch: int32('10+', { default: -1 }),
          },
          { tag: 0 },
        ),
        /** With DUPLICATE_RESOURCE. Nothing is stored, and the producer must go on in its next epoch. */
        takenIds: array('9+', { index: int32('9+'), offset: int64('9+') }, { tag: 10_000 }),
        /** The offsets of the stored jobs that wait for a running job with their id. */
        successors: array('9+', 'int64', { tag: 10_001 }),
      }),
    }),
    throttleTimeMs: int32('1+', { default: 0, ignorable: true }),
    nodeEndpoints: array(
      '10+',
      {
        nodeId: int32('10+'),
        host: string('10+'),
        port: int32('10+'),
        rack: string('10+', { nullable: '10+', default: null }),
      },
      { tag: 0 },
    ),
  },
});

export type ProduceRequest = RequestOf<typeof produceApi>;
export type ProduceResponse = ResponseOf<typeof produceApi>;
