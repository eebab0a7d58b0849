import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Deadline } from '../../src/node/http/deadline.ts';
import { staticCredentials } from '../../src/node/s3/credentials.ts';
import { S3Client, type S3Limits } from '../../src/node/s3/s3-client.ts';
import { S3ObjectStore } from '../../src/node/s3/s3-object-store.ts';
import { toBase64 } from '../../src/node/s3/upload-body.ts';
import { crc32c } from '../../src/std/crc32c.ts';
import { probeObjectStore } from '../../src/std/probe-object-store.ts';
import { SeededRandom } from '../../src/std/seeded-random.ts';
import { itKeepsTheObjectStoreContract } from '../contracts/object-store-contract.ts';
import { startVersitygw, VERSITYGW_KEYS, type Versitygw } from './versitygw.ts';

let server: Versitygw;
beforeAll(async () => {
  server = await startVersitygw();
});
afterAll(() => server?.stop());

const settings = { region: 'us-east-1', credentials: staticCredentials(VERSITYGW_KEYS) };
let buckets = 0;
function openStore(limits: Partial<S3Limits> = {}, keys = VERSITYGW_KEYS): S3ObjectStore {
  const bucket = `lake-${++buckets}`;
  server.makeBucket(bucket);
  return new S3ObjectStore({
    ...settings,
    bucket,
    endpoint: server.endpoint,
    credentials: staticCredentials(keys),
    limits,
  });
}

describe('S3ObjectStore with versitygw', () => {
  itKeepsTheObjectStoreContract(async () => ({ store: openStore(), settle: (promise) => promise }));

  it('passes the probe', () => probeObjectStore(openStore(), { prefix: 'lake/', random: new SeededRandom(1) }));

  it('uploads in parts, once', async () => {
    const store = openStore({ singleBytesMax: 5 * 2 ** 20, partBytes: 5 * 2 ** 20 });
    const content = [Buffer.alloc(7 * 2 ** 20, 'first '), Buffer.alloc(6 * 2 ** 20, 'second ')];
    const outcomes = await Promise.all(Array.from({ length: 4 }, () => store.create('large', content)));
    expect(outcomes.sort()).toEqual(['created', 'exists', 'exists', 'exists']);
    expect(Buffer.compare((await store.read('large'))!, Buffer.concat(content))).toBe(0);
    // The server computed it over the whole object, and keeps it.
    const client = new S3Client({
      ...settings,
      bucket: store.location.slice('s3://'.length),
      endpoint: server.endpoint,
    });
    const headers = { 'x-amz-checksum-mode': 'ENABLED' };
    const deadline = new Deadline(60_000);
    const head = await client.send({ method: 'HEAD', key: 'large', headers }, deadline);
    deadline.cancel();
    expect(head.headers['x-amz-checksum-crc32c']).toBe(toBase64(crc32c(Buffer.concat(content))));
    await store.put('large', content.slice(1));
    expect(await store.sizeOf('large')).toBe(6 * 2 ** 20);
  });

  it('uses TLS only with a server whose CA is trusted', async () => {
    const secure = await startVersitygw({ tls: true });
    try {
      secure.makeBucket('lake');
      const program = fileURLToPath(new URL('write-over-tls.ts', import.meta.url));
      const run = (environment: Record<string, string>) =>
        promisify(execFile)(process.execPath, ['--import', 'tsx', program, secure.endpoint], {
          env: { ...process.env, ...environment },
        });
      // Node reads its CAs only at startup.
      expect((await run({ NODE_EXTRA_CA_CERTS: secure.caFile })).stdout).toBe('created exists 20000000\n');
      expect((await run({})).stdout).toMatch(/^refused .*certificate/);
    } finally {
      await secure.stop();
    }
  });

  it('is refused with a wrong secret', async () => {
    const store = openStore({}, { ...VERSITYGW_KEYS, secretAccessKey: 'wrong' });
    await expect(store.put('a', [])).rejects.toThrow(/^PUT s3:\/\/lake-\d+\/a: 403 SignatureDoesNotMatch/);
  });
});
