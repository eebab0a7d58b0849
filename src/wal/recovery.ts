/**
 * Reads the WAL at startup: finds its segments, their order, its end and any corruption. On disk, it only copies a torn
 * flush and deletes unneeded files, so it can be interrupted and repeated.
 */
import type { DiskFile } from '../std/disk.ts';
import { BLOCK_BYTES, SECTOR_BYTES } from '../std/disk.ts';
import type { Log } from '../std/log.ts';
import { decodeFlushHeader, FLUSH_FLAG, FLUSH_PAYLOAD_OFFSET, restoreOriginals } from './flush-block.ts';
import { FRAME_HEADER_BYTES, FRAME_KIND, readTrustedHeader } from './frame.ts';
import type { SegmentKeeper } from './kept-segment.ts';
import { SECTOR_WORDS, SEGMENT_DATA_POSITION, STAMP_WORD, viewOf, wordsOf } from './layout.ts';
import { RecoveredEntries } from './recovered-entries.ts';
import { Replay } from './replay.ts';
import type { ReplicaLog } from './replica-log.ts';
import { decodeSegmentHeader, Segment, SegmentChain } from './segment.ts';
import type { SegmentFiles } from './segment-files.ts';
import type { SegmentMemory } from './segment-memory.ts';
import { hasFreshSectors, type SegmentWalk, walkSegment } from './segment-walk.ts';
import type { Stamps } from './stamp.ts';
import { readCheckpointIndex } from './table-row.ts';

/** A segment file with a sequence number. */
interface FoundSegment {
  readonly file: DiskFile;
  readonly sequence: number;
  readonly sizeBytes: number;
  readonly continues: { readonly sequence: number; readonly position: number } | undefined;
  /** The file is shorter than it should be. */
  readonly cut: boolean;
  /** The kept file that its header names, if that is missing. */
  readonly missingKeptId?: number | undefined;
}

interface UnusableFile {
  readonly file: DiskFile;
  /** 0 if unknown. */
  readonly sequence: number;
}

export interface Recovered {
  readonly logs: Map<number, ReplicaLog>;
  readonly chain: SegmentChain;
  readonly nextLsn: number;
  /** Above all sequence numbers ever seen. */
  readonly nextSequence: number;
  /** The end of the part known to be synced. Later entries must be appended again. Undefined if the WAL is empty. */
  readonly continues: { readonly sequence: number; readonly position: number } | undefined;
  /** The last segment, with its originals restored. */
  readonly lastBytes: Uint8Array;
  readonly storeDamage: string | undefined;
  /** Corrupt files outside the chain, to be set aside once the next table is durable. */
  readonly unusable: readonly UnusableFile[];
  readonly entries: RecoveredEntries;
}

export interface RecoveryOptions {
  readonly files: SegmentFiles;
  readonly storeId: Uint8Array;
  readonly stamps: Stamps;
  readonly log: Log;
  readonly memory: SegmentMemory;
  readonly keeper: SegmentKeeper | undefined;
}

