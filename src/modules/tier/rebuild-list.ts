/**
 * Rebuilds a missing or corrupt list of tiered extents from their objects, under the same key, so that every replica and
 * recovery point that refers to it works again. Orphans can have the same offsets. The list's checksum tells them apart.
 */

import {
  BATCH_HEADER_BYTES,
  readInt32,
  storedBaseOffset,
  storedMaxTimestampMs,
  storedNextOffset,
  storedSizeBytes,
} from '../../broker/partition/log/stored-batch.ts';
import {
  type HeldExtent,
  parseTieredKey,
  type TieredName,
  type TieredPartition,
  tieredFolder,
  tieredKey,
} from '../../broker/partition/tier/tiered-extent.ts';
import { crc32c } from '../../std/crc32c.ts';
import { entryOf } from '../../std/entry-of.ts';
import type { ExtentBounds } from '../../std/extent-bounds.ts';
import { listPages } from '../../std/list-pages.ts';
import type { ObjectStore, StoredObject } from '../../std/object-store.ts';
import type { Pace } from '../../std/pace.ts';
import { encodeTieredList, NOT_NOTED } from './tiered-list.ts';

export interface RebuildSource {
  readonly store: ObjectStore;
  /** The cluster's folder. */
  readonly prefix: string;
  readonly pace?: Pace;
}

export interface LostList {
  /** Relative to the cluster's folder. */
  readonly key: string;
  readonly next: number;
  readonly count: number;
  readonly checksum: number;
}

type Candidate = TieredName & StoredObject;

/** How many wrong combinations of objects are tried. The first is almost always right. */
const MISSES_MAX = 32;

/** How many orphans in a row are passed over in the search for survivors. */
const PASSED_MAX = 4;
const BATCH_CHECKSUM_AT = 17;

export interface Rebuild {
  /** False if one of the objects is missing or corrupt too. */
  readonly isRebuilt: boolean;
  /** The extents whose objects are intact. */
  readonly extents: readonly HeldExtent[];
}

interface Search {
  /** By base offset, ascending. */
  readonly candidates: ReadonlyMap<number, readonly Candidate[]>;
  read(candidate: Candidate): Promise<HeldExtent | undefined>;
}

/** Reads all of the list's objects. */
export async function rebuildList(source: RebuildSource, lost: LostList, isDryRun = false): Promise<Rebuild> {
  const [, topicId = '', number] = lost.key.split('/');
  const partition = { topicId, partition: Number(number) };
  const name = parseTieredKey(lost.key)!;
  const candidates = Map.groupBy(await listCandidates(source, partition, name, lost.next), ({ base }) => base);
  const described = new Map<Candidate, Promise<HeldExtent | undefined>>();
  const search: Search = { candidates, read: (each) => entryOf(described, each, () => describe(source, each)) };
  let misses = 0;
  for await (const extents of chainsOf(search, name.base, lost.next)) {
    const encoded = extents?.length === lost.count ? encodeTieredList(partition, name, extents) : undefined;
    if (encoded?.list.checksum === lost.checksum) {
      if (!isDryRun) await source.store.put(source.prefix + lost.key, [encoded.bytes]);
      return { isRebuilt: true, extents: extents! };
    }
    if (++misses === MISSES_MAX) break;
  }
  return { isRebuilt: false, extents: await intactExtents(search, lost.next) };
}

/** The extents that reach `to` without a hole. */
export function lastRun<Range extends ExtentBounds>(extents: readonly Range[], to: number): readonly Range[] {
  return extents.slice(extents.findLastIndex(({ next }, at) => next !== (extents[at + 1]?.base ?? to)) + 1);
}

/** Yields the sequences of objects that cover the offsets, the likeliest first, and undefined for each dead end. */
async function* chainsOf(
  { candidates, read }: Search,
  from: number,
  to: number,
): AsyncGenerator<HeldExtent[] | undefined> {
  const borders = [...candidates.keys(), to];
  const chain: HeldExtent[] = [];
  const waiting = (candidates.get(from) ?? []).map((candidate) => ({ candidate, depth: 0 }));
  while (waiting.length > 0) {
    const { candidate, depth } = waiting.shift()!;
    const extent = await read(candidate);
    // Compaction may have removed an extent's last records.
    const next = extent && borders.find((border) => border >= extent.next && border > extent.base);
    if (next === undefined) {
      yield undefined;
      continue;
    }
    chain.splice(depth, chain.length, { ...extent!, next });
    if (next === to) yield chain;
    else waiting.unshift(...candidates.get(next)!.map((each) => ({ candidate: each, depth: depth + 1 })));
  }
}

