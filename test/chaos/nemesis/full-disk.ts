/** Full disks, simulated by the shim or real on a small tmpfs. */
import { execFileSync } from 'node:child_process';
import { closeSync, openSync, rmSync, statfsSync, writeSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { NemesisContext } from './nemesis.ts';
import { walDirectory } from './volume-faults.ts';

const READY_TIMEOUT_MS = 60_000;
const MEGABYTE = 2 ** 20;
const SETTLE_MS = 2_000;
const DISK_MEGABYTES = 160;

/**
 * With warning (low free space), the broker hands over its leaderships and accepts no records. Without (ENOSPC), its
 * writes wait. Either way it resumes when space is freed.
 */
export async function fullDisk(context: NemesisContext): Promise<void> {
  const { random } = context;
  while (context.hasTime) {
    const broker = await context.who(random.pick(['leader', 'follower']));
    if (random.chance(0.5)) await runShort(context, broker);
    else await runOut(context, broker);
    await context.awaitReady(READY_TIMEOUT_MS);
    await context.sleepBetween(1_500, 3_000);
  }
}

async function runShort(context: NemesisContext, broker: number): Promise<void> {
  const { cluster } = context;
  await context.fault('disk nearly full', [broker], async () => {
    const control = cluster.control(broker);
    const before = control.count('looksAtSpace');
    control.set('freeBytes', 20 * 2 ** 20);
    await context.sleepBetween(3_000, 6_000);
    const looks = control.count('looksAtSpace') - before;
    control.set('freeBytes', 0);
    return looks > 0 ? `it was told ${looks} times that 20 MiB are left` : undefined;
  });
}

async function runOut(context: NemesisContext, broker: number): Promise<void> {
  const { cluster } = context;
  await context.fault('disk full', [broker], async () => {
    const control = cluster.control(broker);
    const before = control.count('writesFull');
    control.set('diskFull', 1);
    await context.sleepBetween(2_000, 8_000);
    const full = control.count('writesFull') - before;
    control.set('diskFull', 0);
    return full > 0 ? `${full} writes found no space, and waited` : undefined;
  });
}

/**
 * Fills a running broker's file system to the last block. Once space is freed, the broker must resume or restart with
 * every acknowledged record.
 */
export function fillDisk(context: NemesisContext): Promise<void> {
  return fillVolumes(context, (broker) => context.cluster.dataDirectory(broker));
}

/** The same for brokers with `wal.dir`, whose two volumes take turns. */
export function fillOneVolume(context: NemesisContext): Promise<void> {
  const { cluster } = context;
  let turn = 0;
  return fillVolumes(context, (broker) =>
    turn++ % 2 === 0 ? walDirectory(cluster, broker) : cluster.dataDirectory(broker),
  );
}

async function fillVolumes(context: NemesisContext, nextVolume: (broker: number) => string): Promise<void> {
  const { cluster, random } = context;
  const mounted = new Set<string>();
  while (context.hasTime) {
    const broker = await context.who(random.pick(['leader', 'follower', 'any']));
    const directory = nextVolume(broker);
    if (!mounted.has(directory)) {
      await mountOwn(context, broker, directory);
      mounted.add(directory);
    }
    const isSudden = random.chance(0.6);
    await context.fault(isSudden ? 'disk full at once' : 'disk fills up', [broker], async () => {
      const ballast = join(directory, '.ballast');
      cluster.mayEnd(broker);
      const written = fill(ballast, isSudden ? 0 : 24 * MEGABYTE);
      const free = (): number => {
        const { bavail, bsize } = statfsSync(directory);
        return bavail * bsize;
      };
      const until = performance.now() + random.between(4_000, 9_000);
      // Also take any space that the broker frees, such as its reserve.
      for (let i = 2; performance.now() < until; i++) {
        await context.sleep(400);
        if (cluster.pid(broker) === undefined) break;
        if (isSudden || until - performance.now() < 3_000) fill(`${ballast}-${i % 2}`, 0);
      }
      const leftLast = free();
      rmSync(ballast, { force: true });
      for (const i of [0, 1]) rmSync(`${ballast}-${i}`, { force: true });
      // A write that found no space at the last moment may not have ended the process yet.
      await context.sleep(SETTLE_MS);
      const hasEnded = cluster.pid(broker) === undefined;
      if (hasEnded) await cluster.restart(broker);
      else cluster.revive(broker);
      const end = hasEnded ? 'it stopped' : 'it went on without space';
      return leftLast < MEGABYTE || hasEnded
        ? `${Math.round(written / MEGABYTE)} MB filled the file system of ${basename(directory)}, ${leftLast} bytes were left, ${end}`
        : undefined;
    });
    await context.awaitReady(READY_TIMEOUT_MS);
    await context.sleepBetween(1_000, 3_000);
  }
}

/** Moves a broker's directory to a tmpfs in the run's mount namespace. */
async function mountOwn({ cluster }: NemesisContext, broker: number, directory: string): Promise<void> {
  const kept = `${directory}-before`;
  await cluster.stop(broker);
  const script =
    'mv "$1" "$2" && mkdir "$1" && mount -t tmpfs -o size="$3"m tmpfs "$1" && cp -a "$2"/. "$1" && rm -rf "$2"';
  execFileSync('sh', ['-c', script, 'sh', directory, kept, `${DISK_MEGABYTES}`]);
  cluster.onStop(() => {
    // Keep the data for the replica comparison, and unmount so that it can be deleted.
    execFileSync('sh', ['-c', 'cp -a "$1" "$2" && umount "$1" && rmdir "$1" && mv "$2" "$1"', 'sh', directory, kept]);
  });
  await cluster.restart(broker);
}

/** Writes a file until only `leaveBytes` are left; gives its size. */
function fill(path: string, leaveBytes: number): number {
  const file = openSync(path, 'a');
  const { bavail, bsize } = statfsSync(join(path, '..'));
  let left = Math.max(0, bavail * bsize - leaveBytes);
  let written = 0;
  for (let piece = Buffer.alloc(MEGABYTE); left > 0 && piece.length > 0;) {
    try {
      const count = writeSync(file, piece, 0, Math.min(piece.length, left));
      written += count;
      left -= count;
    } catch {
      // Retry with smaller writes until no block is left.
      piece = piece.subarray(0, Math.floor(piece.length / 2));
    }
  }
  closeSync(file);
  return written;
}
