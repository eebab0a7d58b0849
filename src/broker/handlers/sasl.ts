/** SaslHandshake (17) and SaslAuthenticate (36). Both delegate to the connection's SASL session. */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { saslAuthenticateApi } from '../../kafka-protocol/messages/sasl-authenticate.ts';
import { saslHandshakeApi } from '../../kafka-protocol/messages/sasl-handshake.ts';
import { defineHandler } from '../network/dispatch.ts';

const NO_LOGIN = 'This listener does not use SASL';

export const saslHandshakeHandler = defineHandler({
  api: saslHandshakeApi,
  access: [],
  handle: ({ mechanism }, { session, apiVersion }) =>
    session?.handshake(mechanism, apiVersion) ?? { errorCode: ErrorCode.ILLEGAL_SASL_STATE, mechanisms: [] },
});

export const saslAuthenticateHandler = defineHandler({
  api: saslAuthenticateApi,
  access: [],
  handle: ({ authBytes }, { session }) =>
    session?.authenticate(authBytes) ?? {
      errorCode: ErrorCode.ILLEGAL_SASL_STATE,
      errorMessage: NO_LOGIN,
      authBytes: new Uint8Array(0),
    },
});