async function intactExtents(search: Search, to: number): Promise<HeldExtent[]> {
  const extents = await runBefore(search, to);
  for (const candidate of [...search.candidates.values()].flat().reverse()) {
    const extent = await search.read(candidate);
    if (extent !== undefined && extent.next < (extents[0]?.base ?? to))
      extents.unshift(...(await runBefore(search, extent.next)));
  }
  return extents;
}

/** No checksum can confirm them, so they must join exactly, and no other object may claim an extent's offsets. */
async function runBefore({ candidates, read }: Search, to: number): Promise<HeldExtent[]> {
  const survivors: HeldExtent[] = [];
  let passed = 0;
  for (const [, some] of [...candidates].filter(([base]) => base < to).reverse()) {
    const fitting: HeldExtent[] = [];
    for (const candidate of some) {
      const extent = await read(candidate);
      if (extent?.next === (survivors[0]?.base ?? to)) fitting.push(extent);
    }
    passed = fitting.length === 0 ? passed + 1 : 0;
    if (passed > PASSED_MAX || fitting.some(({ checksum }) => checksum !== fitting[0]!.checksum)) break;
    survivors.unshift(...fitting.slice(0, 1));
  }
  return survivors;
}

/** In the order of offsets. At one offset the latest upload comes first, because a leader repeats only failed ones. */
async function listCandidates(
  { store, prefix }: RebuildSource,
  partition: TieredPartition,
  list: TieredName,
  next: number,
): Promise<Candidate[]> {
  const keyAt = (base: number): string => prefix + tieredKey(partition, { base, term: 0, nonce: '' });
  const candidates: Candidate[] = [];
  for await (const objects of listPages(store, prefix + tieredFolder(partition), keyAt(list.base))) {
    const within = objects.filter(({ key }) => key < keyAt(next));
    for (const object of within) {
      const name = parseTieredKey(object.key);
      if (name !== undefined && name.term <= list.term) candidates.push({ ...object, ...name });
    }
    if (within.length < objects.length) break;
  }
  return candidates.sort((a, b) => a.base - b.base || b.term - a.term || b.modifiedMs - a.modifiedMs);
}

/** Undefined if the object is gone or has a corrupt batch. */
async function describe(
  { store, pace }: RebuildSource,
  { key, base, term, nonce, sizeBytes: objectBytes }: Candidate,
): Promise<HeldExtent | undefined> {
  await pace?.take(objectBytes);
  const bytes = await store.read(key);
  if (bytes === undefined) return undefined;
  let sizeBytes = 0;
  let end = base;
  let maxTimestampMs = -1;
  // The index after the batches begins with zeros, so it never looks like the next batch.
  while (sizeBytes + BATCH_HEADER_BYTES <= bytes.length && storedBaseOffset(bytes, sizeBytes) >= end) {
    const batchBytes = storedSizeBytes(bytes, sizeBytes);
    if (batchBytes < BATCH_HEADER_BYTES || sizeBytes + batchBytes > bytes.length) return undefined;
    if (!hasRightChecksum(bytes.subarray(sizeBytes, sizeBytes + batchBytes))) return undefined;
    end = storedNextOffset(bytes, sizeBytes);
    maxTimestampMs = Math.max(maxTimestampMs, storedMaxTimestampMs(bytes, sizeBytes));
    sizeBytes += batchBytes;
  }
  if (!Number.isSafeInteger(maxTimestampMs)) return undefined;
  const checksum = crc32c(bytes.subarray(0, sizeBytes));
  const indexBytes = bytes.length - sizeBytes;
  return { base, next: end, term, nonce, sizeBytes, indexBytes, checksum, maxTimestampMs, addedMs: NOT_NOTED };
}

function hasRightChecksum(batch: Uint8Array): boolean {
  return readInt32(batch, BATCH_CHECKSUM_AT) >>> 0 === crc32c(batch.subarray(BATCH_CHECKSUM_AT + 4));
}
