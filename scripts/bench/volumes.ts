/**
 * `npx tsx scripts/bench/volumes.ts [WORKLOAD]`: three brokers on volumes with limited bandwidth. It compares one volume
 * with wal.dir, or this build with another. It needs root and the blkio controller of cgroup v1.
 */

import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { Argument, Command } from 'commander';
import { positiveNumber, wholeNumber } from '../../src/cli/option-values.ts';
import { entryOf } from '../../src/std/entry-of.ts';
import { builtFile } from '../../test/support/build.ts';
import { fill } from '../../test/support/clients/fill.ts';
import { deleteTopic } from '../../test/support/clients/raw-client.ts';
import { BUILT_BROKER, withCluster } from './bench-cluster.ts';
import { type Figures, inTurns } from './in-turns.ts';
import { LimitedVolume } from './limited-volume.ts';
import { HEAP_ARGUMENTS } from './live-heap.ts';
import { create, WORKLOADS } from './volume-workloads.ts';

/** More than the WAL's limit, so that all its files exist. */
const WARM_UP_BYTES = 400e6;

const command = new Command('volumes')
  .addArgument(new Argument('[workload]').choices(Object.keys(WORKLOADS)).default('write'))
  .option('--against <BUILD>', 'a built work tree to compare with, both on one volume')
  .option('--megabytes <N>', 'bandwidth of each volume, in MB/s', positiveNumber, 125)
  .option('--gigabytes <N>', 'size of each volume. One that is nearly full keeps no WAL segments', wholeNumber(2), 5)
  .option('--kept <N>', 'megabytes that retention keeps, or that a backlog has', positiveNumber, 600)
  .option('--segment <BYTES>', 'the least segment.bytes of a topic with retention', wholeNumber(1), 8e6)
  .option('--partitions <N>', 'partitions of the topic', wholeNumber(2), 12)
  .option('--batch <BYTES>', 'size of a batch', wholeNumber(1024), 65_536)
  .option('--directory <PATH>', 'where the images of the volumes lie; it must be faster than they', '/dev/shm')
  .option('--rounds <N>', 'runs of each cluster', wholeNumber(1), 3)
  .option('--seconds <N>', 'duration of each measurement', positiveNumber, 30)
  .option('--port <PORT>', 'first of 300 ports', wholeNumber(1024, 64_900), 23_000)
  .parse();
const options = command.opts<
  { against?: string; directory: string } & Record<
    'megabytes' | 'gigabytes' | 'kept' | 'segment' | 'partitions' | 'batch' | 'rounds' | 'seconds' | 'port',
    number
  >
>();
const workload = WORKLOADS[command.processedArgs[0] as keyof typeof WORKLOADS];

const images = mkdtempSync(join(options.directory, 'flotilla-volumes-'));
const mounted = new Map<string, LimitedVolume>();
process.on('exit', () => {
  unmount();
  rmSync(images, { recursive: true });
});

function unmount(): void {
  for (const volume of mounted.values()) volume.remove();
  mounted.clear();
}

async function measure(main: string, names: readonly string[]): Promise<Figures> {
  const mount = (name: string): string =>
    entryOf(mounted, name, () => new LimitedVolume(join(images, name), options)).path;
  const properties = (id: number): Record<string, string> => ({
    'log.retention.check.interval.ms': '5000',
    ...Object.fromEntries(names.map((name) => [name, mount(`${id}-${name}`)])),
  });
  let figures: Figures = {};
  const nodeArguments = workload === WORKLOADS.restart ? HEAP_ARGUMENTS : [];
  await withCluster({ main, port: options.port, properties, nodeArguments }, async (cluster) => {
    const { partitions, batch: batchBytes, segment: segmentBytesMin, seconds, kept } = options;
    await fill(await create({ cluster }, 'warm-up', 12), WARM_UP_BYTES);
    await deleteTopic(cluster.endpoints[0]!, 'warm-up');
    const volumes = [...mounted.values()];
    figures = await workload({
      cluster,
      volumes,
      partitions,
      batchBytes,
      segmentBytesMin,
      seconds,
      keptBytes: kept * 1e6,
    });
  });
  unmount();
  return figures;
}

const { against, rounds } = options;
const own = (): Promise<Figures> => measure(BUILT_BROKER, ['log.dirs']);
await inTurns(
  rounds,
  against === undefined
    ? { 'one volume': own, 'with wal.dir': () => measure(BUILT_BROKER, ['log.dirs', 'wal.dir']) }
    : { other: () => measure(builtFile('flotilla-broker.cjs', against), ['log.dirs']), 'this build': own },
);
