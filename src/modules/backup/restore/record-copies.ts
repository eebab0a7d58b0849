/**
 * Copies the records of restored partitions to this broker, newest first. Until then they are served from the backup,
 * which is needed until every replica has all of its records.
 */

import type { PartitionStateMachine } from '../../../broker/partition/partition-state-machine.ts';
import type { RestoredReplica } from '../../../broker/replicas/partition-hooks.ts';
import { CatchUpDataError } from '../../../raft/catch-up-data-error.ts';
import { BackgroundTask } from '../../../std/background-task.ts';
import type { GroupId } from '../../../std/brands.ts';
import type { Environment } from '../../../std/environment.ts';
import type { Log } from '../../../std/log.ts';
import type { Pace } from '../../../std/pace.ts';
import { budgetsOf } from '../../../std/work-budgets.ts';
import { BackupDamageError, type BackupFolder } from '../../bucket/backup-folder.ts';
import type { PartitionId } from '../../bucket/backup-keys.ts';
import { entriesIn, type ListSource } from '../../bucket/listed-extents.ts';
import { type Extent, restoredExtents } from '../../bucket/point.ts';
import { readInPieces } from '../../bucket/read-in-pieces.ts';
import { findDamage } from './find-damage.ts';
import type { RestoreSource } from './restore-source.ts';
import type { StalledReplicas } from './stalled-replicas.ts';

export interface RecordCopiesOptions {
  readonly source: RestoreSource;
  readonly stalled: StalledReplicas;
  readonly environment: Pick<Environment, 'clock' | 'timers' | 'disk' | 'budgets'>;
  readonly log: Log;
  /** disk.free.min.bytes */
  readonly freeBytesMin: number;
  /** All local replicas, restored or not. */
  replicas(): Iterable<RestoredReplica>;
  checkpointAgain(group: GroupId): void;
  fail(error: unknown): void;
}

const POLL_MS = 500;
const COPIES_MAX = 2;
/** Runs that must fit on the disk: those in progress, and as many again for compaction. */
const RUNS_IN_ROOM = 2 * COPIES_MAX;
const PROBLEM_MS = 5_000;
/** A checkpoint is usually durable within this time. */
const CHECKPOINT_MS = 1_000;

export class RecordCopies {
  readonly #options: RecordCopiesOptions;
  readonly #looking: BackgroundTask;
  readonly #busy = new Set<GroupId>();
  /** The last error of each failing replica. */
  readonly #problems = new Map<GroupId, string>();
  readonly #pausedUntilMs = new Map<GroupId, number>();

