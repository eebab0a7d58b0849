/** Open-loop latency: single records at fixed rates, and batches at half of what the system could take. */
import { availableParallelism } from 'node:os';
import { maximumOfHalf, runAtHalf } from '../half-load.ts';
import { usageBetween } from '../machine.ts';
import { type LatencyResult, produceLatency } from '../produce-latency.ts';
import type { Cell, Context, Outcome, Workload } from '../workload.ts';
import { cpuPerGigabyte, quantiles, recordsPerSecond, remarkOf, residentMemory } from './figures.ts';

const RECORD_BYTES = 100;

/**
 * A cluster is warm once its CPU use under a light load is low and has stopped falling. Three JVMs on two cores need
 * most of a minute for that, and have ten times the latency until then.
 */
const HEAT_RATE = 2000;
const HEAT_STRETCH_SECONDS = 5;
const HEAT_STRETCHES = { short: { min: 1, max: 2 }, full: { min: 3, max: 8 } };
/** A fraction of all cores. */
const BUSY_SHARE = 0.5;
const STEADY_SHARE = 0.93;
/** An extra warm-up, because the light load did not exercise the code for large batches. */
const MAXIMUM_HEAT_SECONDS = { short: 4, full: 15 };

/** One measurement on a new topic, after a warm-up. */
async function measureRate(
  context: Context,
  load: { readonly rate: number; readonly seconds: number; readonly warmupSeconds: number; readonly consume: boolean },
): Promise<LatencyResult> {
  const { topic, leaders } = await context.createTopic(1, { ready: 'empty' });
  return produceLatency(
    { leaders },
    {
      topic,
      recordBytes: RECORD_BYTES,
      recordsPerSecond: load.rate,
      durationMs: load.seconds * 1000,
      warmupMs: load.warmupSeconds * 1000,
      consume: load.consume,
      takeSnapshot: () => context.takeSnapshot(),
    },
  );
}

export async function heatLatency(context: Context): Promise<void> {
  const { min, max } = HEAT_STRETCHES[context.scale];
  const load = { seconds: HEAT_STRETCH_SECONDS, warmupSeconds: 0, consume: true };
  let lastShare = 1;
  for (let stretch = 1; stretch <= max; stretch++) {
    const { before, after } = await measureRate(context, { ...load, rate: HEAT_RATE });
    const { brokersSeconds, elapsedMs } = usageBetween(before, after);
    const share = (brokersSeconds * 1000) / elapsedMs / availableParallelism();
    if (stretch >= min && share < BUSY_SHARE && share > lastShare * STEADY_SHARE) break;
    lastShare = share;
  }
  await measureRate(context, { ...load, rate: 200 });
  await context.deleteTopics();
}

function rateCell(rate: number): Cell {
  return {
    id: `latency-${rate}`,
    label: `${RECORD_BYTES} B at ${rate}/s`,
    run: async (context) => {
      const { seconds, warmupSeconds } = context;
      const alone = await measureRate(context, { rate, seconds, warmupSeconds, consume: false });
      const read = await measureRate(context, { rate, seconds, warmupSeconds, consume: true });
      const errors = new Map(alone.errors);
      for (const [code, count] of read.errors) errors.set(code, (errors.get(code) ?? 0) + count);
      return {
        usage: usageBetween(alone.before, read.after),
        remark: remarkOf(errors),
        figures: [
          ...quantiles('acknowledged', alone.acknowledged),
          ...quantiles('end to end', read.consumed),
          ...quantiles('acknowledged beside a consumer', read.acknowledged).slice(0, 2),
          ...residentMemory(context),
        ],
      };
    },
  };
}

async function runHalf(context: Context): Promise<Outcome> {
  const maximum = await maximumOfHalf(context, MAXIMUM_HEAT_SECONDS[context.scale]);
  const half = await runAtHalf(context, maximum.recordsPerSecond, { seconds: context.seconds });
  return {
    usage: half.usage,
    remark: remarkOf(new Map([...maximum.errors, ...half.errors])),
    figures: [
      { ...recordsPerSecond(maximum.recordsPerSecond), name: 'maximum' },
      ...quantiles('acknowledged', half.acknowledged),
      ...cpuPerGigabyte(context, half.usage, half.bytes),
    ],
  };
}

export const latency: Workload = {
  name: 'latency',
  about:
    'Open loop, with one cluster running at a time: single records to 1 partition, or half of the maximum throughput with 12 partitions and 16 KB batches',
  everyday: true,
  heatAlone: heatLatency,
  cells: () => [rateCell(200), rateCell(2000), { id: 'latency-half', label: 'at half of its maximum', run: runHalf }],
};
