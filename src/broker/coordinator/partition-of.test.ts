import { describe, expect, it } from 'vitest';
import { partitionOf } from './partition-of.ts';

describe('partitionOf()', () => {
  it('agrees with Java', () => {
    // "polygenelubricants".hashCode() is Integer.MIN_VALUE, whose absolute value Kafka takes as 0; the others are from Java's own hashCode.
    expect(partitionOf('polygenelubricants', 50)).toBe(0);
    expect(partitionOf('my-group', 50)).toBe(1_906_497_762 % 50);
    expect(partitionOf('ünïcode-группа', 50)).toBe(488_259_741 % 50);
    expect(partitionOf('', 50)).toBe(0);
  });
});