export async function recover(options: RecoveryOptions): Promise<Recovered> {
  const { files, stamps, log, memory } = options;
  const chain = new SegmentChain();
  const entries = new RecoveredEntries();
  const replay = new Replay(chain, stamps);
  const { found, headless } = await findSegments(options);
  const nextSequence = (found.at(-1)?.sequence ?? 0) + 1;

  const end = await findLast(found, options);
  const steps = end === undefined ? [] : chainOf(found, end);
  for (const { found: segment } of steps.toReversed()) {
    if (segment.missingKeptId !== undefined)
      options.keeper?.checkMissing(segment.missingKeptId, segment === end?.found);
  }
  const inChain = new Set(steps.map((step) => step.found));
  const others = found.filter((segment) => !inChain.has(segment));
  for (const { file, sizeBytes, cut } of others) if (!cut) await files.giveBack(file, sizeBytes);
  const unusable = [...headless, ...others.filter(({ cut }) => cut)];
  const lostEnd = whyEndIsLost(end?.found, unusable);
  if (end === undefined) {
    if (lostEnd !== undefined) replay.lose(lostEnd);
    return {
      logs: replay.logs,
      chain,
      nextLsn: 1,
      nextSequence,
      continues: undefined,
      lastBytes: new Uint8Array(0),
      storeDamage: replay.storeDoubt,
      unusable,
      entries,
    };
  }

  const lastSegment = new Segment(end.found.sequence, end.found.sizeBytes, end.found.file);
  replay.covered = coveredIndexes(end, lastSegment.originals);
  let ahead: Promise<Uint8Array> | undefined;
  let trustedEnd = SEGMENT_DATA_POSITION;
  for (const [i, step] of steps.entries()) {
    const { found: segment } = step;
    const isLast = i === steps.length - 1;
    const bytes: Uint8Array = isLast ? end.bytes : await (ahead ?? memory.load(segment.file, segment.sizeBytes));
    const next = steps[i + 1];
    // The next segment is read while this one is replayed.
    ahead = next !== undefined && i + 2 < steps.length ? memory.load(next.found.file, next.found.sizeBytes) : undefined;
    ahead?.catch(() => undefined);
    const walk = isLast
      ? end.walk
      : walkSegment(bytes, segment.sequence, stamps, {
          followed: true,
          ...(step.endPosition === undefined ? {} : { endPosition: step.endPosition }),
        });
    replay.beginSegment(isLast ? lastSegment : new Segment(segment.sequence, segment.sizeBytes, segment.file), bytes, {
      isRestart: segment.continues !== undefined,
      isBetween: i > 0 && !isLast,
    });
    if (segment.continues !== undefined) replay.expectedLsn = undefined;
    if (step.gapBefore) replay.lose(`The segments before segment ${segment.sequence} are missing`);
    if (segment.cut) replay.lose(`Segment ${segment.sequence} is truncated`);
    trustedEnd = await applyWalk(replay, walk, bytes, segment, options);
    if (isLast) entries.add(segment.sequence, bytes);
    else {
      entries.addCopy(segment.sequence, bytes, replay.wanted);
      memory.giveBack(bytes);
    }
  }
  // This must come last: no replayed table can clear the doubt about frames written after it.
  if (lostEnd !== undefined) replay.lose(lostEnd);
  replay.finish();
  if (replay.storeDamage !== undefined)
    log.error(
      { event: 'wal-damaged', reason: replay.storeDamage },
      'The WAL is corrupt, so no replica in this data directory may vote',
    );
  return {
    logs: replay.logs,
    chain,
    nextLsn: replay.highestLsn + 1,
    nextSequence,
    continues: { sequence: end.found.sequence, position: trustedEnd },
    lastBytes: end.bytes,
    storeDamage: replay.storeDamage,
    unusable,
    entries,
  };
}

/** A loss in the middle of the WAL leaves a gap. A loss after the last flush shows only in the files. */
function whyEndIsLost(last: FoundSegment | undefined, unusable: readonly UnusableFile[]): string | undefined {
  if (last?.cut === true) return `Segment ${last.sequence} is truncated`;
  const later = unusable.find(({ sequence }) => sequence > (last?.sequence ?? 0));
  if (later !== undefined) return `Segment ${later.sequence} has no readable header or is truncated`;
  const emptied = unusable.find(({ sequence }) => sequence === 0);
  return emptied && `${emptied.file.path} has lost all of its content`;
}

