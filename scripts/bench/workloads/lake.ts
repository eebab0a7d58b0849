/** The effect of the Iceberg export on produce latency. */
import { join } from 'node:path';
import { maximumOfHalf, runAtHalf } from '../half-load.ts';
import type { Context, Outcome, Workload } from '../workload.ts';
import { cpuPerGigabyte, quantiles, recordsPerSecond, remarkOf } from './figures.ts';

const HEAT_SECONDS = 15;
/** Covers three commits at the default interval. */
const SECONDS_MIN = 30;

async function runBesideExport(context: Context): Promise<Outcome> {
  await context.system.start([`iceberg.warehouse=${join(context.directory, 'lake')}`]);
  const maximum = await maximumOfHalf(context, HEAT_SECONDS);
  const seconds = Math.max(context.seconds, SECONDS_MIN);
  // Discard the first run, whose tail latency still reflects the maximum load.
  await runAtHalf(context, maximum.recordsPerSecond, { seconds });
  await context.deleteTopics();
  const alone = await runAtHalf(context, maximum.recordsPerSecond, { seconds });
  await context.deleteTopics();
  const configs = { 'iceberg.enable': 'true' };
  const beside = await runAtHalf(context, maximum.recordsPerSecond, { seconds, configs });
  return {
    usage: beside.usage,
    remark: remarkOf(new Map([...alone.errors, ...beside.errors])),
    figures: [
      { ...recordsPerSecond(maximum.recordsPerSecond), name: 'maximum' },
      ...quantiles('acknowledged', alone.acknowledged),
      ...quantiles('acknowledged beside the export', beside.acknowledged),
      ...cpuPerGigabyte(context, beside.usage, beside.bytes),
    ],
  };
}

export const lake: Workload = {
  name: 'lake',
  about: 'Producing at half of the maximum throughput, without and with an Iceberg export of the same records',
  everyday: false,
  cells: () => [
    {
      id: 'lake-half',
      label: 'at half of its maximum',
      ownCluster: true,
      flotillaOnly: true,
      run: runBesideExport,
    },
  ],
};
