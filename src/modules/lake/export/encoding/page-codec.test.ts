import { decompress } from '@cloudpss/zstd';
import { expect, it } from 'vitest';
import { decompressPage, pageCompression } from './page-codec.ts';

it.each([1, 300, 2 ** 17, 3_000_000])('a page of %i bytes can be read by this release and earlier ones', (length) => {
  const page = Buffer.alloc(length + 1, 'a value, ').subarray(1);
  const compressed = pageCompression.compress(page);
  expect(page.equals(decompressPage('zstd', compressed, length))).toBe(true);
  expect(page.equals(decompress(compressed))).toBe(true);
});
