import { expect, test } from 'vitest';
import { renderPauses, Timeline } from './pauses.ts';

test('a pause counts from the fault, is the worst of its kind of client, and need not have ended', () => {
  let nowMs = 0;
  const timeline = new Timeline(() => nowMs);
  const [slow, late] = [timeline.add('slow', 'send'), timeline.add('late', 'send')];
  timeline.add('stuck', 'delivery');
  const consumers = [timeline.add('stuck', 'delivery'), timeline.add('prompt', 'delivery')];
  slow('sending', 'a');
  nowMs = 3000;
  slow('sent', 'a');
  for (nowMs of [3500, 18_000]) for (const report of consumers) report('received', 'a');
  late('sending', 'b');
  nowMs = 21_000;
  expect(timeline.pausesSince(1000)).toEqual({ send: { slow: 2, late: 3 }, delivery: { stuck: 'all', prompt: 0.5 } });
});

test('a pause that never ended is the longest of the rounds', () => {
  expect(renderPauses(['all', 12.2, 0.44])).toBe('12 (0.4–all)');
  expect(renderPauses(['all', 'all', 'all'])).toBe('all');
});
