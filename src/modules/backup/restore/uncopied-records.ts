/** Reads records of restored partitions from their backups, until this broker has copied them. */

import { PartitionDamageError } from '../../../broker/partition/log/partition-damage-error.ts';
import type { BackedUpLog } from '../../../broker/partition/tier/backup-records.ts';
import type { ColdReader } from '../../../broker/partition/tier/cold-reader.ts';
import type { ExtentList, TierEntry, TieredExtent } from '../../../broker/partition/tier/tiered-extent.ts';
import type { Environment } from '../../../std/environment.ts';
import type { MemoryPool } from '../../../std/memory-pool.ts';
import type { ByteRange, ObjectStore } from '../../../std/object-store.ts';
import type { Pace } from '../../../std/pace.ts';
import { PromiseCache } from '../../../std/promise-cache.ts';
import { budgetsOf } from '../../../std/work-budgets.ts';
import { asDamage, type BackupFolder } from '../../bucket/backup-folder.ts';
import type { PartitionId } from '../../bucket/backup-keys.ts';
import { type Extent, type PointRow, restoredExtents } from '../../bucket/point.ts';
import { BucketReader } from '../../tier/bucket-reader.ts';
import { ChunkCache } from '../../tier/chunk-cache.ts';
import type { StalledReplicas } from './stalled-replicas.ts';

export interface UncopiedRecordsOptions {
  readonly environment: Pick<Environment, 'clock' | 'timers' | 'budgets'>;
  /** remote.fetch.cache.bytes */
  readonly cacheBytes: number;
  /** Shared by all of this broker's reads from backups. */
  readonly pace: Pace;
  readonly stalled: StalledReplicas;
}

interface BackedUpExtent extends TieredExtent {
  readonly key: string;
}

interface BackedUpList extends ExtentList {
  readonly folder: BackupFolder;
  readonly source: Extent;
}

export class UncopiedRecords {
  readonly pace: Pace;
  readonly #extents = new ExtentStore();
  readonly #chunks: ChunkCache;
  readonly #reader: ColdReader;
  readonly #stalled: StalledReplicas;
  readonly #lists = new PromiseCache<string, readonly Extent[]>();

  constructor({ environment, cacheBytes, pace, stalled }: UncopiedRecordsOptions) {
    this.pace = pace;
    this.#stalled = stalled;
    const chunkBytes = budgetsOf(environment).restoreChunkBytes;
    this.#chunks = new ChunkCache({
      store: this.#extents,
      environment,
      pace,
      limitBytes: cacheBytes,
      chunkBytes,
      onFetched: () => undefined,
    });
    const reader = new BucketReader({
      chunks: this.#chunks,
      open: (log, list) => this.#open(log, list as BackedUpList),
      keyOf: (_, extent) => (extent as BackedUpExtent).key,
      chunkBytes,
      chunkBudget: 'restoreChunkBytes',
      clock: environment.clock,
      budgets: environment.budgets,
    });
    this.#reader = notingDamage(reader, stalled);
  }

  get memoryPool(): MemoryPool {
    return { name: 'restored', usedBytes: this.#chunks.usedBytes, limitBytes: this.#chunks.limitBytes };
  }

  /** `row` is undefined if the partition was never written to. */
  logOf(folder: BackupFolder, row: PointRow | undefined): BackedUpLog {
    const extents = row === undefined ? [] : restoredExtents(row);
    return { reader: this.#reader, extents: extents.map((extent) => this.#asTiered(folder, extent)) };
  }

  /** Like {@link BackupFolder.readList}. It caches the list, or notes that the partition is stalled. */
  readList(partition: PartitionId, folder: BackupFolder, list: Extent): Promise<readonly Extent[]> {
    return this.#lists
      .get(folder.addressOf(list.key), () => folder.readList(list))
      .catch((error: unknown) => {
        this.#stalled.note(partition, asDamage(error).message, list.next);
        throw error;
      });
  }

  async #open(partition: PartitionId, { folder, source }: BackedUpList): Promise<readonly TierEntry[]> {
    const listed = await this.readList(partition, folder, source).catch((error: unknown) => {
      throw new PartitionDamageError(source.key, asDamage(error).message);
    });
    return listed.map((extent) => this.#asTiered(folder, extent));
  }

  #asTiered(folder: BackupFolder, source: Extent): BackedUpExtent | BackedUpList {
    const { base, next, sizeBytes, checksum, list } = source;
    const entry = { base, next, sizeBytes, checksum, term: 0, nonce: '', maxTimestampMs: Number.MAX_SAFE_INTEGER };
    if (list === undefined) return { ...entry, indexBytes: 0, key: this.#extents.keyOf(folder, source) };
    const unknown = { listBytes: 0, addedMs: -1, agedFromMs: entry.maxTimestampMs };
    return { ...entry, ...unknown, isList: true, count: list.count, folder, source };
  }
}

/** Records that go to tiered storage are never copied to a disk, so only these reads meet their damage. */
function notingDamage(reader: ColdReader, stalled: StalledReplicas): ColdReader {
  return {
    open: reader.open,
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

/** Presents each extent of a backup as a separate object, so that it can be read like a tiered object. */
class ExtentStore implements Pick<ObjectStore, 'location' | 'read'> {
  readonly location = 'backup:';
  /** By address. */
  readonly #folders = new Map<string, BackupFolder>();

  /** Returns the key for {@link read}. It says where the extent is, so nothing is kept for each extent. */
  keyOf(folder: BackupFolder, { key, position }: Extent): string {
    this.#folders.set(folder.addressOf(''), folder);
    return `${folder.addressOf(key)} from ${position}`;
  }

  /** `range` must be within the extent. */
  async read(name: string, range?: ByteRange, memory?: Uint8Array): Promise<Uint8Array | undefined> {
    const [, address, key, position] = /^(.*\/)((?:data|tier)\/.*) from (\d+)$/.exec(name)!;
    const folder = this.#folders.get(address!)!;
    const [from, to] = [Number(position) + range!.from, Number(position) + range!.to!];
    return folder.store.read(folder.keyOf(key!), { from, to }, memory);
  }
}
