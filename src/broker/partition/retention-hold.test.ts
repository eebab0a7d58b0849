import { describe, expect, it } from 'vitest';
import { RetentionHold } from './retention-hold.ts';

const SEGMENTS = [1, 2, 3, 4].map((count) => ({ nextOffset: 10 * count, sizeBytes: 100 }));

function hold(bytesMax: number) {
  const state = { isSpaceShort: false };
  const made = new RetentionHold({ bytesMax, isSpaceShort: () => state.isSpaceShort });
  return { state, made };
}

describe('RetentionHold', () => {
  it('releases exported records in whole segments', () => {
    const { made } = hold(1_000);
    expect(made.limit({ topic: 'a' }, SEGMENTS, 30, 40)).toBe(30);
    expect(made.limit({ topic: 'a' }, SEGMENTS, 30, 25)).toBe(20);
    expect(made.limit({ topic: 'a' }, SEGMENTS, 30, 0)).toBeUndefined();
    expect(made.heldBytes).toBe(100 + 300);
  });

  it('gives the oldest records up once all partitions together hold more than the limit', () => {
    const { made } = hold(250);
    const [first, second] = [{ topic: 'a' }, { topic: 'b' }];
    expect(made.limit(first, SEGMENTS, 20, 0)).toBeUndefined();
    expect(made.limit(second, SEGMENTS, 30, 0)).toBe(20);
    expect(made.limit(first, SEGMENTS, 20, 0)).toBe(10);
    expect(made.heldBytes).toBe(200);
    made.release(first);
    expect(made.limit(second, SEGMENTS, 40, 10)).toBe(20);
    expect([...made.held]).toEqual([[second, 200]]);
    expect(made.heldBytes).toBe(200);
  });

  it('makes a partition that has filled the limit give way to a small one', () => {
    const { made } = hold(400);
    const [large, small] = [{ topic: 'a' }, { topic: 'b' }];
    expect(made.limit(large, SEGMENTS, 40, 0)).toBeUndefined();
    expect(made.limit(small, SEGMENTS, 10, 0)).toBeUndefined();
    expect(made.limit(large, SEGMENTS, 40, 0)).toBe(10);
    expect(made.heldBytes).toBe(400);
  });

  it('keeps unexported tiered records even when the disk is full', () => {
    const { made, state } = hold(1_000);
    made.limit({ topic: 'a' }, SEGMENTS, 30, 0);
    state.isSpaceShort = true;
    const tiered = SEGMENTS.map((segment) => ({ ...segment, sizeBytes: 0 }));
    expect(made.limit({ topic: 'b' }, tiered, 30, 10)).toBe(10);
  });

  it('holds nothing on a full disk', () => {
    const { made, state } = hold(1_000);
    const partition = { topic: 'a' };
    expect(made.limit(partition, SEGMENTS, 30, 0)).toBeUndefined();
    expect(made.limitBytes).toBe(1_000);
    state.isSpaceShort = true;
    expect(made.limitBytes).toBe(0);
    expect(made.limit(partition, SEGMENTS, 30, 0)).toBe(30);
    expect(made.heldBytes).toBe(0);
  });
});
