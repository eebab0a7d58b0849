/**
 * `npm run soak:churn`: looks for leaks in three brokers with default settings. It compares the memory that survives
 * a full garbage collection at half time and at the end, and exits with 1 if the heap or the buffers have grown.
 */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Command } from 'commander';
import { positiveNumber, wholeNumber } from '../../src/cli/option-values.ts';
import { asInProduction, type BrokerProcess } from '../../test/support/broker-process.ts';
import { build, builtFile, ROOT } from '../../test/support/build.ts';
import { ProcessCluster } from '../../test/support/process-cluster.ts';
import { ChurnLoad } from './churn-load.ts';

const SAMPLES = 120;
/** The highest of so many samples counts, because a change of leader empties caches for minutes. */
const WINDOW = 12;
const GROWTH_MAX = 0.05;
/** The default of wal.max.bytes. */
const WAL_BYTES = 256 * 2 ** 20;
/** Compiled code is a part of the heap. It is shown separately, because it grows without a leak while V8 warms up. */
const PARTS = ['heap', 'code', 'buffers'] as const;

/** In MB. */
type LiveMemory = Readonly<Record<(typeof PARTS)[number], number>>;

const { minutes, port } = new Command()
  .name('npm run soak:churn --')
  .description('Churn in connections, groups, workers and topics; fails if memory grows by 5% in the second half.')
  .option('--minutes <N>', 'duration; the WAL wraps after nine', positiveNumber, 60)
  .option('--port <N>', 'the cluster uses ports from here to 300 above', wholeNumber(1024, 65_235), 25_000)
  .parse()
  .opts<{ readonly minutes: number; readonly port: number }>();

build();
const probe = ['--expose-gc', '--require', join(ROOT, 'scripts/soak/live-memory-probe.cjs')];
const program = asInProduction([process.execPath, ...probe, builtFile('flotilla-broker.cjs')]);
const cluster = new ProcessCluster({ port, program });
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => end(130));
try {
  await cluster.start();
  await end((await soak()) ? 0 : 1);
} catch (error) {
  console.error(error, cluster.lastOutput);
  await end(1);
}

async function end(code: number): Promise<void> {
  await cluster.close();
  process.exit(code);
}

async function soak(): Promise<boolean> {
  const load = new ChurnLoad(cluster.endpoints);
  const [samples] = await Promise.all([watch(load).finally(() => load.stop()), load.run()]);
  console.log(load.counts);
  for (const [message, count] of load.failures) console.log(`Failed ${count} times: ${message}`);
  const problems: string[] = [];
  if (load.counts.streamedBytes < 2 * WAL_BYTES) problems.push('The WAL did not wrap twice');
  if (load.counts.groups <= load.counts.topics) problems.push('Most rounds failed');
  for (const [index, id] of cluster.ids.entries()) {
    for (const part of PARTS) {
      const values = samples.map((brokers) => brokers[index]![part]);
      const [half, last] = [highestBefore(values, SAMPLES / 2), highestBefore(values, SAMPLES)];
      const growth = last / half - 1;
      console.log(`Broker ${id}, ${part}: ${half.toFixed(1)} to ${last.toFixed(1)} MB, ${(100 * growth).toFixed(1)}%`);
      if (part !== 'code' && growth >= GROWTH_MAX) problems.push(`The ${part} of broker ${id} grew too much`);
    }
  }
  console.log(problems.length === 0 ? 'Memory has levelled off' : `FAILED: ${problems.join('. ')}`);
  return problems.length === 0;
}

/** Each sample has the memory of all brokers. */
async function watch(load: ChurnLoad): Promise<LiveMemory[][]> {
  const samples: LiveMemory[][] = [];
  const startMs = performance.now();
  console.log('minute\ttopics\terrors\theap (code) + buffers of each broker, in MB');
  while (samples.length < SAMPLES) {
    const minute = (minutes * (samples.length + 1)) / SAMPLES;
    await sleep(Math.max(0, startMs + minute * 60_000 - performance.now()));
    const brokers: LiveMemory[] = [];
    for (const id of cluster.ids) brokers.push(await liveMemory(cluster.broker(id)));
    samples.push(brokers);
    const errors = [...load.failures.values()].reduce((sum, count) => sum + count, 0);
    const cells = brokers.map(
      ({ heap, code, buffers }) => `${heap.toFixed(1)} (${code.toFixed(1)}) + ${buffers.toFixed(1)}`,
    );
    console.log([minute.toFixed(1), load.counts.topics, errors, ...cells].join('\t'));
  }
  return samples;
}

async function liveMemory(broker: BrokerProcess): Promise<LiveMemory> {
  const line = /live-memory (\d+) (\d+) (\d+)\n/;
  broker.output = '';
  broker.signal('SIGUSR2');
  await broker.until(() => line.test(broker.output));
  const [, heap, buffers, code] = line.exec(broker.output)!;
  return { heap: Number(heap) / 1e6, code: Number(code) / 1e6, buffers: Number(buffers) / 1e6 };
}

function highestBefore(values: readonly number[], end: number): number {
  return Math.max(...values.slice(end - WINDOW, end));
}
