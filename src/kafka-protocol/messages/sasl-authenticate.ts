import { defineApi, type ResponseOf } from '../api.ts';
import { bytes, int16, int64, text } from '../schema.ts';

export const saslAuthenticateApi = defineApi({
  key: 36,
  name: 'SaslAuthenticate',
  versions: '0-2',
  flexible: '2+',
  request: {
    authBytes: bytes('0+'),
  },
  response: {
    errorCode: int16('0+'),
    errorMessage: text('0+', { nullable: '0+' }),
    authBytes: bytes('0+'),
    sessionLifetimeMs: int64('1+', { ignorable: true }),
  },
});

export type SaslAuthenticateResponse = ResponseOf<typeof saslAuthenticateApi>;