/** Replays one segment; returns where its last whole flush begins. */
async function applyWalk(
  replay: Replay,
  walk: SegmentWalk,
  bytes: Uint8Array,
  segment: FoundSegment,
  options: RecoveryOptions,
): Promise<number> {
  const { sequence } = segment;
  let lastWhole = SEGMENT_DATA_POSITION;
  for (const extent of walk.extents) {
    if (extent.kind === 'flush') {
      replay.applyFlush(extent.header);
      lastWhole = extent.header.position;
    } else if (extent.kind === 'damagedFlush') {
      options.log.error(
        { event: 'wal-flush-damaged', sequence, position: extent.header.position },
        'A flush in the WAL is corrupt',
      );
      replay.applyDamagedFlush(extent.header);
    } else {
      options.log.error(
        { event: 'wal-part-unreadable', sequence, position: extent.position },
        'A part of the WAL is unreadable',
      );
      replay.lose(`Segment ${sequence} is unreadable at ${extent.position}`);
    }
  }
  const { tail } = walk;
  if (tail.verdict === 'torn') {
    options.log.warn(
      { event: 'wal-torn-flush', sequence, position: tail.position, bytes: tail.end - tail.position },
      'Discarding a torn flush, which was never acknowledged',
    );
    await options.files.keepTorn(sequence, tail.position, bytes.subarray(tail.position, tail.end));
  } else if (tail.verdict === 'damage') {
    options.log.error(
      { event: 'wal-last-flush-damaged', sequence, position: tail.position },
      'The last flush in the WAL is corrupt',
    );
    if (tail.header === undefined) replay.lose(`Segment ${sequence} is unreadable at ${tail.position}`);
    else replay.applyDamagedFlush(tail.header);
  }
  return lastWhole;
}

interface FoundFiles {
  /** In ascending order of sequence. */
  readonly found: FoundSegment[];
  /** Files that have or had content, but neither a valid header nor a valid first flush. */
  readonly headless: UnusableFile[];
}

/** Opens all files and reads their headers. */
async function findSegments(options: RecoveryOptions): Promise<FoundFiles> {
  const { files, storeId, stamps, log, memory } = options;
  const found: FoundSegment[] = [];
  const unread: { file: DiskFile; sizeBytes: number }[] = [];
  for (const file of await files.openAll()) {
    const sizeBytes = await file.size();
    const header = sizeBytes < BLOCK_BYTES ? 'damaged' : decodeSegmentHeader(await file.read(0, BLOCK_BYTES));
    if (header === 'blank') {
      // Either never used, or corruption zeroed its header. Only the content can tell.
      unread.push({ file, sizeBytes });
    } else if (header === 'damaged') {
      log.error({ event: 'wal-header-damaged', path: file.path }, 'The header of a WAL segment is corrupt');
      unread.push({ file, sizeBytes });
    } else {
      if (Buffer.compare(header.storeId, storeId) !== 0)
        throw new Error(`${file.path} belongs to another data directory`);
      const flushes = header.keptId === undefined ? file : await files.follow(file, header.keptId);
      found.push({
        file: flushes,
        sequence: header.sequence,
        sizeBytes: header.sizeBytes,
        continues: header.continues,
        missingKeptId: flushes === file ? header.keptId : undefined,
        cut: (flushes === file ? sizeBytes : await flushes.size()) < header.sizeBytes,
      });
    }
  }
  const headless: UnusableFile[] = [];
  for (const { file, sizeBytes } of unread) {
    const usable = sizeBytes - (sizeBytes % BLOCK_BYTES);
    const bytes = usable > BLOCK_BYTES ? await memory.load(file, usable) : new Uint8Array(0);
    const sequence = newestStamp(bytes, stamps);
    const hasFlush = decodeFlushHeader(bytes, SEGMENT_DATA_POSITION, sequence, stamps) !== undefined;
    memory.giveBack(bytes);
    if (sequence === 0 && sizeBytes > BLOCK_BYTES) {
      await files.giveBack(file, sizeBytes);
    } else if (hasFlush) {
      found.push({ file, sequence, sizeBytes: usable, continues: undefined, cut: false });
    } else {
      headless.push({ file, sequence });
    }
  }
  found.sort((a, b) => a.sequence - b.sequence);
  for (const [i, segment] of found.entries()) {
    if (i > 0 && found[i - 1]!.sequence === segment.sequence) {
      throw new Error(
        `${segment.file.path} and ${found[i - 1]!.file.path} are copies of the same WAL segment: remove one of them`,
      );
    }
  }
  return { found, headless };
}

