/**
 * Writes the copy of the checkpoints at a graceful stop. If the WAL has its own volume, and so can be lost on its own,
 * it also keeps the copy current and has quiet partitions write their records to their files.
 */
import type { GroupReplica } from '../../raft/driver/group-replica.ts';
import type { RaftDriver } from '../../raft/driver/raft-driver.ts';
import { encodeCheckpointPayload } from '../../raft/driver/replica-codec.ts';
import { isShortage } from '../../raft/identity/wal-marker.ts';
import { BackgroundTask } from '../../std/background-task.ts';
import { type GroupId, METADATA_GROUP_ID } from '../../std/brands.ts';
import type { Disk } from '../../std/disk.ts';
import type { Clock, Timers } from '../../std/environment.ts';
import { reserveReplacement } from '../../std/replace-file.ts';
import type { MetadataState } from '../cluster/metadata/metadata-state.ts';
import { encodeMetadataState } from '../cluster/metadata/metadata-state-codec.ts';
import { PartitionStateMachine } from '../partition/partition-state-machine.ts';
import { type CheckpointCopy, COPY_FILE, type CopiedReplica, FINAL_COPY_FILE, writeCopy } from './checkpoint-copy.ts';

const TICK_MS = 1_000;
/** A larger copy is written less often. */
const COPY_BYTES_PER_MS = 250;
/** The next copy may be this much larger, and still fit on a full disk. */
const GROWTH_MAX = 1.25;
const ROUND_MS = 30_000;
/** Each costs a sync. With many active partitions, a round takes longer instead. */
const CHECKPOINTS_PER_TICK = 10;
/** These change every few seconds, and are not worth a new copy. */
const TICKING_FIELDS: ReadonlySet<string> = new Set(['appliedIndex', 'appliedTerm', 'clusterTimeMs']);
const NO_CHECKPOINT = new Uint8Array(0);

export interface CheckpointCopierOptions {
  /** It must not wait for space. */
  readonly disk: Disk;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly driver: RaftDriver;
  readonly hasWalVolume: boolean;
  image(): MetadataState;
  /** The checkpoints of an unfinished salvage. */
  salvaged(): readonly CopiedReplica[];
  fail(error: unknown): void;
}

export class CheckpointCopier {
  readonly task: BackgroundTask;
  readonly #options: CheckpointCopierOptions;
  #written: CheckpointCopy | undefined;
  #encoded: { readonly image: MetadataState; readonly payload: Uint8Array } | undefined;
  #nextCopyMs = Number.NEGATIVE_INFINITY;
  #nextRoundMs = Number.NEGATIVE_INFINITY;
  #round: GroupId[] = [];
  #ticking: Promise<void> | undefined;
  readonly #waiting: (() => void)[] = [];

  constructor(options: CheckpointCopierOptions) {
    this.#options = options;
    const run = (): Promise<void> => {
      this.#ticking = this.#tick();
      return this.#ticking;
    };
    this.task = new BackgroundTask({ timers: options.timers, intervalMs: TICK_MS, run, fail: options.fail });
  }

  /** Call before the replicas start, which outdates the copy of the last stop. */
  async open(): Promise<void> {
    const { disk, hasWalVolume } = this.#options;
    const names = await disk.list('.');
    if (names.includes(FINAL_COPY_FILE)) await disk.rename(FINAL_COPY_FILE, COPY_FILE);
    else if (!names.includes(COPY_FILE)) return;
    if (!hasWalVolume) for (const name of [`${COPY_FILE}.tmp`, COPY_FILE]) await disk.removeFile(name);
    await disk.syncDirectory('.');
  }

  /** Calls `done` once the copy needs no file of a checkpoint that has been replaced by now, or cannot be written. */
  whenCopied(done: () => void): void {
    const { hasWalVolume, image } = this.#options;
    if (hasWalVolume && image().brokers.size > 0) this.#waiting.push(done);
    else done();
  }

