import { Registry } from 'prom-client';
import { expect, it } from 'vitest';
import { Histogram } from '../../std/histogram.ts';
import { PAUSE, registerCounter, registerGauge, registerHistogram } from './collected-metric.ts';
import { scrape } from './scrape.ts';

it.each([0, 250, 10_000])(
  "matches prom-client's output for %i partitions, and yields to the event loop",
  async (count) => {
    const registry = new Registry();
    let [nowMs, turnedMs, heldMsMax] = [0, 0, 0];
    registerCounter(registry, { name: 'first_total', help: 'Two\nlines' }, () => 1);
    registerGauge(registry, { name: 'sizes', help: 'Sizes' }, function* () {
      for (let partition = 0; partition < count; partition++) {
        nowMs += 0.01;
        yield { labels: { topic: 'a"b', partition }, value: partition };
      }
    });
    registerGauge(registry, { name: 'slow', help: 'Slow' }, function* () {
      for (let step = 0; step < 10; step++) {
        nowMs += 2;
        yield PAUSE;
      }
      yield { value: 1 };
    });
    registerHistogram(registry, { name: 'times', help: 'Times', scale: 1 }, () => [{ histogram: new Histogram() }]);
    const turn = (callback: () => void): void => {
      heldMsMax = Math.max(heldMsMax, nowMs - turnedMs);
      turnedMs = nowMs;
      callback();
    };
    const clock = { monotonicMs: () => nowMs, wallMs: () => nowMs };
    const text = await scrape(registry, { clock, timers: { soon: turn, after: () => expect.unreachable() } });
    turn(() => expect(heldMsMax).toBeLessThan(10));
    expect(text).toBe(await registry.metrics());
  },
);
