import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { itKeepsTheObjectStoreContract } from '../../../test/contracts/object-store-contract.ts';
import { FAKE_BUCKET, FAKE_KEYS, FakeS3, type FakeS3Fault, type FakeS3Request } from '../../../test/fakes/fake-s3.ts';
import { probeObjectStore } from '../../std/probe-object-store.ts';
import { SeededRandom } from '../../std/seeded-random.ts';
import { Deadline } from '../http/deadline.ts';
import { type Credentials, staticCredentials } from './credentials.ts';
import type { S3Limits } from './s3-client.ts';
import { S3ObjectStore } from './s3-object-store.ts';

let server: FakeS3;
beforeEach(async () => {
  server = await FakeS3.start();
});
afterEach(() => server.close());

const CONTENT = [Buffer.from('content')];
const credentials = staticCredentials(FAKE_KEYS);

function openStore(limits: Partial<S3Limits> = {}, source = credentials): S3ObjectStore {
  return new S3ObjectStore({
    bucket: FAKE_BUCKET,
    region: 'us-east-1',
    endpoint: server.endpoint,
    credentials: source,
    limits: { retryMs: 1, ...limits },
  });
}
/** Injects one fault into each of the next requests with that method. */
function fail(method: string, ...faults: (FakeS3Fault | undefined)[]): void {
  server.onRequest = (request) => (request.method === method ? faults.shift() : undefined);
}
const failure = (kind: string, message: RegExp | string = '') =>
  expect.objectContaining({ name: 'ObjectStoreError', kind, message: expect.stringMatching(message) });
const methods = (): string => server.requests.map(({ method }) => method).join(' ');

