import { expect, it } from 'vitest';
import { parseTrail, trailText } from './page-trail.ts';

it('names each partition once, and reads the same cursors back', () => {
  const trail = [
    { topic: 'e-1', partition: 0, offset: 50 },
    { topic: 'e-1', partition: 0, offset: 100 },
    { topic: 'e-1', partition: 1, offset: 7 },
  ];
  expect(trailText(trail)).toBe('e-1-0@50 100 e-1-1@7');
  expect(parseTrail(trailText(trail))).toEqual(trail);
});

it.each(['', '50', 'e-0@50 x', 'e-0@50  100'])('takes %j for the first page', (text) => {
  expect(parseTrail(text)).toEqual([]);
});