/** The highest sequence in any valid stamp, 0 if there is none. */
function newestStamp(bytes: Uint8Array, stamps: Stamps): number {
  const words = wordsOf(bytes.subarray(0, bytes.length - (bytes.length % SECTOR_BYTES)));
  let newest = 0;
  for (let at = 0; at < words.length; at += SECTOR_WORDS) {
    const sequence = words[at + STAMP_WORD]!;
    const second = words[at + STAMP_WORD + 1]!;
    if (sequence > newest && second === stamps.secondWord(sequence, second >>> 16)) newest = sequence;
  }
  return newest;
}

interface LastSegment {
  readonly found: FoundSegment;
  readonly bytes: Uint8Array;
  readonly walk: SegmentWalk;
}

/** The newest segment with a flush. Newer ones are empty, have only a torn flush, or are unfinished recoveries. */
async function findLast(found: readonly FoundSegment[], options: RecoveryOptions): Promise<LastSegment | undefined> {
  const { stamps, memory } = options;
  let followed = false;
  for (let i = found.length - 1; i >= 0; i--) {
    const segment = found[i]!;
    const bytes = await memory.load(segment.file, segment.sizeBytes);
    const walk = walkSegment(bytes, segment.sequence, stamps, { followed });
    const complete =
      segment.continues === undefined
        ? walk.extents.length > 0
        : walk.extents.some(
            (extent) => extent.kind !== 'flush' || (extent.header.flags & FLUSH_FLAG.completesTable) !== 0,
          );
    if (complete || walk.tail.verdict === 'damage') return { found: segment, bytes, walk };
    // An ordinary flush is written only after all before it were synced; an unfinished recovery proves nothing.
    if (segment.continues === undefined && hasFreshSectors(bytes, segment.sequence, stamps)) followed = true;
    memory.giveBack(bytes);
  }
  return undefined;
}

/** Each replica's checkpoint index in the last segment's table; undefined if that table is incomplete. */
function coveredIndexes({ bytes, walk }: LastSegment, originals: Uint32Array): Map<number, number> | undefined {
  const view = viewOf(bytes);
  const covered = new Map<number, number>();
  for (const extent of walk.extents) {
    if (extent.kind !== 'flush') return undefined;
    const { header } = extent;
    restoreOriginals(bytes, header, originals);
    let at = header.position + FLUSH_PAYLOAD_OFFSET;
    for (let i = 0; i < header.frameCount; i++) {
      const frame = readTrustedHeader(view, at);
      at += FRAME_HEADER_BYTES;
      if (frame.kind === FRAME_KIND.tableRow) covered.set(frame.replicaId, readCheckpointIndex(view, at));
      at += frame.bodyLength;
    }
    if ((header.flags & FLUSH_FLAG.completesTable) !== 0) return covered;
  }
  return undefined;
}

interface ChainStep {
  readonly found: FoundSegment;
  /** The segment counts up to here. The rest may not have been synced, so the next segment repeats it. */
  readonly endPosition: number | undefined;
  readonly gapBefore: boolean;
}

/** The segments that are needed, oldest first. */
function chainOf(found: readonly FoundSegment[], end: LastSegment): ChainStep[] {
  const bySequence = new Map(found.map((segment) => [segment.sequence, segment]));
  const oldest = oldestNeeded(end);
  const steps: ChainStep[] = [];
  let current: FoundSegment | undefined = end.found;
  let endPosition: number | undefined;
  while (current !== undefined) {
    const wanted: number = current.continues?.sequence ?? current.sequence - 1;
    const limit: number | undefined = current.continues?.position;
    let previous: FoundSegment | undefined;
    let gapBefore = false;
    for (let sequence: number = wanted; sequence >= oldest; sequence--) {
      previous = bySequence.get(sequence);
      if (previous !== undefined) break;
      gapBefore = true;
    }
    steps.push({ found: current, endPosition, gapBefore });
    endPosition = previous?.sequence === wanted ? limit : undefined;
    current = previous;
  }
  return steps.reverse();
}

function oldestNeeded(end: LastSegment): number {
  let oldest = 1;
  for (const extent of end.walk.extents)
    if (extent.kind !== 'lost') oldest = Math.max(oldest, extent.header.oldestSequence);
  return oldest;
}
