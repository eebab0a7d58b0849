/** Reads records of restored partitions from their backups, until this broker has copied them. */

import { PartitionDamageError } from '../../broker/partition/log/partition-damage-error.ts';
import type { BackedUpLog } from '../../broker/partition/tier/backup-records.ts';
import type { ColdReader } from '../../broker/partition/tier/cold-reader.ts';
import type { TieredExtent } from '../../broker/partition/tier/tiered-extent.ts';
import type { Environment } from '../../std/environment.ts';
import type { MemoryPool } from '../../std/memory-pool.ts';
import type { ByteRange, ObjectStore } from '../../std/object-store.ts';
import type { Pace } from '../../std/pace.ts';
import type { BackupFolder } from '../remote/backup/backup-folder.ts';
import { type Extent, type ObjectRange, type PointRow, restoredExtents } from '../remote/backup/point.ts';
import { BucketReader } from '../remote/tier/bucket-reader.ts';
import { ChunkCache } from '../remote/tier/chunk-cache.ts';
import { TIER_RULES } from '../remote/tier/tier-rules.ts';
import type { StalledReplicas } from './stalled-replicas.ts';

export interface UncopiedRecordsOptions {
  readonly environment: Pick<Environment, 'clock' | 'timers'>;
  /** remote.fetch.cache.bytes */
  readonly cacheBytes: number;
  /** Shared by all of this broker's reads from backups. */
  readonly pace: Pace;
  readonly stalled: StalledReplicas;
}

interface BackedUpExtent extends TieredExtent {
  readonly key: string;
}

export class UncopiedRecords {
  readonly pace: Pace;
  readonly #extents = new ExtentStore();
  readonly #chunks: ChunkCache;
  readonly #reader: ColdReader;

  constructor({ environment, cacheBytes, pace, stalled }: UncopiedRecordsOptions) {
    this.pace = pace;
    this.#chunks = new ChunkCache({
      store: this.#extents,
      environment,
      pace,
      limitBytes: cacheBytes,
      chunkBytes: TIER_RULES.chunkBytes,
      onFetched: () => undefined,
    });
    const reader = new BucketReader({
      chunks: this.#chunks,
      keyOf: (_, extent) => (extent as BackedUpExtent).key,
      chunkBytes: TIER_RULES.chunkBytes,
      clock: environment.clock,
    });
    this.#reader = notingDamage(reader, stalled);
  }

  get memoryPool(): MemoryPool {
    return { name: 'restored', usedBytes: this.#chunks.usedBytes, limitBytes: this.#chunks.limitBytes };
  }

  /** `row` is undefined if the partition was never written to. */
  logOf(folder: BackupFolder, row: PointRow | undefined): BackedUpLog {
    const extents = (row === undefined ? [] : restoredExtents(row)).map((extent) =>
      asTiered(extent, this.#extents.add(folder, extent)),
    );
    return { reader: this.#reader, extents };
  }

  forget({ extents }: BackedUpLog): void {
    for (const extent of extents) this.#extents.remove((extent as BackedUpExtent).key);
  }
}

/** Records that go to tiered storage are never copied to a disk, so only these reads meet their damage. */
function notingDamage(reader: ColdReader, stalled: StalledReplicas): ColdReader {
  return {
    prepare: reader.prepare.bind(reader),
    findByTimestamp: reader.findByTimestamp.bind(reader),
    read(log, extent, offset, limit) {
      const { key, next } = extent as BackedUpExtent;
      const reading = reader.read(log, extent, offset, limit);
      reading.then(
        (read) => read ?? stalled.note(log, `${key} is missing`, next),
        (error: unknown) => error instanceof PartitionDamageError && stalled.note(log, error.message, next),
      );
      return reading;
    },
  };
}

function asTiered({ base, next, sizeBytes, checksum }: Extent, key: string): BackedUpExtent {
  const unknown = { term: 0, nonce: '', indexBytes: 0, maxTimestampMs: Number.MAX_SAFE_INTEGER };
  return { ...unknown, base, next, sizeBytes, checksum, key };
}

interface ExtentPlace {
  readonly folder: BackupFolder;
  readonly place: ObjectRange;
}

/** Presents each extent of a backup as a separate object, so that it can be read like a tiered object. */
class ExtentStore implements Pick<ObjectStore, 'location' | 'read'> {
  readonly location = 'backup:';
  readonly #places = new Map<string, ExtentPlace>();

  /** Returns the key for {@link read}. */
  add(folder: BackupFolder, place: ObjectRange): string {
    const key = `${folder.addressOf(place.key)} from ${place.position}`;
    this.#places.set(key, { folder, place });
    return key;
  }

  remove(key: string): void {
    this.#places.delete(key);
  }

  async read(key: string, range: ByteRange = { from: 0 }, memory?: Uint8Array): Promise<Uint8Array | undefined> {
    const extent = this.#places.get(key);
    if (extent === undefined) return undefined;
    const { folder, place } = extent;
    const from = place.position + range.from;
    const to = place.position + Math.min(place.sizeBytes, range.to ?? place.sizeBytes);
    return folder.store.read(folder.keyOf(place.key), { from, to }, memory);
  }
}
