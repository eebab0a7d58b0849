import { defineApi } from '../api.ts';
import { array, bool, int16, int32, string, text } from '../schema.ts';

export const createPartitionsApi = defineApi({
  key: 37,
  name: 'CreatePartitions',
  versions: '0-3',
  flexible: '2+',
  request: {
    topics: array('0+', {
      name: string('0+'),
      count: int32('0+'),
      assignments: array(
        '0+',
        {
          brokerIds: array('0+', 'int32'),
        },
        { nullable: '0+' },
      ),
    }),
    timeoutMs: int32('0+'),
    validateOnly: bool('0+'),
    /** Flotilla's own. The topics grow even if that moves job ids, or the keys of an ordered group. */
    isForced: bool('2+', { tag: 10_000, default: false }),
  },
  response: {
    throttleTimeMs: int32('0+'),
    results: array('0+', {
      name: string('0+'),
      errorCode: int16('0+'),
      errorMessage: text('0+', { nullable: '0+', default: null }),
    }),
  },
});
