/** After v0, SASL tokens are sent raw with a length prefix. After v1, they are sent in SaslAuthenticate. */
import { defineApi, type ResponseOf } from '../api.ts';
import { array, int16, string } from '../schema.ts';

export const saslHandshakeApi = defineApi({
  key: 17,
  name: 'SaslHandshake',
  versions: '0-1',
  request: {
    mechanism: string('0+'),
  },
  response: {
    errorCode: int16('0+'),
    mechanisms: array('0+', 'string'),
  },
});

export type SaslHandshakeResponse = ResponseOf<typeof saslHandshakeApi>;
