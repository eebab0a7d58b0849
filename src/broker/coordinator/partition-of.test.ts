import { describe, expect, it } from 'vitest';
import { partitionOf } from './partition-of.ts';

describe('partitionOf()', () => {
  it('agrees with Java', () => {
    // The values are from Java. "polygenelubricants" hashes to Integer.MIN_VALUE, which Kafka maps to 0.
    expect(partitionOf('polygenelubricants', 50)).toBe(0);
    expect(partitionOf('my-group', 50)).toBe(1_906_497_762 % 50);
    expect(partitionOf('ünïcode-группа', 50)).toBe(488_259_741 % 50);
    expect(partitionOf('', 50)).toBe(0);
  });
});
