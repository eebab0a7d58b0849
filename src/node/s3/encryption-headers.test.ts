import { expect, it, onTestFinished } from 'vitest';
import { FAKE_BUCKET, FAKE_KEYS, FakeS3 } from '../../../test/fakes/fake-s3.ts';
import { staticCredentials } from './credentials.ts';
import { type EncryptionSettings, encryptionHeaders } from './encryption-headers.ts';
import { S3ObjectStore } from './s3-object-store.ts';

const SSE = 'x-amz-server-side-encryption';
const ZEROS = Buffer.alloc(32).toString('base64');

it.each([
  ['s3', undefined, { [SSE]: 'AES256' }],
  ['kms', undefined, { [SSE]: 'aws:kms' }],
  ['KMS', 'alias/lake', { [SSE]: 'aws:kms', [`${SSE}-aws-kms-key-id`]: 'alias/lake' }],
  ['dsse-kms', 'alias/lake', { [SSE]: 'aws:kms:dsse', [`${SSE}-aws-kms-key-id`]: 'alias/lake' }],
  ['custom', ZEROS, { [`${SSE}-customer-key`]: ZEROS, [`${SSE}-customer-key-md5`]: 'cLyPS3KoaSFGi/joRB3OUQ==' }],
])('writes and reads where the policy demands %s with key %s', async (type, key, demanded) => {
  const server = await FakeS3.start();
  onTestFinished(() => server.close());
  server.demandedEncryption = demanded;
  const open = (settings: EncryptionSettings): S3ObjectStore =>
    new S3ObjectStore({
      bucket: FAKE_BUCKET,
      region: 'us-east-1',
      endpoint: server.endpoint,
      credentials: staticCredentials(FAKE_KEYS),
      encryption: encryptionHeaders(settings),
      limits: { singleBytesMax: 10, partBytes: 7 },
    });
  await expect(open({}).create('a', [Buffer.from('a')])).rejects.toMatchObject({ kind: 'denied' });
  const store = open({ 's3.sse.type': type, 's3.sse.key': key });
  for (const text of ['small', 'large enough for parts']) {
    expect(await store.create(text, [Buffer.from(text)])).toBe('created');
    expect(await store.sizeOf(text)).toBe(text.length);
    const start = await store.read(text, { from: 0, to: 5 }, new Uint8Array(5));
    expect(Buffer.from(start!).toString()).toBe(text.slice(0, 5));
    await store.remove([text]);
  }
});

it('rejects invalid or ineffective encryption settings', () => {
  expect(() => encryptionHeaders({ 's3.sse.type': 'aes' })).toThrow('s3.sse.type is aes. Allowed');
  expect(() => encryptionHeaders({ 's3.sse.key': 'alias/lake' })).toThrow('s3.sse.key would not be used');
  expect(() => encryptionHeaders({ 's3.sse.type': 'custom', 's3.sse.key': 'short' })).toThrow('32 bytes in base64');
});
