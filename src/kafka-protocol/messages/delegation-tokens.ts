import { defineApi } from '../api.ts';
import { array, bound64, bytes, type Fields, int16, int32, int64, string } from '../schema.ts';

const principal = { principalType: string('0+'), principalName: string('0+') } satisfies Fields;
const requester = {
  tokenRequesterPrincipalType: string('3+'),
  tokenRequesterPrincipalName: string('3+'),
} satisfies Fields;
const expiry = {
  errorCode: int16('0+'),
  expiryTimestampMs: int64('0+'),
  throttleTimeMs: int32('0+', { ignorable: true }),
} satisfies Fields;

export const createDelegationTokenApi = defineApi({
  key: 38,
  name: 'CreateDelegationToken',
  versions: '1-3',
  flexible: '2+',
  request: {
    ownerPrincipalType: string('3+', { nullable: '3+' }),
    ownerPrincipalName: string('3+', { nullable: '3+' }),
    renewers: array('0+', principal),
    maxLifetimeMs: bound64('0+'),
  },
  response: {
    errorCode: int16('0+'),
    ...principal,
    ...requester,
    issueTimestampMs: int64('0+'),
    expiryTimestampMs: int64('0+'),
    maxTimestampMs: int64('0+'),
    tokenId: string('0+'),
    hmac: bytes('0+'),
    throttleTimeMs: int32('0+', { ignorable: true }),
  },
});

export const renewDelegationTokenApi = defineApi({
  key: 39,
  name: 'RenewDelegationToken',
  versions: '1-2',
  flexible: '2+',
  request: { hmac: bytes('0+'), renewPeriodMs: bound64('0+') },
  response: expiry,
});

export const expireDelegationTokenApi = defineApi({
  key: 40,
  name: 'ExpireDelegationToken',
  versions: '1-2',
  flexible: '2+',
  request: { hmac: bytes('0+'), expiryTimePeriodMs: bound64('0+') },
  response: expiry,
});

export const describeDelegationTokenApi = defineApi({
  key: 41,
  name: 'DescribeDelegationToken',
  versions: '1-3',
  flexible: '2+',
  request: { owners: array('0+', principal, { nullable: '0+' }) },
  response: {
    errorCode: int16('0+'),
    tokens: array('0+', {
      ...principal,
      ...requester,
      issueTimestamp: int64('0+'),
      expiryTimestamp: int64('0+'),
      maxTimestamp: int64('0+'),
      tokenId: string('0+'),
      hmac: bytes('0+'),
      renewers: array('0+', principal),
    }),
    throttleTimeMs: int32('0+', { ignorable: true }),
  },
});
