/**
 * The delegation token APIs (38 to 41). They get the error of a Kafka cluster without `delegation.token.secret.key`.
 */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import {
  createDelegationTokenApi,
  describeDelegationTokenApi,
  expireDelegationTokenApi,
  renewDelegationTokenApi,
} from '../../kafka-protocol/messages/delegation-tokens.ts';
import { type AnyHandler, defineHandler } from '../network/dispatch.ts';

const DISABLED = { errorCode: ErrorCode.DELEGATION_TOKEN_AUTH_DISABLED, expiryTimestampMs: -1 };
const NO_TOKEN = {
  principalType: '',
  principalName: '',
  issueTimestampMs: -1,
  maxTimestampMs: -1,
  tokenId: '',
  hmac: new Uint8Array(0),
};

export const delegationTokenHandlers: readonly AnyHandler[] = [
  defineHandler({ api: createDelegationTokenApi, access: [], handle: () => ({ ...DISABLED, ...NO_TOKEN }) }),
  defineHandler({ api: renewDelegationTokenApi, access: [], handle: () => DISABLED }),
  defineHandler({ api: expireDelegationTokenApi, access: [], handle: () => DISABLED }),
  defineHandler({
    api: describeDelegationTokenApi,
    access: [],
    handle: () => ({ errorCode: DISABLED.errorCode, tokens: [] }),
  }),
];
