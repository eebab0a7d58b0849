/**
 * Supplies restored partitions with their state and records, from the backups named in the cluster metadata. A
 * partition serves as soon as it has its state, and reads records from the backup until they are copied.
 */

import type { MetadataState } from '../../../broker/cluster/metadata/metadata-state.ts';
import type { BackupOrigin } from '../../../broker/cluster/metadata/restored-from.ts';
import type { RestoredLogs } from '../../../broker/partition/partition-extension.ts';
import { type CapturedPartition, NO_PARTITION, restoredPieces } from '../../../broker/partition/restored-partition.ts';
import type { BackedUpLog, BackupRecords } from '../../../broker/partition/tier/backup-records.ts';
import type { RestoredPartition } from '../../../broker/replicas/partition-hooks.ts';
import { LEVEL } from '../../../std/feature-level.ts';
import type { OpenStore } from '../../../std/object-store.ts';
import { ObjectStoreError } from '../../../std/object-store.ts';
import { BackupDamageError, type BackupFolder } from '../../bucket/backup-folder.ts';
import { nameOf, type PartitionId } from '../../bucket/backup-keys.ts';
import { firstOffset, type PointRow } from '../../bucket/point.ts';
import { readCommittedTransactions } from './committed-transactions.ts';
import { clusterHold, topicHold } from './hold-names.ts';
import { openPoint } from './open-point.ts';
import { pointMetadata } from './point-metadata.ts';
import type { StalledReplicas } from './stalled-replicas.ts';
import type { UncopiedRecords } from './uncopied-records.ts';

export interface FoundRecords {
  readonly folder: BackupFolder;
  /** Undefined if the partition was never written to. */
  readonly row: PointRow | undefined;
  readonly logs: RestoredLogs;
}

interface OpenPoint extends Pick<FoundRecords, 'folder' | 'logs'> {
  readonly rows: ReadonlyMap<string, PointRow>;
}

type Image = Pick<MetadataState, 'clusterId' | 'restored' | 'restoredTopics' | 'topicById'>;

export interface RestoreSourceOptions {
  readonly openStore: OpenStore;
  readonly records: UncopiedRecords;
  readonly stalled: StalledReplicas;
  image(): Image;
}

export class RestoreSource implements BackupRecords {
  readonly #options: RestoreSourceOptions;
  /** By hold name, so that a point is read once for all of its partitions. */
  readonly #opening = new Map<string, Promise<OpenPoint>>();
  /** By partition. A promise while loading. */
  readonly #logs = new Map<string, BackedUpLog | Promise<void>>();

  constructor(options: RestoreSourceOptions) {
    this.#options = options;
  }

  get records(): UncopiedRecords {
    return this.#options.records;
  }

  /** Yields the pieces of a snapshot transfer, without records. */
  async *read({ extension, ...partition }: RestoredPartition): AsyncGenerator<Uint8Array> {
    try {
      const { folder, row, logs } = await this.find(partition);
      yield* restoredPieces(row === undefined ? NO_PARTITION : await captured(folder, row), extension, logs);
    } catch (error) {
      if (error instanceof BackupDamageError) this.#options.stalled.note(partition, error.message);
      throw error;
    }
  }

  of(partition: PartitionId): BackedUpLog | 'unknown' | undefined {
    const log = this.#logOf(partition);
    return log instanceof Promise ? 'unknown' : log;
  }

  async look(partition: PartitionId): Promise<void> {
    await this.#logOf(partition);
  }

