import { defineApi, type ResponseOf } from '../api.ts';
import { array, bool, int16, int32, string, struct, text, uuid } from '../schema.ts';

export const shareGroupDescribeApi = defineApi({
  key: 77,
  name: 'ShareGroupDescribe',
  versions: '1',
  flexible: '0+',
  request: {
    groupIds: array('0+', 'string'),
    includeAuthorizedOperations: bool('0+', { default: false }),
  },
  response: {
    throttleTimeMs: int32('0+', { default: 0 }),
    groups: array('0+', {
      errorCode: int16('0+'),
      errorMessage: text('0+', { nullable: '0+', default: null }),
      groupId: string('0+'),
      groupState: string('0+', { default: '' }),
      groupEpoch: int32('0+', { default: 0 }),
      assignmentEpoch: int32('0+', { default: 0 }),
      assignorName: string('0+', { default: '' }),
      members: array('0+', {
        memberId: string('0+'),
        rackId: string('0+', { nullable: '0+', default: null }),
        memberEpoch: int32('0+'),
        clientId: string('0+'),
        clientHost: string('0+'),
        subscribedTopicNames: array('0+', 'string'),
        assignment: struct('0+', {
          topicPartitions: array('0+', {
            topicId: uuid('0+'),
            topicName: string('0+'),
            partitions: array('0+', 'int32'),
          }),
        }),
      }),
      authorizedOperations: int32('0+', { default: -2147483648 }),
    }),
  },
});

export type DescribedShareGroup = ResponseOf<typeof shareGroupDescribeApi>['groups'][number];
