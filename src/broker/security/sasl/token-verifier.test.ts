import { generateKeyPairSync } from 'node:crypto';
import { exportJWK, generateKeyPair, SignJWT } from 'jose';
import { beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { SimulatedTime } from '../../../../test/simulation/simulated-clock.ts';
import { SILENT_LOG } from '../../../std/log.ts';
import type { Step } from './exchange.ts';
import { oauthExchange } from './oauth-exchange.ts';
import { TokenVerifier } from './token-verifier.ts';

type Keys = Awaited<ReturnType<typeof generateKeyPair>>;

const RULES = {
  issuer: 'https://id.example',
  audiences: ['kafka', 'other'],
  userClaim: 'sub',
  skewSeconds: 30,
  refreshMs: 3_600_000,
};
let first: Keys;
let second: Keys;
let time: SimulatedTime;
let published: Record<string, Keys>;
let reads: number;
let answerDelay: (() => Promise<void>) | undefined;
let verifier: TokenVerifier;

beforeAll(async () => {
  [first, second] = await Promise.all([generateKeyPair('ES256'), generateKeyPair('ES256')]);
});
beforeEach(() => {
  time = new SimulatedTime();
  published = { first };
  reads = 0;
  answerDelay = undefined;
  verifier = new TokenVerifier({ rules: RULES, readKeys, clock: time, log: SILENT_LOG });
});

async function readKeys(): Promise<Uint8Array> {
  reads++;
  await answerDelay?.();
  if (Object.keys(published).length === 0) throw new Error('The provider is away');
  const keys = await Promise.all(
    Object.entries(published).map(async ([kid, { publicKey }]) => ({ ...(await exportJWK(publicKey)), kid })),
  );
  return Buffer.from(JSON.stringify({ keys }));
}

const nowSeconds = (): number => Math.floor(time.wallMs() / 1000);

function tokenOf(claims: object = {}, { keys = first, kid = 'first' } = {}): Promise<string> {
  const usual = { sub: 'alice', iss: RULES.issuer, aud: 'kafka', iat: nowSeconds(), exp: nowSeconds() + 600 };
  return new SignJWT({ ...usual, ...claims }).setProtectedHeader({ alg: 'ES256', kid }).sign(keys.privateKey);
}

function logIn(token: string, header = 'n,,'): Promise<Step> | Step {
  const exchange = oauthExchange((text) => verifier.verify(text));
  return exchange(Buffer.from(`${header}\x01auth=Bearer ${token}\x01\x01`));
}

describe('OAUTHBEARER', () => {
  test('accepts a valid token until it expires', async () => {
    const expiresAtMs = (nowSeconds() + 600) * 1000;
    const proven = { kind: 'proven', proof: { user: 'alice', expiresAtMs } };
    expect(await logIn(await tokenOf())).toMatchObject(proven);
    expect(await logIn(await tokenOf(), 'n,a=alice,')).toMatchObject(proven);
  });

  test.each([
    ['has ended', { exp: 1 }, /exp/],
    ['has no end', { exp: undefined }, /exp/],
    ['is of the future', { iat: 4_000_000_000 }, /future/],
    ['is for somebody else', { aud: 'mail' }, /aud/],
    ['is for everybody', { aud: undefined }, /aud/],
    ['is of another issuer', { iss: 'https://evil.example' }, /iss/],
    ['names nobody', { sub: undefined }, /sub/],
  ])('rejects a token that %s', async (_, claims, cause) => {
    expect(await logIn(await tokenOf(claims))).toMatchObject({ kind: 'refused', cause: expect.stringMatching(cause) });
  });

  test('rejects unsigned, HMAC-signed and malformed tokens', async () => {
    const [, payload] = (await tokenOf()).split('.');
    const none = Buffer.from('{"alg":"none"}').toString('base64url');
    const secret = await new SignJWT({ sub: 'alice' })
      .setProtectedHeader({ alg: 'HS256', kid: 'first' })
      .sign(Buffer.alloc(32, 1));
    for (const token of [`${none}.${payload}.`, secret, 'x.y.z', 'abc']) {
      expect(await logIn(token)).toMatchObject({ kind: 'refused' });
    }
    expect(await logIn(await tokenOf(), 'n,a=bob,')).toMatchObject({ cause: 'It wants to act as another user' });
    expect(await logIn('', '')).toMatchObject({ cause: 'It sent no OAUTHBEARER message' });
  });

  test('tries every matching key for a token without a key id', async () => {
    published = { first, second };
    const signed = async ({ privateKey }: Keys, aud = 'kafka') => {
      const claims = { sub: 'alice', iss: RULES.issuer, aud, iat: nowSeconds(), exp: nowSeconds() + 600 };
      return verifier.verify(await new SignJWT(claims).setProtectedHeader({ alg: 'ES256' }).sign(privateKey));
    };
    for (const keys of [first, second]) expect(await signed(keys)).toHaveProperty('expiresAtMs');
    expect(await signed(second, 'mail')).toEqual({ cause: expect.stringContaining('"aud"') });
    expect(await signed(await generateKeyPair('ES256'))).toEqual({ cause: expect.stringContaining('signature') });
  });

  test('reloads the keys for an unknown key id, at a limited rate', async () => {
    expect(await logIn(await tokenOf())).toMatchObject({ kind: 'proven' });
    published = { first, second };
    const next = await tokenOf({}, { keys: second, kid: 'second' });
    await time.runFor(30_000);
    expect(await logIn(next)).toMatchObject({ kind: 'proven' });
    expect(reads).toBe(2);
    const unknown = await tokenOf({}, { keys: second, kid: 'third' });
    for (let i = 0; i < 5; i++) expect(await logIn(unknown)).toMatchObject({ kind: 'refused' });
    expect(reads).toBe(2);
  });

  test('keeps using old keys for a day while the provider is unavailable', async () => {
    expect(await logIn(await tokenOf())).toMatchObject({ kind: 'proven' });
    published = {};
    await time.runFor(23 * 3_600_000);
    expect(await logIn(await tokenOf())).toMatchObject({ kind: 'proven' });
    await time.runFor(2 * 3_600_000);
    await logIn(await tokenOf());
    expect(await logIn(await tokenOf())).toMatchObject({ kind: 'refused' });
    expect(reads).toBe(3);
  });

  test('rejects a token that names an unusable key', async () => {
    const short = generateKeyPairSync('rsa', { modulusLength: 1024 }).publicKey.export({ format: 'jwk' });
    const keys = [
      { ...short, kid: 'RS256' },
      { kty: 'EC', crv: 'P-256', x: 'AA', y: 'AA', kid: 'ES256' },
    ];
    const readKeys = () => Promise.resolve(Buffer.from(JSON.stringify({ keys })));
    verifier = new TokenVerifier({ rules: RULES, readKeys, clock: time, log: SILENT_LOG });
    for (const { kid } of keys) {
      const header = Buffer.from(JSON.stringify({ alg: kid, kid })).toString('base64url');
      expect(await logIn(`${header}.e30.AAAA`)).toMatchObject({ kind: 'refused' });
    }
  });

  test('rejects a key that was withdrawn while the verifier was idle', async () => {
    await logIn(await tokenOf());
    published = { second };
    await time.runFor(3 * RULES.refreshMs);
    const token = await tokenOf();
    answerDelay = () => new Promise((resolve) => time.after(100, resolve));
    const logins = Promise.all([logIn(token), logIn(token)]);
    await tokenOf();
    await time.runFor(100);
    expect(await logins).toMatchObject([{ kind: 'refused' }, { kind: 'refused' }]);
  });

  test('accepts known keys while unknown ones are waiting for a hung provider', async () => {
    await logIn(await tokenOf());
    await time.runFor(30_000);
    answerDelay = () => new Promise(() => {});
    const unknown = await tokenOf({}, { kid: 'unknown' });
    for (let i = 0; i < 5; i++) void logIn(unknown);
    expect(await logIn(await tokenOf())).toMatchObject({ kind: 'proven' });
  });
});
