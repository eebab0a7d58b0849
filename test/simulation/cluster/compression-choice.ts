/** Chooses between no compression and gzip level 0. The output of other levels depends on the zlib version. */
import { gzipSync } from 'node:zlib';
import { Codec } from '../../../src/kafka-protocol/compression.ts';
import type { BatchOptions } from '../../../src/kafka-protocol/records.ts';
import type { SeededRandom } from '../../../src/std/seeded-random.ts';

const GZIP: BatchOptions = { compression: { codec: Codec.gzip, compress: (bytes) => gzipSync(bytes, { level: 0 }) } };
const SHARE = 0.3;

export function chooseCompression(random: SeededRandom, compresses: boolean): BatchOptions {
  return compresses && random.chance(SHARE) ? GZIP : {};
}
