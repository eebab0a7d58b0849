import { defineApi } from '../api.ts';
import { int16, int32, text } from '../schema.ts';

export const unregisterBrokerApi = defineApi({
  key: 64,
  name: 'UnregisterBroker',
  versions: '0',
  flexible: '0+',
  request: { brokerId: int32('0+') },
  response: {
    throttleTimeMs: int32('0+'),
    errorCode: int16('0+'),
    errorMessage: text('0+', { nullable: '0+' }),
  },
});
