/**
 * The replicas of a broker that runs on a new WAL. Each is created as one that has lost its state, so it neither votes
 * nor touches its files. It then either follows a leader that the others elected, or a recovery adopts its files.
 */
import { isInternalTopic } from '../../kafka-protocol/internal-topics.ts';
import type { RaftDriver } from '../../raft/driver/raft-driver.ts';
import { IdentityError } from '../../raft/identity/identity-error.ts';
import type { StateCheckpoint } from '../../raft/state-machine.ts';
import { type LogIndex, type ReplicaId, type Term, term } from '../../std/brands.ts';
import type { Disk } from '../../std/disk.ts';
import { IDS_SKIPPED } from '../cluster/changes/retire-stores.ts';
import type { MetadataState } from '../cluster/metadata/metadata-state.ts';
import { decodePartitionCheckpoint, encodePartitionCheckpoint } from '../partition/partition-checkpoint.ts';
import { type CheckpointCopy, type CopiedReplica, RUNNING_SALVAGE_FILE, readCopy } from './checkpoint-copy.ts';
import { checkedState } from './replica-files.ts';
import { foldersOf, imageIn } from './salvage-directory.ts';

/** Far more elections than fit between two copies. A replica resumes beyond them, where no forgotten vote matters. */
export const FORGOTTEN_TERMS_MAX = 10_000;

export interface SalvagedFiles {
  /** The position of an entry that the state includes. Unless `isExact`, it may include later ones. */
  readonly index: number;
  readonly term: number;
  readonly isExact: boolean;
  readonly endOffset: number;
  readonly lastWriteMs: number | null;
  /** They have everything that this replica acknowledged to clients. */
  readonly isFinal: boolean;
}

export class SalvagedReplicas {
  readonly #disk: Disk;
  readonly #rows = new Map<ReplicaId, CopiedReplica>();
  readonly #files = new Map<ReplicaId, SalvagedFiles>();
  readonly #withoutFiles = new Set<ReplicaId>();
  /** Replicas with lower ids may have run on the lost WAL. Zero without a salvage. */
  #idLimit = 0;

  private constructor(disk: Disk) {
    this.#disk = disk;
  }

  static async open(disk: Disk): Promise<SalvagedReplicas> {
    const salvaged = new SalvagedReplicas(disk);
    const copy = await readSalvage(disk, RUNNING_SALVAGE_FILE);
    if (copy !== undefined) await salvaged.#load(copy);
    return salvaged;
  }

  get isRunning(): boolean {
    return this.#idLimit > 0;
  }

  get checkpoints(): CopiedReplica[] {
    return [...this.#rows.values()];
  }

  /** The term that a replica must skip to. Undefined if it cannot have run on the lost WAL. */
  termAfterLoss(replicaId: ReplicaId, initialTerm = 0): Term | undefined {
    if (replicaId >= this.#idLimit) return undefined;
    return term(Math.max(initialTerm, this.#rows.get(replicaId)?.currentTerm ?? 0) + FORGOTTEN_TERMS_MAX);
  }

  filesOf(replicaId: ReplicaId): SalvagedFiles | undefined {
    return this.#files.get(replicaId);
  }

  /** Whether the replica was unused, or so new that all its writes were still in the lost WAL. */
  hasNoFiles(replicaId: ReplicaId): boolean {
    return this.#withoutFiles.has(replicaId);
  }

  checkpointAt(replicaId: ReplicaId, index: LogIndex): StateCheckpoint | undefined {
    if (!this.#files.has(replicaId)) return undefined;
    const checkpoint = { ...decodePartitionCheckpoint(this.#rows.get(replicaId)!.payload), index };
    return { index, term: term(checkpoint.term), payload: encodePartitionCheckpoint(checkpoint) };
  }

  /**
   * Ends the salvage once all replicas are repaired. `image` must have everything that was committed before the start.
   */
  async review(image: MetadataState, driver: RaftDriver): Promise<void> {
    this.#idLimit = Math.min(this.#idLimit, image.nextReplicaId);
    const areCreated = [...image.topics.values()].every(({ partitions }) =>
      partitions.every(({ replicas }) =>
        replicas.every(({ storeId, replicaId }) => storeId !== driver.storeId || driver.replicasById.has(replicaId)),
      ),
    );
    if (!areCreated || driver.damagedReplicas().length > 0) return;
    await this.#disk.removeFile(RUNNING_SALVAGE_FILE);
    this.#idLimit = 0;
    this.#rows.clear();
    this.#files.clear();
    this.#withoutFiles.clear();
  }

  async #load(copy: CheckpointCopy): Promise<void> {
    const image = imageIn(copy);
    // The copy may lack the newest ids. Those that a recovered metadata group gives out are beyond doubt.
    this.#idLimit = image.nextReplicaId + IDS_SKIPPED;
    for (const row of copy.partitions) this.#rows.set(row.replicaId, row);
    for (const { topic, replicaId, directory } of await foldersOf(this.#disk, copy, image)) {
      const payload = this.#rows.get(replicaId)?.payload;
      if (!payload?.length) {
        if ((await this.#disk.list(directory)).length === 0) this.#withoutFiles.add(replicaId);
        continue;
      }
      const checkpoint = decodePartitionCheckpoint(payload);
      const state = await checkedState(this.#disk, directory, checkpoint);
      if (state instanceof Error) continue;
      const { index, term } = checkpoint;
      const lastWriteMs = state.timeMs > 0 ? state.timeMs : null;
      this.#files.set(replicaId, {
        index,
        term,
        isExact: isInternalTopic(topic),
        endOffset: state.logEndOffset,
        lastWriteMs,
        isFinal: copy.isFinal,
      });
    }
  }
}

/** Undefined if there is no such file. */
export async function readSalvage(disk: Disk, name: string): Promise<CheckpointCopy | undefined> {
  if ((await disk.sizeOf(name)) === undefined) return undefined;
  const copy = await readCopy(disk, name);
  if (copy !== undefined) return copy;
  throw new IdentityError(
    `${name} in the data directory (log.dirs) is corrupt. Repeat flotilla recover --without-wal, with --set-wal-aside`,
  );
}
