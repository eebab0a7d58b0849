/**
 * SaslHandshake (key 17): a client chooses how it will prove who it is.
 *
 * Version notes:
 *  - After version 0 the tokens of the mechanism follow bare, each with its length in front; after 1 they are in SaslAuthenticate.
 */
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
