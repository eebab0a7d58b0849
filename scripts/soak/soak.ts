/**
 * `npm run soak`: watches the brokers' memory under mixed load. Garbage is collected within seconds, so there are two
 * limits: one for each minute's minimum, and one for the peak. Exits with 1 if either is exceeded.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { Command } from 'commander';
import { positiveNumber, wholeNumber } from '../../src/cli/option-values.ts';
import { build } from '../../test/support/build.ts';
import { FlotillaKind } from '../bench/flotilla-system.ts';
import { MemoryMinute, sampleMemory } from './memory-sample.ts';
import { MixedLoad } from './mixed-load.ts';

const SAMPLE_MS = 5_000;
const MINUTE_MS = 60_000;
const NODES = 3;
const PROPERTIES = [
  // So that an hour fits on a disk.
  'log.retention.bytes=2000000',
  'log.segment.bytes=1000000',
  'log.retention.check.interval.ms=5000',
  // Otherwise a client may create a deleted topic again before the load does, with one partition.
  'auto.create.topics.enable=false',
];

interface Options {
  readonly minutes: number;
  readonly limitMb: number;
  readonly peakMb: number;
  readonly partitions: number;
  readonly seed: number;
  readonly directory?: string;
  readonly port: number;
}

const options = new Command()
  .name('npm run soak --')
  .description('Mixed load for some minutes; fails when the memory of a broker grows above a limit.')
  .option('--minutes <N>', 'duration', positiveNumber, 10)
  .option('--limit-mb <N>', 'resident memory that no broker may exceed for a whole minute', positiveNumber, 350)
  .option('--peak-mb <N>', 'resident memory that no broker may ever exceed', positiveNumber, 500)
  .option('--partitions <N>', 'partitions, in ten topics', wholeNumber(10, 10_000), 500)
  .option('--seed <N>', 'seed for sizes and choices; timing still varies', wholeNumber(0), 1)
  .option('--directory <PATH>', 'data directory of the cluster (default: a temporary directory)')
  .option('--port <N>', 'the cluster uses ports from here to 300 above', wholeNumber(1024, 65_235), 25_000)
  .parse()
  .opts<Options>();

const directory =
  options.directory === undefined ? mkdtempSync(join(tmpdir(), 'flotilla-soak-')) : resolve(options.directory);
build();
const system = new FlotillaKind({ name: 'soak', directory, port: options.port, properties: PROPERTIES }).create({
  nodes: NODES,
  slot: 0,
});
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => end(130));
try {
  await system.start();
  await end((await soak()) ? 0 : 1);
} catch (error) {
  console.error(error);
  await end(1);
}

async function end(code: number): Promise<void> {
  await system.wipe();
  if (options.directory === undefined) rmSync(directory, { recursive: true, force: true });
  process.exit(code);
}

/** Whether the memory of all brokers stayed within the limits. */
async function soak(): Promise<boolean> {
  const load = new MixedLoad({ endpoints: system.endpoints, partitions: options.partitions, seed: options.seed });
  await load.createTopics();
  const work = load.run();
  const minutes: MemoryMinute[] = [];
  console.log(MemoryMinute.header);
  // Slow samples prolong the run. If they shortened its last minute, a single sample would count as that minute's minimum.
  for (let passed = 0; passed < options.minutes; passed++) {
    const durationMs = Math.min(1, options.minutes - passed) * MINUTE_MS;
    minutes.push(...(await watch(passed + 1, performance.now() + durationMs)));
  }
  load.stop();
  await work;
  console.log(`${megabytes(load.bytesIn)} MB written, ${megabytes(load.bytesOut)} MB read`);
  for (const [reason, count] of load.refusals) console.log(`rejected ${count} times: ${reason}`);
  const lasting = Math.max(...minutes.map(({ lowest }) => lowest));
  const peak = Math.max(...minutes.map(({ highest }) => highest));
  const isWithin = lasting <= options.limitMb && peak <= options.peakMb;
  console.log(
    `${isWithin ? 'Within the limits' : 'TOO MUCH'}: ${lasting.toFixed(0)} MB for a whole minute (limit ${options.limitMb}), ${peak.toFixed(0)} MB at most (limit ${options.peakMb})`,
  );
  return isWithin;
}

/** Samples all brokers until `endMs`, and prints a line for each. */
async function watch(minute: number, endMs: number): Promise<MemoryMinute[]> {
  const brokers = [...system.pids().keys()].map((broker) => new MemoryMinute(minute, broker));
  while (performance.now() < endMs) {
    await new Promise((done) => setTimeout(done, Math.min(SAMPLE_MS, Math.max(0, endMs - performance.now()))));
    for (const each of brokers) each.add(await sampleMemory(system, each.broker));
  }
  for (const each of brokers) console.log(each.row());
  return brokers;
}

function megabytes(bytes: number): string {
  return (bytes / 1e6).toFixed(0);
}