  /** Rejects unless the partition belongs to an unfinished restore. */
  async find({ topicId, partition }: PartitionId): Promise<FoundRecords> {
    const image = this.#options.image();
    const { restored } = image;
    const topic = image.restoredTopics.get(topicId);
    // After a restart the metadata may be older than the replicas, and would give the wrong source for a new topic.
    if (image.topicById(topicId) === undefined) throw new Error('This broker does not know the topic yet');
    const ofCluster =
      restored?.isComplete === false ? await this.#open(restored, clusterHold(image.clusterId, restored)) : undefined;
    const row = ofCluster?.rows.get(nameOf({ topicId, partition }));
    // A topic restore, possibly one that the backed-up cluster had not finished for this partition.
    if (row === undefined && topic?.isComplete === false) {
      const { folder, rows, logs } = await this.#open(topic.origin, topicHold(topicId));
      const own = rows.get(nameOf({ topicId: topic.topicId, partition }));
      return { folder, row: own, logs: { ...logs, forgetsProducers: true } };
    }
    if (ofCluster === undefined)
      throw new Error('This broker does not know which backup the partition is restored from');
    return { folder: ofCluster.folder, row, logs: ofCluster.logs };
  }

  /** Drops what finished restores have cached. Call it after each metadata change. */
  forget(): void {
    for (const name of this.#logs.keys()) {
      if (!this.#isNeeded(name.slice(0, name.lastIndexOf('-')))) this.#logs.delete(name);
    }
    if (this.#opening.size === 0) return;
    const { clusterId, restored, restoredTopics } = this.#options.image();
    const needed = new Set(restored?.isComplete === false ? [clusterHold(clusterId, restored)] : []);
    for (const [topicId, { isComplete }] of restoredTopics) if (!isComplete) needed.add(topicHold(topicId));
    for (const hold of this.#opening.keys()) if (!needed.has(hold)) this.#opening.delete(hold);
  }

  #logOf(partition: PartitionId): BackedUpLog | Promise<void> | undefined {
    if (!this.#isNeeded(partition.topicId)) return undefined;
    const name = nameOf(partition);
    const known = this.#logs.get(name);
    if (known !== undefined) return known;
    const looking = this.find(partition).then(
      ({ folder, row }) => {
        if (this.#logs.get(name) === looking) this.#logs.set(name, this.#options.records.logOf(folder, row));
      },
      (error: Error) => {
        if (this.#logs.get(name) === looking) this.#logs.delete(name);
        throw new ObjectStoreError('unavailable', error.message, { cause: error });
      },
    );
    // The promise may never be awaited.
    looking.catch(() => undefined);
    this.#logs.set(name, looking);
    return looking;
  }

  #isNeeded(topicId: string): boolean {
    const { restored, restoredTopics } = this.#options.image();
    return restored?.isComplete === false || restoredTopics.get(topicId)?.isComplete === false;
  }

  #open(origin: BackupOrigin, hold: string): Promise<OpenPoint> {
    const known = this.#opening.get(hold);
    if (known !== undefined) return known;
    const opening = this.#readPoint(origin, hold);
    this.#opening.set(hold, opening);
    opening.catch(() => {
      if (this.#opening.get(hold) === opening) this.#opening.delete(hold);
    });
    return opening;
  }

  async #readPoint(origin: BackupOrigin, hold: string): Promise<OpenPoint> {
    const { folder, point } = await openPoint(this.#options.openStore, origin, hold);
    const rows = new Map(point.rows.map((row) => [nameOf(row), row]));
    const state = pointMetadata(point.metadata);
    return {
      folder,
      rows,
      logs: {
        timeMs: origin.timeMs,
        forgetsProducers: false,
        // The point's level is the same for all replicas, and this cluster's is no lower.
        storesEnd: point.featureLevel >= LEVEL.restoredEnd,
        committed: await readCommittedTransactions({ folder, point }),
        endOf(topicId, partition) {
          const exists = state.topicById(topicId)?.partitions[partition] !== undefined;
          return exists ? (rows.get(nameOf({ topicId, partition }))?.logEndOffset ?? 0) : undefined;
        },
      },
    };
  }
}

async function captured(folder: BackupFolder, row: PointRow): Promise<CapturedPartition> {
  return { state: await folder.readPlace(row.state), logStartOffset: firstOffset(row) };
}
