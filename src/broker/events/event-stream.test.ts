import { expect, it } from 'vitest';
import { SimulatedTime } from '../../../test/simulation/simulated-clock.ts';
import { EventLog } from './event-log.ts';
import { eventStream } from './event-stream.ts';

function open(events: number, lastEventId?: string) {
  const time = new SimulatedTime();
  const log = new EventLog(7, time);
  const add = (count: number): void => {
    for (let broker = 0; broker < count; broker++) log.add({ kind: 'brokerGone', broker });
  };
  add(events);
  const reader = new AbortController();
  const stream = eventStream(log, { timers: time, lastEventId, closed: reader.signal });
  return { time, add, reader, next: async () => (await stream.next()).value };
}

it.each([
  [undefined, 1],
  ['7-2', 3],
  ['6-2', 1],
  ['7-99', 1],
  ['nonsense', 1],
])('resumes after %s with event %i', async (lastEventId, first) => {
  expect(await open(3, lastEventId).next()).toMatch(new RegExp(`^id: 7-${first}\ndata: {"number":${first},`));
});

it('tells a slow reader how many events it missed', async () => {
  const { add, next } = open(1);
  await next();
  add(10_005);
  expect(await next()).toBe('data: {"kind":"missed","events":5}\n\n');
  expect(await next()).toMatch(/^id: 7-7\n/);
});

it('sends keep-alives while idle, sends events immediately, and ends when the reader closes', async () => {
  const { time, add, reader, next } = open(0);
  expect((await Promise.all([next(), time.runFor(15_000)]))[0]).toBe(':\n\n');
  expect((await Promise.all([next(), add(1)]))[0]).toMatch(/^id: 7-1\n/);
  expect((await Promise.all([next(), reader.abort()]))[0]).toBeUndefined();
});
