/** KIP-932. A null field means "as in the last heartbeat". Epoch 0 joins, and -1 leaves. */
import { defineApi, type RequestOf, type ResponseOf } from '../api.ts';
import { array, int16, int32, nullableStruct, string, text, uuid } from '../schema.ts';

export const shareGroupHeartbeatApi = defineApi({
  key: 76,
  name: 'ShareGroupHeartbeat',
  versions: '1',
  flexible: '0+',
  request: {
    groupId: string('0+'),
    memberId: string('0+'),
    memberEpoch: int32('0+'),
    rackId: string('0+', { nullable: '0+', default: null }),
    subscribedTopicNames: array('0+', 'string', { nullable: '0+', default: null }),
  },
  response: {
    throttleTimeMs: int32('0+', { default: 0 }),
    errorCode: int16('0+'),
    errorMessage: text('0+', { nullable: '0+', default: null }),
    memberId: string('0+', { nullable: '0+', default: null }),
    memberEpoch: int32('0+', { default: 0 }),
    heartbeatIntervalMs: int32('0+', { default: 0 }),
    assignment: nullableStruct('0+', {
      topicPartitions: array('0+', { topicId: uuid('0+'), partitions: array('0+', 'int32') }),
    }),
  },
});

export type ShareGroupHeartbeatRequest = RequestOf<typeof shareGroupHeartbeatApi>;
export type ShareGroupHeartbeatResponse = ResponseOf<typeof shareGroupHeartbeatApi>;
