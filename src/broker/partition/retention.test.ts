import { describe, expect, it } from 'vitest';
import { retentionLogStart } from './retention.ts';

const settings = { retentionMs: 100, retentionBytes: -1 };

function segments(...maxTimestamps: number[]) {
  return maxTimestamps.map((maxTimestampMs, index) => ({
    nextOffset: (index + 1) * 10,
    sizeBytes: 1_000,
    maxTimestampMs,
    createdTimeMs: maxTimestampMs - 50,
  }));
}

describe('retentionLogStart', () => {
  it('deletes whole segments by the age of their newest record, oldest first', () => {
    expect(retentionLogStart(segments(500, 600, 700), settings, 600, -1)).toBeUndefined();
    expect(retentionLogStart(segments(500, 600, 700), settings, 601, -1)).toBe(10);
    // A recent segment protects the segments after it.
    expect(retentionLogStart(segments(900, 100, 950), settings, 960, -1)).toBeUndefined();
  });

  it('deletes the active segment too', () => {
    expect(retentionLogStart(segments(500, 600, 700), settings, 800, -1)).toBe(20);
    expect(retentionLogStart(segments(500, 600, 700), settings, 801, -1)).toBe(30);
  });

  it('deletes nothing by age without a cluster time', () => {
    expect(retentionLogStart(segments(500, 600), settings, undefined, -1)).toBeUndefined();
    expect(retentionLogStart(segments(500, 600), { ...settings, retentionMs: -1 }, 1e12, -1)).toBeUndefined();
  });

  it('ages records without timestamps from the end of their segment', () => {
    const [first, last] = segments(500, 600).map((segment) => ({ ...segment, maxTimestampMs: -1 }));
    expect(retentionLogStart([first!, last!], settings, 650, 700)).toBeUndefined();
    expect(retentionLogStart([first!, last!], settings, 651, 700)).toBe(10);
    expect(retentionLogStart([first!, last!], settings, 800, 700)).toBe(10);
    expect(retentionLogStart([first!, last!], settings, 801, 700)).toBe(20);
    expect(retentionLogStart([last!], settings, 1e12, -1)).toBeUndefined();
  });

  it('keeps at least retention.bytes', () => {
    const bySize = { ...settings, retentionMs: -1, retentionBytes: 2_000 };
    expect(retentionLogStart(segments(1, 2), bySize, undefined, -1)).toBeUndefined();
    expect(retentionLogStart(segments(1, 2, 3), bySize, undefined, -1)).toBe(10);
    expect(retentionLogStart(segments(1, 2, 3, 4), { ...bySize, retentionBytes: 1 }, undefined, -1)).toBe(30);
    expect(retentionLogStart(segments(1, 2, 3, 4), { ...bySize, retentionBytes: 0 }, undefined, -1)).toBe(40);
    expect(retentionLogStart(segments(1, 2, 3), { ...bySize, retentionBytes: 2_001 }, undefined, -1)).toBeUndefined();
    expect(retentionLogStart([], bySize, 5, -1)).toBeUndefined();
  });
});
