import { createHash } from 'node:crypto';
import { gunzipSync } from 'node:zlib';
import { expect, it } from 'vitest';
import { SeededRandom } from '../../../std/seeded-random.ts';
import { repeatableGzip } from './repeatable-gzip.ts';

it('repeatableGzip() gives the bytes that released brokers store', async () => {
  const random = new SeededRandom(1);
  const input = Buffer.from(Array.from({ length: 8_000 }, () => `{"id":${random.below(5_000)},"ok":true}`).join());
  const output = await repeatableGzip(input, () => undefined);
  expect(gunzipSync(output).equals(input)).toBe(true);
  expect(createHash('sha256').update(output).digest('hex').slice(0, 16)).toBe('9ae0af33cf8672c3');
});
