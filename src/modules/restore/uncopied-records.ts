/** Reads records of restored partitions from their backups, until this broker has copied them. */

import type { BackedUpLog } from '../../broker/partition/tier/backup-records.ts';
import type { TieredExtent } from '../../broker/partition/tier/tiered-extent.ts';
import type { Environment } from '../../std/environment.ts';
import type { MemoryPool } from '../../std/memory-pool.ts';
import type { Pace } from '../../std/pace.ts';
import type { BackupFolder } from '../remote/backup/backup-folder.ts';
import { type Extent, type PointRow, restoredExtents } from '../remote/backup/point.ts';
import { BucketReader } from '../remote/tier/bucket-reader.ts';
import { ChunkCache } from '../remote/tier/chunk-cache.ts';
import { TIER_RULES } from '../remote/tier/tier-rules.ts';
import { ExtentStore } from './extent-store.ts';

export interface UncopiedRecordsOptions {
  readonly environment: Pick<Environment, 'clock' | 'timers'>;
  /** remote.fetch.cache.bytes */
  readonly cacheBytes: number;
  /** Shared by all of this broker's reads from backups. */
  readonly pace: Pace;
}

interface BackedUpExtent extends TieredExtent {
  readonly key: string;
}

export class UncopiedRecords {
  readonly pace: Pace;
  readonly #extents = new ExtentStore();
  readonly #chunks: ChunkCache;
  readonly #reader: BucketReader;

  constructor({ environment, cacheBytes, pace }: UncopiedRecordsOptions) {
    this.pace = pace;
    this.#chunks = new ChunkCache({
      store: this.#extents,
      environment,
      pace,
      limitBytes: cacheBytes,
      chunkBytes: TIER_RULES.chunkBytes,
      onFetched: () => undefined,
    });
    this.#reader = new BucketReader({
      chunks: this.#chunks,
      keyOf: (_, extent) => (extent as BackedUpExtent).key,
      chunkBytes: TIER_RULES.chunkBytes,
      clock: environment.clock,
    });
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

function asTiered({ base, next, sizeBytes, checksum }: Extent, key: string): BackedUpExtent {
  const unknown = { term: 0, nonce: '', indexBytes: 0, maxTimestampMs: Number.MAX_SAFE_INTEGER };
  return { ...unknown, base, next, sizeBytes, checksum, key };
}
