/** Disk corruption: bit flips, stale sectors and misdirected writes. */
import type { SeededRandom } from '../../../src/std/seeded-random.ts';
import type { SimulatedDisk } from '../simulated-disk.ts';

const PAGE_BYTES = 4096;
/** The position of the sequence number in a segment header. */
const SEQUENCE_OFFSET = 12;
const KEPT_ID_OFFSET = 44;
const WAL = 'wal/';
const PARTITIONS = 'topics/';

/** In the data directory, or at the top of the volume of `wal.dir`. */
export function isWalPath(path: string): boolean {
  return path.startsWith(WAL) || /^\d+\.wal/.test(path);
}

export function isKeptPath(path: string): boolean {
  return path.endsWith('.kept');
}

/** Returns a description of the damage, or undefined if there was none. */
export type Damage = (disk: SimulatedDisk, random: SeededRandom) => string | undefined;

export const flipBitsInWal: Damage = (disk, random) => {
  const paths = pathsIn(disk, WAL).flatMap((path) => withKept(disk, path));
  if (paths.length === 0) return undefined;
  const path = random.pick(paths);
  return flip(disk, path, usedBytes(disk, path), random.pick([1, 1, 20]), random);
};

export const flipBitsInPartitions: Damage = (disk, random) => {
  const paths = pathsIn(disk, PARTITIONS);
  if (paths.length === 0) return undefined;
  const path = random.pick(paths);
  return flip(disk, path, disk.readBytes(path).length, random.pick([1, 1, 5]), random);
};

/** A partition's files vanish: one, or all that a replica has. */
export const loseFiles: Damage = (disk, random) => {
  const paths = pathsIn(disk, PARTITIONS);
  if (paths.length === 0) return undefined;
  const path = random.pick(paths);
  const directory = path.slice(0, path.lastIndexOf('/') + 1);
  const gone = random.chance(0.5) ? [path] : pathsIn(disk, directory);
  for (const each of gone) disk.loseFile(each);
  return `${gone.join(', ')} vanish`;
};

/** A lost write. */
export const staleSectors: Damage = (disk, random) => {
  const paths = random.pick([olderSegments(disk), pathsIn(disk, PARTITIONS)]);
  if (paths.length === 0) return undefined;
  const path = random.pick(paths);
  return disk.goStale(path, random) ? `a sector of ${path} is as it was before` : undefined;
};

/**
 * Copies a page within a file, or from the WAL into a partition file. It never copies between partitions: if the
 * offsets happen to fit, Kafka's format cannot detect that, and only a comparison of replicas could.
 */
export const misdirectedWrite: Damage = (disk, random) => {
  const paths = random.pick([olderSegments(disk), pathsIn(disk, PARTITIONS)]);
  if (paths.length === 0) return undefined;
  const to = random.pick(paths);
  const from = random.pick([to, ...pathsIn(disk, WAL)]);
  const source = random.below(Math.ceil(usedBytes(disk, from) / PAGE_BYTES) + 1) * PAGE_BYTES;
  const target = random.below(Math.ceil(usedBytes(disk, to) / PAGE_BYTES) + 1) * PAGE_BYTES;
  const page = disk.readBytes(from, source, PAGE_BYTES);
  const old = disk.readBytes(to, target, page.length);
  const bytes = page.subarray(0, old.length);
  if (bytes.length === 0 || Buffer.compare(bytes, old) === 0) return undefined;
  disk.damage(to, target, bytes);
  return `${bytes.length} bytes of ${from} at ${source} are in ${to} at ${target}`;
};

/**
 * The WAL segments except the active one and its successor. A last flush that vanishes entirely looks as if it was
 * never written, which no log can detect by itself (docs/internals/wal-format.md).
 */
function olderSegments(disk: SimulatedDisk): string[] {
  const sequenceOf = (path: string): number => Buffer.from(disk.readBytes(path, SEQUENCE_OFFSET, 4)).readUInt32LE(0);
  return pathsIn(disk, WAL)
    .filter((path) => path.endsWith('.wal') && disk.readBytes(path, SEQUENCE_OFFSET, 4).length === 4)
    .sort((some, other) => sequenceOf(some) - sequenceOf(other))
    .slice(0, -2)
    .flatMap((path) => withKept(disk, path));
}

/** A file of the ring, and the kept file that its header names. */
function withKept(disk: SimulatedDisk, path: string): string[] {
  const header = Buffer.from(disk.readBytes(path, KEPT_ID_OFFSET, 8));
  if (header.length < 8) return [path];
  const [session, number] = [4, 0].map((at) => `${header.readUInt32LE(at)}`.padStart(6, '0'));
  return [path, ...disk.paths().filter((each) => each.startsWith(`${PARTITIONS}kept/${session}-${number}-`))];
}

/** A kept file counts as a partition's once no header names it. */
function pathsIn(disk: SimulatedDisk, prefix: string): string[] {
  if (prefix === WAL) return disk.paths().filter(isWalPath);
  const inWal = new Set(pathsIn(disk, WAL).flatMap((path) => withKept(disk, path)));
  return disk.paths().filter((path) => path.startsWith(prefix) && !inWal.has(path));
}

function usedBytes(disk: SimulatedDisk, path: string): number {
  return disk.readBytes(path).findLastIndex((byte) => byte !== 0) + 1;
}

function flip(
  disk: SimulatedDisk,
  path: string,
  sizeBytes: number,
  flips: number,
  random: SeededRandom,
): string | undefined {
  if (sizeBytes === 0) return undefined;
  for (let left = flips; left > 0; left--) disk.flipBit(path, random.below(sizeBytes), random.below(8));
  return `${flips} bits of ${path} flip`;
}
