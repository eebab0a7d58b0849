/**
 * AddPartitionsToTxn (key 24): tells the coordinator which partitions a transaction writes to.
 *
 * Version notes:
 *  - 1 and 2 are the same on the wire. 4 and 5 are for Kafka's brokers among themselves; clients that take the highest
 *    version must not find them.
 */
import { defineApi } from '../api.ts';
import { array, int16, int32, int64, string } from '../schema.ts';

export const addPartitionsToTxnApi = defineApi({
  key: 24,
  name: 'AddPartitionsToTxn',
  versions: '0-3',
  flexible: '3+',
  request: {
    v3AndBelowTransactionalId: string('0-3'),
    v3AndBelowProducerId: int64('0-3'),
    v3AndBelowProducerEpoch: int16('0-3'),
    v3AndBelowTopics: array('0-3', {
      name: string('0+'),
      partitions: array('0+', 'int32'),
    }),
  },
  response: {
    throttleTimeMs: int32('0+', { ignorable: true }),
    resultsByTopicV3AndBelow: array('0-3', {
      name: string('0+'),
      resultsByPartition: array('0+', {
        partitionIndex: int32('0+'),
        partitionErrorCode: int16('0+'),
      }),
    }),
  },
});
