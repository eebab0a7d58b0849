/** An in-memory bucket for partitions to read. Tests upload to it explicitly. */
import { PartitionDamageError } from '../../src/broker/partition/log/partition-damage-error.ts';
import type { LogRead } from '../../src/broker/partition/log/segmented-log.ts';
import { storedMaxTimestampMs } from '../../src/broker/partition/log/stored-batch.ts';
import { encodeTierCommand } from '../../src/broker/partition/partition-command.ts';
import type { ColdLog, ColdReader } from '../../src/broker/partition/tier/cold-reader.ts';
import {
  type ExtentList,
  type HeldExtent,
  type Relisting,
  type TieredExtent,
  tieredKey,
} from '../../src/broker/partition/tier/tiered-extent.ts';
import type { TimestampAndOffset } from '../../src/broker/partition/timestamp-lookup.ts';
import { findInStoredBatch } from '../../src/broker/partition/timestamp-lookup.ts';
import { encodeTieredList } from '../../src/modules/tier/tiered-list.ts';
import { ObjectStoreError } from '../../src/std/object-store.ts';
import { type PartitionFixture, type StoredBatch, splitBatches } from './partition-fixture.ts';

export class FakeBucket implements ColdReader {
  readonly objects = new Map<string, readonly StoredBatch[]>();
  /** By nonce. */
  readonly lists = new Map<string, readonly HeldExtent[]>();
  /** The offsets that were prefetched. */
  readonly prepared: number[] = [];
  isAway = false;
  reads = 0;
  /** Called before each object lookup. */
  onRead: () => Promise<void> | void = () => undefined;
  #uploads = 0;

  /** Stores whole batches as an extent of `term`. */
  put(log: Pick<ColdLog, 'topicId' | 'partition'>, batches: readonly StoredBatch[], term: number): TieredExtent {
    const times = batches.map(({ bytes }) => storedMaxTimestampMs(bytes, 0));
    const extent: TieredExtent = {
      base: batches[0]!.baseOffset,
      next: batches.at(-1)!.nextOffset,
      term,
      nonce: (++this.#uploads).toString(16).padStart(16, '0'),
      sizeBytes: batches.reduce((sum, { bytes }) => sum + bytes.length, 0),
      indexBytes: 0,
      checksum: 0,
      maxTimestampMs: Math.max(...times),
    };
    this.objects.set(tieredKey(log, extent), batches);
    return extent;
  }

  putList(extents: readonly HeldExtent[], term: number): Relisting {
    const { list } = encodeTieredList(
      ORDERS,
      { term, nonce: (++this.#uploads).toString(16).padStart(16, '0') },
      extents,
    );
    this.lists.set(list.nonce, extents);
    return { replaced: extents.map(({ nonce }) => nonce), entries: [list] };
  }

  async open(_: unknown, list: ExtentList): Promise<readonly HeldExtent[]> {
    const extents = this.lists.get(list.nonce);
    if (extents === undefined) throw new PartitionDamageError(tieredKey(ORDERS, list), 'the list is missing');
    return extents;
  }

  prepare(_log: ColdLog, _extent: TieredExtent, offset: number): void {
    this.prepared.push(offset);
  }

  async read(
    log: ColdLog,
    extent: TieredExtent,
    offset: number,
    { maxBytes, atLeastOne }: { readonly maxBytes: number; readonly atLeastOne: boolean },
  ): Promise<LogRead | undefined> {
    const batches = await this.#open(log, extent);
    if (batches === undefined) return undefined;
    const pieces: Uint8Array[] = [];
    let sizeBytes = 0;
    let nextOffset = offset;
    for (const batch of batches.filter((each) => each.nextOffset > offset)) {
      if (sizeBytes + batch.bytes.length > maxBytes && !(atLeastOne && sizeBytes === 0)) break;
      pieces.push(batch.bytes);
      sizeBytes += batch.bytes.length;
      nextOffset = batch.nextOffset;
    }
    return { pieces, sizeBytes, nextOffset };
  }

  async findByTimestamp(
    log: ColdLog,
    extent: TieredExtent,
    from: number,
    timestampMs: number,
  ): Promise<TimestampAndOffset | undefined> {
    for (const { bytes } of (await this.#open(log, extent)) ?? []) {
      const found = findInStoredBatch(bytes, 0, timestampMs, from);
      if (found !== undefined) return found;
    }
    return undefined;
  }

  async #open(log: ColdLog, extent: TieredExtent): Promise<readonly StoredBatch[] | undefined> {
    this.reads++;
    await this.onRead();
    if (this.isAway) throw new ObjectStoreError('unavailable', 'The bucket does not answer');
    return this.objects.get(tieredKey(log, extent));
  }
}

export const ORDERS = { topicId: 'AAAAAAAAAAAAAAAAAAAAAQ', partition: 3 };

/** Uploads the next untiered records, up to `to` or the end of its batch. Returns false if there are none. */
export async function tierUp(
  fixture: PartitionFixture,
  bucket: FakeBucket,
  to: number,
  term: number,
): Promise<boolean> {
  const { log, tier } = fixture.stateMachine;
  const batches: StoredBatch[] = [];
  for (let offset = tier.endOffset ?? log.startOffset; offset < Math.min(to, log.endOffset);) {
    const result = log.read(offset, 1_000, true);
    const read = result instanceof Promise ? await fixture.time.settle(result) : result;
    batches.push(...splitBatches(read!.pieces));
    offset = read!.nextOffset;
  }
  if (batches.length === 0) return false;
  const extent = bucket.put(ORDERS, batches, term);
  return fixture.apply(encodeTierCommand({ kind: 'tiered', timeMs: -1, extent }), term) as boolean;
}
