/**
 * `npx tsx scripts/bench/volumes.ts`: throughput on volumes with limited bandwidth, with and without wal.dir. Each
 * volume is a loop device with ext4. It needs root and the blkio controller of cgroup v1.
 */
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { Command } from 'commander';
import { positiveNumber, wholeNumber } from '../../src/cli/option-values.ts';
import { createTopic, deleteTopic } from '../../test/support/clients/raw-client.ts';
import { type BenchCluster, BUILT_BROKER, withCluster } from './bench-cluster.ts';
import { type Figures, inTurns } from './in-turns.ts';
import { loadCluster } from './load-cluster.ts';

const BLKIO = '/sys/fs/cgroup/blkio';
const IOPS = 3000;

const options = new Command('volumes')
  .option('--megabytes <N>', 'write bandwidth of each volume, in MB/s', positiveNumber, 125)
  .option('--directory <PATH>', 'where the images of the volumes lie; it must be faster than they', '/dev/shm')
  .option('--rounds <N>', 'runs of each cluster', wholeNumber(1), 7)
  .option('--seconds <N>', 'duration of each measurement', positiveNumber, 5)
  .option('--port <PORT>', 'first of 600 ports', wholeNumber(1024, 64_900), 23_000)
  .parse()
  .opts<{ megabytes: number; directory: string; rounds: number; seconds: number; port: number }>();

const run = (command: string, ...args: string[]): string => execFileSync(command, args, { encoding: 'utf8' }).trim();
const undo: (() => unknown)[] = [];
process.on('exit', () => {
  for (const step of undo.reverse()) step();
});

const images = mkdtempSync(join(options.directory, 'flotilla-volumes-'));
undo.push(() => rmSync(images, { recursive: true }));

/** The limits are set in the root group, because cgroup v1 charges background writes to it. */
function createVolume(name: string): string {
  const [image, mountPoint] = [join(images, `${name}.img`), join(images, name)];
  run('truncate', '--size=2G', image);
  run('mkfs.ext4', '-q', '-E', 'lazy_itable_init=0,lazy_journal_init=0', image);
  const device = run('losetup', '--find', '--show', image);
  undo.push(() => run('losetup', '--detach', device));
  mkdirSync(mountPoint);
  run('mount', device, mountPoint);
  undo.push(() => run('umount', '--lazy', mountPoint));
  const number = readFileSync(`/sys/block/${basename(device)}/dev`, 'utf8').trim();
  for (const [unit, limit] of Object.entries({ bps: options.megabytes * 1e6, iops: IOPS })) {
    const file = join(BLKIO, `blkio.throttle.write_${unit}_device`);
    writeFileSync(file, `${number} ${limit}`);
    undo.push(() => writeFileSync(file, `${number} 0`));
  }
  return mountPoint;
}

async function load(cluster: BenchCluster): Promise<Figures> {
  const [bootstrap] = cluster.endpoints;
  const topic = `volumes-${Date.now()}`;
  const target = await createTopic(bootstrap!, { name: topic, partitions: 12, replicationFactor: 3 });
  const times = { warmupMs: 2000, durationMs: options.seconds * 1000 };
  const figures = await loadCluster(cluster, target, { topic, batchBytes: 65_536, partitionsPerRequest: 4, ...times });
  await deleteTopic(bootstrap!, topic);
  return figures;
}

function withVolumes(
  names: readonly string[],
  port: number,
  work: (cluster: BenchCluster) => Promise<void>,
): Promise<void> {
  const properties = (id: number): Record<string, string> =>
    Object.fromEntries(names.map((name) => [name, createVolume(`${port}-${id}-${name}`)]));
  return withCluster({ main: BUILT_BROKER, port, properties }, async (cluster) => {
    for (let warmUp = 0; warmUp < 3; warmUp++) await load(cluster);
    await work(cluster);
  });
}

await withVolumes(['log.dirs'], options.port, (one) =>
  withVolumes(['log.dirs', 'wal.dir'], options.port + 300, (two) =>
    inTurns(options.rounds, { 'one volume': () => load(one), 'with wal.dir': () => load(two) }),
  ),
);