  /** Closes the driver, whose last checkpoints make the final copy. Call when clients get no more responses. */
  async closeDriver(): Promise<void> {
    const { driver } = this.#options;
    this.task.stop();
    const acknowledged = Array.from(driver.replicas.values(), (replica) => ({ replica, index: replica.appliedIndex }));
    await driver.close();
    await this.#ticking;
    this.#encoded = undefined;
    const isFinal = acknowledged.every(
      ({ replica, index }) =>
        replica.checkpointIndex >= index && !replica.stateLost && replica.core?.quarantined === false,
    );
    if (this.#isAllowed) await this.#write(FINAL_COPY_FILE, { ...this.#capture(), isFinal });
  }

  get #isAllowed(): boolean {
    const { image, driver } = this.#options;
    // The image is ahead of its replica while a snapshot is being installed.
    const isSettled = driver.get(METADATA_GROUP_ID)?.appliedIndex === image().appliedIndex;
    return isSettled && image().brokers.size > 0;
  }

  async #tick(): Promise<void> {
    const { clock, driver, hasWalVolume } = this.#options;
    if (!hasWalVolume || !this.#isAllowed) return;
    const nowMs = clock.monotonicMs();
    if (!driver.diskFull) this.#requestCheckpoints(nowMs);
    if (nowMs < this.#nextCopyMs) return;
    const waiting = this.#waiting.splice(0);
    const copy = this.#capture();
    if (!isSame(copy, this.#written)) await this.#write(COPY_FILE, copy);
    for (const done of waiting) done();
  }

  #requestCheckpoints(nowMs: number): void {
    const { driver } = this.#options;
    if (this.#round.length === 0 && nowMs >= this.#nextRoundMs) {
      this.#nextRoundMs = nowMs + ROUND_MS;
      this.#round = [...driver.replicas.values()]
        .filter(({ groupId, stateMachine }) => groupId !== METADATA_GROUP_ID && stateMachine.bytesSinceCheckpoint() > 0)
        .map(({ groupId }) => groupId);
    }
    for (const groupId of this.#round.splice(0, CHECKPOINTS_PER_TICK)) driver.checkpoint(groupId);
  }

  #capture(): CheckpointCopy {
    const { driver, salvaged } = this.#options;
    const partitions = new Map(salvaged().map((each) => [each.replicaId, each]));
    for (const { replicaId, currentTerm, stateMachine } of driver.replicas.values()) {
      if (!(stateMachine instanceof PartitionStateMachine)) continue;
      const payload = stateMachine.durableCheckpoint ?? partitions.get(replicaId)?.payload ?? NO_CHECKPOINT;
      partitions.set(replicaId, { replicaId, currentTerm, payload });
    }
    const metadata = this.#captureMetadata(driver.replicas.get(METADATA_GROUP_ID)!);
    return { isFinal: false, metadata, partitions: [...partitions.values()] };
  }

  #captureMetadata({ replicaId, currentTerm, membershipHistory }: GroupReplica): CopiedReplica {
    const image = this.#options.image();
    const before = this.#encoded?.image;
    const isKept = ([name, value]: [string, unknown]): boolean =>
      TICKING_FIELDS.has(name) || before?.[name as keyof MetadataState] === value;
    if (this.#encoded === undefined || !Object.entries(image).every(isKept)) {
      const payload = encodeCheckpointPayload({
        membership: membershipHistory.latest,
        state: encodeMetadataState(image),
      });
      this.#encoded = { image, payload };
    }
    return { replicaId, currentTerm, payload: this.#encoded.payload };
  }

  /** The earlier copy stays if even the reserved space is too small. */
  async #write(name: string, copy: CheckpointCopy): Promise<void> {
    const { disk, clock } = this.#options;
    try {
      const sizeBytes = await writeCopy(disk, name, copy);
      this.#nextCopyMs = clock.monotonicMs() + sizeBytes / COPY_BYTES_PER_MS;
      this.#written = copy;
      if (name === COPY_FILE) await reserveReplacement(disk, name, sizeBytes * GROWTH_MAX);
    } catch (error) {
      if (!isShortage(error)) throw error;
      if (name !== COPY_FILE) await disk.removeFile(`${name}.tmp`);
    }
  }
}

function isSame(copy: CheckpointCopy, other: CheckpointCopy | undefined): boolean {
  if (other?.partitions.length !== copy.partitions.length) return false;
  const others = [other.metadata, ...other.partitions];
  return [copy.metadata, ...copy.partitions].every(
    ({ replicaId, currentTerm, payload }, at) =>
      others[at]!.replicaId === replicaId && others[at]!.currentTerm === currentTerm && others[at]!.payload === payload,
  );
}