describe('S3ObjectStore', () => {
  itKeepsTheObjectStoreContract(async () => ({
    store: openStore(),
    settle: (promise) => promise,
    async fill(keys) {
      for (const key of keys) server.objects.set(key, { content: Buffer.alloc(0), modifiedMs: 0, metadata: {} });
    },
  }));

  it("does not take a load balancer's 404 for a missing object", async () => {
    const store = openStore();
    const foreign = { status: 404, body: '404 page not found' };
    await store.put('a', CONTENT);
    fail('GET', foreign);
    expect(await store.read('a')).toBeDefined();
    fail('HEAD', foreign);
    await expect(store.sizeOf('a')).rejects.toEqual(failure('unavailable'));
    fail('DELETE', foreign);
    await store.remove(['a']);
    expect(server.objects.size).toBe(0);
  });

  it('learns the outcome of a conditional upload whose connection is reset at every attempt', async () => {
    const store = openStore();
    server.onRequest = ({ method }) => (method === 'PUT' ? 'loseAnswer' : undefined);
    expect([await store.create('a', CONTENT), await store.create('a', CONTENT)]).toEqual(['created', 'exists']);
    server.onRequest = ({ method }) => (method === 'PUT' ? 'break' : undefined);
    await expect(store.create('b', CONTENT)).rejects.toEqual(failure('unavailable', 'PUT'));
  });

  describe('with multipart objects', () => {
    const limits = { singleBytesMax: 10, partBytes: 7 };
    const large = [Buffer.from('0123456789'), Buffer.from('abcdefghij')];

    it('creates them once and replaces them', async () => {
      const store = openStore(limits);
      expect(await store.create('large', large)).toBe('created');
      expect(await store.create('large', large)).toBe('exists');
      expect(server.objects.get('large')?.content.toString()).toBe('0123456789abcdefghij');
      await store.put('large', [...large, ...large]);
      expect(await store.sizeOf('large')).toBe(40);
      await expect.poll(() => server.uploads.size).toBe(0);
    });

    it('recognizes its own completion after a lost response', async () => {
      const store = openStore(limits);
      fail('POST', undefined, 'loseAnswer');
      expect(await store.create('large', large)).toBe('created');
      fail('POST', undefined, 'loseAnswer');
      await store.put('large', large);
      expect(server.uploads.size).toBe(0);
    });

    it('detects an error in the body of a 200, and restarts after a conflict', async () => {
      const store = openStore(limits);
      const error = (code: string) => ({ status: 200, body: `\n<Error><Code>${code}</Code></Error>` });
      fail('POST', undefined, error('InternalError'), error('ConditionalRequestConflict'));
      expect(await store.create('large', large)).toBe('created');
      // The first upload is aborted in the background.
      expect(methods().replace('DELETE ', '')).toBe('POST PUT PUT PUT POST POST HEAD POST PUT PUT PUT POST');
    });

    it.each(['<?xml version="1.0"?>\n   ', '<CompleteMultipartUploadResult><Key>lar', '<html>Welcome</html>'])(
      'does not accept a completion that ends with %j',
      async (body) => {
        const store = openStore(limits);
        fail('POST', undefined, { status: 200, body });
        expect(await store.create('large', large)).toBe('created');
        expect(server.objects.get('large')?.content).toHaveLength(20);
        fail('POST', undefined, ...Array<FakeS3Fault>(6).fill({ status: 200, body }));
        await expect(store.create('never', large)).rejects.toEqual(failure('unavailable', /without the result/));
      },
    );

    it('removes the parts of an upload that failed', async () => {
      const store = openStore(limits);
      fail('PUT', undefined, { status: 403, code: 'AccessDenied' });
      await expect(store.create('large', large)).rejects.toEqual(failure('denied'));
      await expect.poll(() => server.uploads.size).toBe(0);
      expect(server.objects.size).toBe(0);
    });
  });

  it("tells its own creation from another writer's after a lost response", async () => {
    const store = openStore();
    fail('PUT', 'loseAnswer');
    expect(await store.create('mine', CONTENT)).toBe('created');
    expect(methods()).toBe('PUT PUT HEAD');
    server.objects.set('theirs', { content: Buffer.from('x'), modifiedMs: 0, metadata: {} });
    fail('PUT', 'break');
    expect(await store.create('theirs', CONTENT)).toBe('exists');
  });

  it('retries transient errors with the same content', async () => {
    const store = openStore();
    fail('PUT', { status: 503, code: 'SlowDown' }, { status: 409, code: 'ConditionalRequestConflict' }, 'break', {
      status: 400,
      code: 'RequestTimeout',
    });
    expect(await store.create('a', CONTENT)).toBe('created');
    fail('GET', { status: 500 }, { status: 429 }, { status: 400, code: 'ThrottlingException' }, 'cut');
    expect(Buffer.from((await store.read('a'))!).toString()).toBe('content');
    fail('PUT', ...Array<FakeS3Fault>(9).fill({ status: 503, code: 'SlowDown' }));
    server.requests.length = 0;
    await expect(store.put('a', CONTENT)).rejects.toEqual(
      failure('unavailable', /^PUT s3:\/\/lake\/a: 503 SlowDown It is SlowDown \(attempt 6\)$/),
    );
    expect(server.requests).toHaveLength(6);
  });

  it.each([
    [{ status: 400, code: 'InvalidArgument' }, 'refused', /400 InvalidArgument/],
    [{ status: 403, code: 'AccessDenied' }, 'denied', /403 AccessDenied/],
    [{ status: 404, code: 'NoSuchBucket' }, 'refused', /404 NoSuchBucket/],
    [{ status: 301, headers: { 'x-amz-bucket-region': 'eu-west-1' } }, 'refused', /set s3\.region=eu-west-1/],
  ] as const)('does not retry %j', async (answer, kind, message) => {
    const store = openStore();
    server.onRequest = () => answer;
    await expect(store.put('a', CONTENT)).rejects.toEqual(failure(kind, message));
    await expect(store.read('a')).rejects.toEqual(failure(kind, message));
    await expect(store.list('')).rejects.toEqual(failure(kind, message));
    expect(methods()).toBe('PUT GET GET');
  });

  it.each([
    { status: 403, code: 'QuotaExceeded' },
    { status: 400, code: 'XMinioAdminBucketQuotaExceeded' },
    { status: 507, code: 'XMinioStorageFull' },
  ])('distinguishes a full bucket from denied and bad requests: %j', async (answer) => {
    const store = openStore();
    server.onRequest = () => answer;
    await expect(store.create('a', CONTENT)).rejects.toMatchObject({ kind: 'unavailable', isFull: true });
    server.onRequest = () => ({ status: 403, code: 'AccessDenied' });
    await expect(store.create('a', CONTENT)).rejects.toMatchObject({ kind: 'denied', isFull: false });
  });

  it('meets its deadline, even with more frozen calls than connections', async () => {
    const store = openStore({ idleMs: 100, callMs: 400, connectionsMax: 2 });
    server.onRequest = () => 'freeze';
    const startMs = performance.now();
    const calls = Array.from({ length: 10 }, (_, i) => store.put(`${i}`, [Buffer.alloc(2 ** 20 + i)]));
    const reads = Array.from({ length: 10 }, (_, i) => store.read(`${i}`));
    for (const result of await Promise.allSettled([...calls, ...reads])) {
      expect(result).toEqual({
        status: 'rejected',
        reason: failure('unavailable', /timed out waiting for a response|was idle/),
      });
    }
    // Allows for the per-byte extension and a busy machine.
    expect(performance.now() - startMs).toBeLessThan(15_000);
    server.onRequest = () => undefined;
    await store.put('a', CONTENT);
  });

  it('keeps few connections, and keeps them open', async () => {
    const store = openStore({ connectionsMax: 3 });
    await Promise.all(Array.from({ length: 30 }, (_, i) => store.put(`${i}`, CONTENT)));
    for (let i = 0; i < 10; i++) await store.read(`${i}`);
    expect(server.connections).toBeLessThanOrEqual(3);
  });

  it('sends MD5 to a server that refuses the checksum', async () => {
    server.refusesChecksums = true;
    const store = openStore({ singleBytesMax: 10, partBytes: 7 });
    expect(await store.create('a', CONTENT)).toBe('created');
    expect(await store.create('b', CONTENT)).toBe('created');
    expect(methods()).toBe('PUT PUT PUT');
    expect(await store.create('large', [...CONTENT, ...CONTENT])).toBe('created');
    expect(server.objects.get('large')?.content.toString()).toBe('contentcontent');
  });

  it('rejects malformed responses', async () => {
    const store = openStore();
    await store.put('digits', [Buffer.from('0123456789')]);
    const page = { status: 200, body: '<html>Please log in</html>' };
    fail('GET', page, { status: 200, body: '<ListBucketResult><IsTruncated>false</IsTruncated>' });
    await expect(store.list('')).rejects.toEqual(failure('unavailable', /no list of objects/));
    await expect(store.list('')).rejects.toEqual(failure('unavailable', /no list of objects/));
    fail('GET', { status: 206, body: '01', headers: { 'content-range': 'bytes 0-1/10' } });
    await expect(store.read('digits', { from: 3, to: 5 })).rejects.toEqual(
      failure('unavailable', /a range other than/),
    );
    fail('GET', { status: 200, body: '0123456789' });
    expect(Buffer.from((await store.read('digits', { from: 3, to: 5 }))!).toString()).toBe('34');
  });

  it('follows lists whose first pages are empty', async () => {
    const store = openStore();
    await store.put('b', CONTENT);
    const next = '<IsTruncated>true</IsTruncated><NextContinuationToken>a</NextContinuationToken>';
    fail('GET', { status: 200, body: `<ListBucketResult>${next}</ListBucketResult>` });
    expect((await store.list('')).objects.map(({ key }) => key)).toEqual(['b']);
  });

  it('puts no secret into a message, whatever the server says', async () => {
    const keys = { ...FAKE_KEYS, sessionToken: 'token-of-the-session' };
    const store = openStore({}, staticCredentials(keys));
    const echo = (request: FakeS3Request): FakeS3Fault => ({
      status: 403,
      body: `<Error><Code>No</Code><Message>${keys.secretAccessKey} ${request.headers['x-amz-security-token']}</Message></Error>`,
    });
    server.onRequest = echo;
    const error = await store.put('a', CONTENT).catch((reason: unknown) => reason);
    expect(error).toEqual(failure('denied', /403 No … …$/));
    const { inspect } = await import('node:util');
    expect(inspect([error, store], { depth: 10, showHidden: true })).not.toMatch(/test-secret|token-of/);
  });

  it('renews rejected credentials, and gives up if they are unchanged', async () => {
    const old: Credentials = { accessKeyId: 'OLD', secretAccessKey: 'old' };
    const asked: (Credentials | undefined)[] = [];
    const store = openStore({}, async (refused) => {
      asked.push(refused);
      return refused === undefined ? old : FAKE_KEYS;
    });
    await store.put('a', CONTENT);
    expect(asked).toEqual([undefined, old]);
    server.requests.length = 0;
    await expect(openStore({}, staticCredentials(old)).put('a', CONTENT)).rejects.toEqual(failure('denied'));
    expect(server.requests).toHaveLength(1);
  });

  it('renews credentials once, or sets its clock, when a HEAD is refused without a reason', async () => {
    let renewals = 0;
    const store = openStore({}, async (refused) => {
      if (refused !== undefined) renewals++;
      return { ...FAKE_KEYS };
    });
    fail('HEAD', { status: 400, code: 'ExpiredToken' });
    expect([await store.sizeOf('a'), renewals]).toEqual([undefined, 1]);
    fail('HEAD', { status: 403, headers: { date: new Date(Date.now() + 3_600_000).toUTCString() } });
    expect([await store.sizeOf('a'), renewals]).toEqual([undefined, 1]);
    server.onRequest = () => ({ status: 403, code: 'AccessDenied' });
    await expect(store.sizeOf('a')).rejects.toEqual(failure('denied'));
    expect(renewals).toBe(2);
  });

  it('waits as long as Retry-After says', async () => {
    const pause = vi.spyOn(Deadline.prototype, 'pause').mockResolvedValue();
    onTestFinished(() => pause.mockRestore());
    const dates = { date: new Date(0).toUTCString(), 'retry-after': new Date(5_000).toUTCString() };
    const asked = [{ 'retry-after': '2' }, dates, { 'retry-after': '86400' }];
    fail('PUT', ...asked.map((headers) => ({ status: 503, headers })));
    await openStore().put('a', CONTENT);
    expect(pause.mock.calls.flat()).toEqual([2_000, 5_000, 30_000]);
  });

  it("uses the store's clock when the local one is wrong", async () => {
    const store = openStore();
    const date = new Date(Date.now() + 3_600_000);
    fail('PUT', { status: 403, code: 'RequestTimeTooSkewed', headers: { date: date.toUTCString() } });
    await store.put('a', CONTENT);
    const [first, second] = server.requests.map(({ headers }) => String(headers['x-amz-date']));
    expect(Number(second!.slice(9, 11))).toBe((Number(first!.slice(9, 11)) + 1) % 24);
  });
});

