/**
 * Imitates a broker's writes: each piece is synced to a preallocated log, then appended to a partition file that is
 * synced every few megabytes. It is a separate process so that it has its own thread pool. Arguments: directory,
 * seconds, and `twice` or `once` (no partition files). It reports the bytes written.
 */
import { fileURLToPath } from 'node:url';
import { NodeDisk } from '../../src/node/disk/node-disk.ts';
import type { DiskFile } from '../../src/std/disk.ts';

const MIB = 2 ** 20;
/** What a busy broker flushes at a time. */
const PIECE_BYTES = MIB;
const LOG_BYTES = 256 * MIB;
const PARTITIONS = 4;
const SYNC_BYTES = 2 * MIB;
/** How many pieces the partition files may lag, like log.tail.cache.bytes. */
const BEHIND_MAX = 16;

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const [directory = '', seconds, how] = process.argv.slice(2);
  process.send!({ bytes: await write(await NodeDisk.open(directory), Number(seconds) * 1000, how === 'twice') });
  process.disconnect!();
}

async function write(disk: NodeDisk, durationMs: number, isTwice: boolean): Promise<number> {
  const piece = disk.allocateAligned(PIECE_BYTES).fill(120);
  const log = await disk.openFile('log', { create: true, direct: true, priority: 'wal' });
  for (let at = 0; at < LOG_BYTES; at += PIECE_BYTES) await log.write(at, [piece]);
  const partitions: DiskFile[] = [];
  for (let i = 0; i < PARTITIONS; i++) partitions.push(await disk.openFile(`partition-${i}`, { create: true }));
  const written = partitions.map(() => Promise.resolve());
  process.send!('ready');
  await new Promise((resolve) => process.once('message', resolve));

  const endMs = performance.now() + durationMs;
  const behind: Promise<void>[] = [];
  let pieces = 0;
  for (; performance.now() < endMs; pieces++) {
    await log.write((pieces * PIECE_BYTES) % LOG_BYTES, [piece]);
    await log.sync();
    if (!isTwice) continue;
    const partition = pieces % PARTITIONS;
    const file = partitions[partition]!;
    const at = Math.floor(pieces / PARTITIONS) * PIECE_BYTES;
    written[partition] = written[partition]!.then(async () => {
      await file.write(at, [piece]);
      if ((at + PIECE_BYTES) % SYNC_BYTES === 0) await file.sync();
    });
    behind.push(written[partition]!);
    if (behind.length > BEHIND_MAX) await behind.shift();
  }
  await Promise.all(written);
  return pieces * PIECE_BYTES;
}
