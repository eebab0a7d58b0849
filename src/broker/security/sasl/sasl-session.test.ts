import { beforeEach, describe, expect, test } from 'vitest';
import { SimulatedTime } from '../../../../test/simulation/simulated-clock.ts';
import { ApiKey } from '../../../kafka-protocol/api-keys.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { AuditLog } from '../audit-log.ts';
import { type Exchange, refused } from './exchange.ts';
import { RefusalDelays } from './refusal-delays.ts';
import { type SaslServer, SaslSession } from './sasl-session.ts';

let time: SimulatedTime;
let lines: object[];
let existing: Set<string>;
let sessionMsMax: number;

/** Accepts the token as the user name. */
const trusting: Exchange = (token) => {
  const user = Buffer.from(token).toString();
  if (user === 'eve') return refused(user, 'She is Eve');
  const lifetime = user === 'token' ? { expiresAtMs: time.wallMs() + 500 } : {};
  return {
    kind: 'proven',
    answer: Buffer.from(`hello ${user}`),
    proof: { user, ...lifetime, isValid: () => existing.has(user) },
  };
};

function newSession(): SaslSession {
  const log = (fields: object) => void lines.push(fields);
  const server: SaslServer = {
    listener: 'CLIENT',
    mechanisms: new Map([
      ['PLAIN', () => trusting],
      ['OTHER', () => trusting],
    ]),
    sessionMsMax,
    requestBytesMax: 1_000,
    clock: time,
    refusals: new RefusalDelays({ clock: time, timers: time, firstMs: 100 }),
    observer: new AuditLog({ debug: log, info: log, warn: log, error: log }, time, time),
  };
  return new SaslSession(server, '10.0.0.1');
}

async function logIn(session: SaslSession, user = 'alice') {
  expect(session.handshake('PLAIN', 1)).toEqual({ errorCode: ErrorCode.NONE, mechanisms: ['PLAIN', 'OTHER'] });
  return session.authenticate(Buffer.from(user));
}

beforeEach(() => {
  time = new SimulatedTime();
  lines = [];
  existing = new Set(['alice', 'bob', 'token']);
  sessionMsMax = 0;
});

describe('SaslSession', () => {
  test('allows all APIs after authentication', async () => {
    const session = newSession();
    expect([session.principal, session.refuse(ApiKey.SaslHandshake)]).toEqual([undefined, undefined]);
    expect(await logIn(session)).toMatchObject({ errorCode: 0, sessionLifetimeMs: 0 });
    expect([session.principal, session.refuse(ApiKey.Produce)]).toEqual(['User:alice', undefined]);
    expect(lines).toEqual([
      { audit: 'login', principal: 'User:alice', mechanism: 'PLAIN', host: '10.0.0.1', listener: 'CLIENT' },
    ]);
  });

  test('allows only a few requests before authentication', () => {
    const session = newSession();
    const asked = (apiKey: number, times: number) => Array.from({ length: times }, () => session.refuse(apiKey));
    expect(asked(ApiKey.ApiVersions, 4)).toEqual([
      undefined,
      undefined,
      undefined,
      expect.stringMatching(/ApiVersions/),
    ]);
    expect(asked(ApiKey.SaslHandshake, 3)).toEqual([undefined, undefined, expect.stringMatching(/SaslHandshake/)]);
    for (const apiKey of [ApiKey.Metadata, ApiKey.SaslAuthenticate, 10_000])
      expect(session.refuse(apiKey)).toBeDefined();
    session.handshake('PLAIN', 1);
    expect(session.refuse(ApiKey.ApiVersions)).toBeDefined();
    expect(session.refuse(ApiKey.SaslAuthenticate)).toBeUndefined();
  });

  test('lists its mechanisms when an unsupported one is requested', () => {
    expect(newSession().handshake('GSSAPI', 1)).toEqual({ errorCode: 33, mechanisms: ['PLAIN', 'OTHER'] });
  });

  test('returns the same error for every cause, with a growing delay', async () => {
    const tooks: number[] = [];
    const session = newSession();
    for (const user of ['eve', 'eve', 'eve', '*']) {
      const startMs = time.monotonicMs();
      const pending = logIn(session, user);
      let answer: Awaited<typeof pending> | undefined;
      void pending.then((response) => {
        answer = response;
        tooks.push(time.monotonicMs() - startMs);
      });
      await time.runFor(1_000);
      expect(answer).toMatchObject({ errorCode: 58, errorMessage: expect.stringMatching(/^Authentication failed/) });
    }
    expect(tooks).toEqual([100, 200, 400, 100]);
    expect([session.hasFailed, session.principal]).toEqual([true, undefined]);
    // Repetitions are counted and logged later.
    expect(lines).toMatchObject([{ audit: 'refusedLogin', user: 'eve', cause: 'She is Eve' }, { user: '*' }]);
  });

  test('expires unless the client re-authenticates as the same user', async () => {
    sessionMsMax = 10_000;
    const session = newSession();
    expect(await logIn(session)).toMatchObject({ sessionLifetimeMs: 10_000 });
    expect(session.handshake('PLAIN', 1).errorCode).toBe(ErrorCode.ILLEGAL_SASL_STATE);
    await time.runFor(9_000);
    expect(session.handshake('OTHER', 1).errorCode).toBe(ErrorCode.ILLEGAL_SASL_STATE);
    expect(await logIn(session)).toMatchObject({ errorCode: 0 });
    await time.runFor(9_000);
    expect(session.refuse(ApiKey.Produce)).toBeUndefined();
    await time.runFor(1_000);
    expect(session.refuse(ApiKey.Produce)).toMatch(/session expired/);
    expect(session.refuse(ApiKey.SaslHandshake)).toBeUndefined();
    const other = logIn(session, 'bob');
    await time.runFor(1_000);
    expect(await other).toMatchObject({ errorCode: 58 });
  });

  test('ends when its credentials expire or its user is deleted', async () => {
    const session = newSession();
    expect(await logIn(session, 'token')).toMatchObject({ sessionLifetimeMs: 500 });
    expect(session.reasonToClose).toBeUndefined();
    existing.delete('token');
    expect(session.reasonToClose).toBe('User token was deleted');
  });

  test('rejects a user who was deleted between challenge and proof', async () => {
    const session = newSession();
    const answer = logIn(session);
    existing.delete('alice');
    await time.runFor(1_000);
    expect([(await answer).errorCode, session.principal]).toEqual([58, undefined]);
  });

  test('caps the session lifetime in the response', async () => {
    sessionMsMax = 2 ** 63;
    expect(await logIn(newSession())).toMatchObject({ sessionLifetimeMs: 2 ** 31 - 1 });
  });
});
