/** Formats a scrape in short steps. Formatting 10,000 partitions at once would delay heartbeats. */
import { Registry } from 'prom-client';
import type { Clock, Timers } from '../../std/environment.ts';
import { addMetric, type CollectedMetric, PAUSE, type PromValue } from './collected-metric.ts';

/** The longest run before yielding to the event loop. */
const STEP_MS = 5;
const VALUES_AT_ONCE = 250;

export async function scrape(
  registry: Registry,
  { clock, timers }: { readonly clock: Clock; readonly timers: Timers },
): Promise<string> {
  const pieces: string[] = [];
  let stepEndMs = clock.monotonicMs() + STEP_MS;
  for (const metric of registry.getMetricsAsArray() as unknown as CollectedMetric[]) {
    let isFirst = true;
    for (const values of slicesOf(metric.values())) {
      const text = await format(metric, values);
      // Only the first slice keeps the lines HELP and TYPE.
      pieces.push(isFirst ? text : text.slice(text.indexOf('\n', text.indexOf('\n') + 1) + 1));
      isFirst = false;
      if (clock.monotonicMs() < stepEndMs) continue;
      await new Promise<void>((resolve) => timers.soon(resolve));
      stepEndMs = clock.monotonicMs() + STEP_MS;
    }
    pieces.push('\n');
  }
  return pieces.slice(0, -1).join('');
}

/** A slice may be empty. */
function* slicesOf(values: Iterable<PromValue>): Generator<PromValue[]> {
  let slice: PromValue[] = [];
  for (const value of values) {
    if (value !== PAUSE && slice.push(value) < VALUES_AT_ONCE) continue;
    yield slice;
    slice = [];
  }
  yield slice;
}

function format(metric: CollectedMetric, values: readonly PromValue[]): Promise<string> {
  const registry = new Registry();
  addMetric(registry, { ...metric, values: () => values });
  return registry.metrics();
}