describe('probeObjectStore', () => {
  const options = { prefix: 'lake/', random: new SeededRandom(1) };

  it('accepts a conforming store and cleans up', async () => {
    await probeObjectStore(openStore(), options);
    expect(server.objects.size).toBe(0);
    expect(server.requests[0]!.key).toMatch(/^lake\/\.flotilla-probe-/);
  });

  it('rejects a store that ignores conditional writes', async () => {
    server.ignoresConditions = true;
    await expect(probeObjectStore(openStore(), options)).rejects.toEqual(
      failure('refused', /^s3:\/\/lake cannot be used: it overwrites objects .*If-None-Match/),
    );
    expect(server.objects.size).toBe(0);
  });

  it('rejects a web server that answers 200 to everything', async () => {
    server.onRequest = () => ({ status: 200, body: '<html>Welcome</html>' });
    await expect(probeObjectStore(openStore(), options)).rejects.toEqual(failure('refused', /does not keep them/));
  });

  it.each(['PUT', 'HEAD', 'GET'])(
    'reports a missing %s permission, also without permission to delete',
    async (denied) => {
      server.forbidsDeletes = true;
      server.onRequest = ({ method }) => (method === denied ? { status: 403, code: 'AccessDenied' } : undefined);
      await expect(probeObjectStore(openStore(), options)).rejects.toEqual(failure('denied', new RegExp(`^${denied}`)));
    },
  );

  it('passes without permission to delete', async () => {
    server.forbidsDeletes = true;
    await probeObjectStore(openStore(), options);
    expect(server.objects.size).toBe(1);
  });
});
