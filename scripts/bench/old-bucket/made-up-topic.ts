/** A tiered topic with one record in each object. Only its lists are stored: the bucket computes the other objects. */
import { stampStoredBatch } from '../../../src/broker/partition/log/stored-batch.ts';
import { TierState } from '../../../src/broker/partition/tier/tier-state.ts';
import { encodeTierState } from '../../../src/broker/partition/tier/tier-state-codec.ts';
import {
  type HeldEntry,
  type HeldExtent,
  parseTieredKey,
  tieredKey,
} from '../../../src/broker/partition/tier/tiered-extent.ts';
import { encodeRecordBatch } from '../../../src/kafka-protocol/records.ts';
import { ExtentIndexWriter } from '../../../src/modules/tier/extent-index.ts';
import { TIER_RULES } from '../../../src/modules/tier/tier-rules.ts';
import { encodeTieredList } from '../../../src/modules/tier/tiered-list.ts';
import { crc32c } from '../../../src/std/crc32c.ts';
import type { FakeS3, MadeUpObjects } from '../../../test/fakes/fake-s3.ts';

export const TERM = 1;
const TIME_MS = Date.now();
const BATCH = encodeRecordBatch([{ timestamp: TIME_MS, value: Buffer.from('old') }]);
const INDEX = new ExtentIndexWriter(1).encode();

export class MadeUpTopic implements MadeUpObjects {
  readonly #prefix: string;
  readonly #topicId: string;
  /** In each partition. */
  readonly #objects: number;

  constructor(clusterId: string, topicId: string, objects: number) {
    this.#prefix = `${clusterId}/`;
    this.#topicId = topicId;
    this.#objects = objects;
  }

  contentOf(key: string): Buffer | undefined {
    const name = parseTieredKey(key);
    if (name === undefined || name.isList || name.nonce !== nonceOf(name.base)) return undefined;
    return Buffer.concat([batchAt(name.base), INDEX]);
  }

  keysAfter(prefix: string, after: string, count: number): string[] {
    const [, topicId, partition] = /tier\/([^/]+)\/(\d+)\/$/.exec(prefix) ?? [];
    if (topicId !== this.#topicId || after.includes('/lists/')) return [];
    const first = Number(/\/(\d{20})-/.exec(after)?.[1] ?? 0);
    return Array.from({ length: Math.min(count + 1, this.#objects - first) }, (_, at) => {
      const name = { base: first + at, term: TERM, nonce: nonceOf(first + at) };
      return this.#prefix + tieredKey({ topicId, partition: Number(partition) }, name);
    });
  }

  /** Stores the partition's lists as its leader would have written them. */
  stateOf(partition: number, bucket: FakeS3): TierState {
    const id = { topicId: this.#topicId, partition };
    const tail = this.#objects - TIER_RULES.listEdge;
    const extents: HeldEntry[] = extentsBetween(0, 1);
    for (let from = 1; from < tail; from += TIER_RULES.listRows) {
      const listed = extentsBetween(from, Math.min(tail, from + TIER_RULES.listRows));
      const { list, bytes } = encodeTieredList(id, { term: TERM, nonce: nonceOf(-from) }, listed);
      bucket.objects.set(this.#prefix + tieredKey(id, list), {
        content: Buffer.from(bytes),
        metadata: {},
        modifiedMs: TIME_MS,
      });
      extents.push(list);
    }
    extents.push(...extentsBetween(tail, this.#objects));
    return TierState.decode(encodeTierState({ extents, releasedOffset: this.#objects, dropped: [] }));
  }
}

function extentsBetween(from: number, to: number): HeldExtent[] {
  return Array.from({ length: to - from }, (_, at) => ({
    base: from + at,
    next: from + at + 1,
    term: TERM,
    nonce: nonceOf(from + at),
    sizeBytes: BATCH.length,
    indexBytes: INDEX.length,
    checksum: crc32c(batchAt(from + at)),
    maxTimestampMs: TIME_MS,
    addedMs: TIME_MS,
  }));
}

/** Valid until the next call. */
function batchAt(offset: number): Uint8Array {
  stampStoredBatch(BATCH, 0, offset, TERM);
  return BATCH;
}

function nonceOf(number: number): string {
  return (number >>> 0).toString(16).padStart(16, '0');
}
