/** Draws a record size, occasionally near the plan's `largeRecordBytes`. */
import type { SeededRandom } from '../../../src/std/seeded-random.ts';

const LARGE = 0.03;

export function drawRecordBytes(
  random: SeededRandom,
  { recordBytesMax, largeRecordBytes }: { readonly recordBytesMax: number; readonly largeRecordBytes: number },
): number {
  if (largeRecordBytes > 0 && random.chance(LARGE)) return random.between(largeRecordBytes / 4, largeRecordBytes);
  return random.between(10, recordBytesMax);
}
