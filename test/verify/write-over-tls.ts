/** A child process of `s3.verify.ts`. Creates an object twice at the given endpoint and prints the outcomes. */
import { staticCredentials } from '../../src/node/s3/credentials.ts';
import { S3ObjectStore } from '../../src/node/s3/s3-object-store.ts';
import { assert } from '../../src/std/assert.ts';
import { ObjectStoreError } from '../../src/std/object-store.ts';
import { VERSITYGW_KEYS } from './versitygw.ts';

const store = new S3ObjectStore({
  bucket: 'lake',
  region: 'us-east-1',
  endpoint: process.argv[2],
  credentials: staticCredentials(VERSITYGW_KEYS),
});
const content = [Buffer.alloc(20_000_000, 'over TLS ')];
try {
  const outcomes = [await store.create('a', content), await store.create('a', content)];
  const memory = Buffer.alloc(5_000_000);
  for (const from of [1, 7_000_000]) {
    const to = from + memory.length;
    await store.read('a', { from, to }, memory);
    assert(memory.equals(content[0]!.subarray(from, to)), 'Other bytes were read');
  }
  console.log(...outcomes, await store.sizeOf('a'));
} catch (error) {
  if (!(error instanceof ObjectStoreError)) throw error;
  console.log(error.kind, error.message);
}