  constructor(options: RecordCopiesOptions) {
    this.#options = options;
    this.#looking = new BackgroundTask({
      timers: options.environment.timers,
      intervalMs: POLL_MS,
      run: async () => this.#poll(),
      fail: (error) => options.fail(error),
    });
  }

  start(): void {
    this.#looking.start();
  }

  stop(): void {
    this.#looking.stop();
  }

  problemOf(groupId: GroupId): string | undefined {
    return this.#problems.get(groupId);
  }

  #poll(): void {
    const nowMs = this.#options.environment.clock.monotonicMs();
    // Failing replicas go last, and in turns, or they could take every slot.
    const turnOf = ({ groupId }: RestoredReplica): number =>
      this.#problems.has(groupId) ? this.#pausedUntilMs.get(groupId)! : 0;
    const replicas = [...this.#options.replicas()];
    this.#forgetRemoved(replicas);
    for (const replica of replicas.sort((some, other) => turnOf(some) - turnOf(other))) {
      const { groupId, stateMachine, isLeftInBucket } = replica;
      if (stateMachine.hasAllRecords || stateMachine.log.isClosed || this.#busy.has(groupId)) continue;
      if (nowMs < (this.#pausedUntilMs.get(groupId) ?? Number.NEGATIVE_INFINITY)) continue;
      if (stateMachine.log.localStartOffset <= stateMachine.log.commonStartOffset) this.#secure(groupId);
      else if (!isLeftInBucket && this.#busy.size < COPIES_MAX) this.#begin(replica);
    }
  }

  #forgetRemoved(replicas: readonly RestoredReplica[]): void {
    if (this.#pausedUntilMs.size === 0) return;
    const present = new Set(replicas.map(({ groupId }) => groupId));
    for (const groupId of this.#pausedUntilMs.keys()) {
      if (present.has(groupId)) continue;
      this.#pausedUntilMs.delete(groupId);
      this.#problems.delete(groupId);
    }
  }

  #begin(replica: RestoredReplica): void {
    const { groupId } = replica;
    this.#busy.add(groupId);
    this.#copy(replica)
      .then(
        (outcome) => {
          this.#problems.delete(groupId);
          if (outcome === 'copied') this.#copied(groupId);
          else if (outcome === 'blocked') this.#secure(groupId);
          else this.#pause(groupId, CHECKPOINT_MS);
        },
        (error: Error) => this.#failed(replica, error),
      )
      .finally(() => this.#busy.delete(groupId));
  }

  /** A restart drops the files that no checkpoint lists. The next run need not wait for the checkpoint. */
  #copied(groupId: GroupId): void {
    this.#options.checkpointAgain(groupId);
    this.#looking.trigger();
  }

  /** A checkpoint makes the copied records durable, and frees dropped files so that new ones can replace them. */
  #secure(groupId: GroupId): void {
    this.#pause(groupId, CHECKPOINT_MS);
    this.#options.checkpointAgain(groupId);
  }

  #pause(groupId: GroupId, durationMs: number): void {
    this.#pausedUntilMs.set(groupId, this.#options.environment.clock.monotonicMs() + durationMs);
  }

  /** Copies the newest missing records. `blocked` means that dropped files must be deleted first. */
  async #copy({ stateMachine, topicId, partition }: RestoredReplica): Promise<'copied' | 'blocked' | 'compacting'> {
    const { source, environment, freeBytesMin } = this.#options;
    const { log } = stateMachine;
    const { folder, row } = await source.find({ topicId, partition });
    const roomBytes = (await environment.disk.space()).freeBytes - freeBytesMin;
    if (this.#waitsForCompaction(stateMachine, roomBytes)) return 'compacting';
    const budgets = budgetsOf(environment);
    const runBytes = Math.max(1, Math.min(budgets.restoreRunBytes, roomBytes / RUNS_IN_ROOM));
    const lists = { readList: (list: Extent) => source.records.readList({ topicId, partition }, folder, list) };
    const run = await nextRunToCopy(lists, row === undefined ? [] : restoredExtents(row), log, runBytes);
    if (run.length === 0) throw new Error(`The backup has no records before offset ${log.localStartOffset}`);
    if (run.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0) > roomBytes) {
      throw new Error('Copying would take the disk below disk.free.min.bytes: free some space, or enlarge the disk');
    }
    if (run[0]!.base > log.commonStartOffset) budgets.filled('restoreRunBytes');
    const batches = read(folder, run, source.records.pace);
    try {
      return (await stateMachine.prepend({ fromOffset: run[0]!.base, batches })) ? 'copied' : 'blocked';
    } catch (error) {
      if (!(error instanceof BackupDamageError || error instanceof CatchUpDataError)) throw error;
      throw (await this.#locateDamage({ topicId, partition }, folder, run)) ?? error;
    }
  }

  /** Finds the last damaged extent of a run. The error about a corrupt batch does not name its object. */
  async #locateDamage(
    partition: PartitionId,
    folder: BackupFolder,
    run: readonly Extent[],
  ): Promise<Error | undefined> {
    const { source, stalled } = this.#options;
    for (const extent of run.toReversed()) {
      await source.records.pace.take(extent.sizeBytes);
      const problem = await findDamage(folder, extent);
      if (problem === undefined) continue;
      stalled.note(partition, problem, extent.next);
      return new BackupDamageError(problem);
    }
    return undefined;
  }

  /** The backup of a compacted topic includes superseded values, so it may be far larger than the disk. */
  #waitsForCompaction(stateMachine: PartitionStateMachine, roomBytes: number): boolean {
    const { log, compaction } = stateMachine;
    // Records must not be added during a compaction.
    if (stateMachine.compactionTask() !== undefined) return true;
    const neededBytes =
      RUNS_IN_ROOM * budgetsOf(this.#options.environment).restoreRunBytes +
      Math.min(log.sizeBytes, log.settings.segmentBytes);
    if (compaction.to === 0 || roomBytes >= neededBytes) return false;
    if (stateMachine.compactCopied()) return true;
    for (const { stateMachine: other } of this.#options.replicas()) {
      if (other.compactedTo === 0 && other.compactionTask() !== undefined) return true;
    }
    return false;
  }

  #failed({ groupId, topicId, partition }: RestoredReplica, { message }: Error): void {
    if (this.#problems.get(groupId) !== message) {
      this.#options.log.warn({ topicId, partition, reason: message }, 'Cannot copy restored records; retrying');
    }
    this.#problems.set(groupId, message);
    this.#pause(groupId, PROBLEM_MS);
  }
}

/** The last extents with records that are missing here. */
async function nextRunToCopy(
  lists: ListSource,
  entries: readonly Extent[],
  { localStartOffset, commonStartOffset }: PartitionStateMachine['log'],
  sizeBytes: number,
): Promise<readonly Extent[]> {
  const isWanted = ({ base, next }: Extent): boolean => base < localStartOffset && next > commonStartOffset;
  const run: Extent[] = [];
  let runBytes = 0;
  for await (const entry of entriesIn(lists, entries, { isWanted, isNewestFirst: true })) {
    if (entry.list) continue;
    run.push(entry);
    runBytes += entry.sizeBytes;
    if (runBytes >= sizeBytes) break;
  }
  return run.reverse();
}

async function* read(folder: BackupFolder, extents: readonly Extent[], pace: Pace): AsyncGenerator<Uint8Array> {
  for (const extent of extents) {
    for await (const bytes of readInPieces(folder, extent)) {
      await pace.take(bytes.length);
      yield bytes;
    }
  }
}
