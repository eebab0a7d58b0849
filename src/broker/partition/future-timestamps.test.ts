import { expect, it } from 'vitest';
import { withWriteTimes } from './future-timestamps.ts';
import { writtenByMs } from './retention.ts';
import type { StoredPart } from './tier/stored-parts.ts';

const NOW_MS = 1_000;
const COMMAND_MS = 900;
const FUTURE = 1e15;

function part(maxTimestampMs: number, createdTimeMs: number, more: Partial<StoredPart> = {}): StoredPart {
  const range = { baseOffset: 0, nextOffset: 1, sizeBytes: 1 };
  return { ...range, isSealed: true, isTiered: false, maxTimestampMs, createdTimeMs, ...more };
}

it.each([
  ['a closed segment from the start of the next', [part(FUTURE, 100), part(5, 200)], 200],
  ['the active segment from the latest command', [part(FUTURE, 100)], COMMAND_MS],
  ['a split segment from the end of its last piece', [part(FUTURE, 100), part(5, 100), part(5, 300)], 300],
  ['a tiered extent from its upload', [part(FUTURE, -1, { isTiered: true, addedMs: 400 }), part(5, 200)], 400],
  ['nothing whose time of writing is unknown', [part(FUTURE, 100), part(5, -1)], FUTURE],
  ['a timestamp that Kafka accepts as Kafka does', [part(NOW_MS + 3_600_000, 100)], NOW_MS + 3_600_000],
])('ages %s', (_, parts, expectedMs) => {
  expect(withWriteTimes(parts, NOW_MS, COMMAND_MS)[0]!.maxTimestampMs).toBe(expectedMs);
});

it('lets neither compaction nor local retention wait for a future timestamp', () => {
  const parts = [part(FUTURE, 100), part(FUTURE, 200)];
  expect([0, 1].map((index) => writtenByMs(parts, index, COMMAND_MS))).toEqual([200, COMMAND_MS]);
});
