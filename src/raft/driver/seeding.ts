/**
 * Installs the initial state ({@link GroupSeed}) of restored replicas. They are barred until then, because empty
 * replicas could elect an empty leader.
 *
 * Each replica reads the same state itself, frozen as in a catch-up. Failures are retried. Between attempts, a leader
 * that the others elected may send a catch-up, so a late replica does not depend on the backup.
 */
import { assert } from '../../std/assert.ts';
import { CatchUpDataError } from '../catch-up-data-error.ts';
import type { GroupSeed, RaftGroup } from '../raft-group.ts';
import type { StateCheckpoint } from '../state-machine.ts';
import { DeadlineTimer } from './deadline-heap.ts';
import type { DriverContext } from './driver-context.ts';
import { Fifo } from './fifo.ts';
import type { GroupReplica } from './group-replica.ts';
import { installState } from './install-state.ts';

/** Several, so that a large state does not block the others. Few, because each holds pieces in memory. */
const READS_MAX = 8;
const RETRY_FIRST_MS = 1_000;
const RETRY_MAX_MS = 30_000;

/** The pieces of the state that a group begins with, as a catch-up would bring them. */
export type ReadSeed = (group: RaftGroup, seed: GroupSeed) => AsyncIterable<Uint8Array>;

class SeedFailure extends Error {
  override name = 'SeedFailure';
}

interface Unseeded {
  readonly seed: GroupSeed;
  readonly retry: DeadlineTimer;
  pauseMs: number;
  isReading: boolean;
  problem: string | undefined;
  /** Ends the wait for the next piece. */
  abort: (reason: SeedFailure) => void;
  /** Resolves when the state machine is no longer in use. */
  over: Promise<void>;
}

export class Seeding {
  readonly #context: DriverContext;
  readonly #read: ReadSeed | undefined;
  readonly #unfrozen: (replica: GroupReplica) => void;
  readonly #unseeded = new Map<GroupReplica, Unseeded>();
  readonly #queue = new Fifo<GroupReplica>();
  #reads = 0;

  constructor(context: DriverContext, read: ReadSeed | undefined, unfrozen: (replica: GroupReplica) => void) {
    this.#context = context;
    this.#read = read;
    this.#unfrozen = unfrozen;
  }

  /** Replicas without their state, with the last error if a read failed. */
  *waiting(): Generator<{ readonly replica: GroupReplica; readonly problem: string | undefined }> {
    for (const [replica, { problem }] of this.#unseeded) {
      if (replica.checkpointIndex === 0) yield { replica, problem };
    }
  }

  begin(replica: GroupReplica, seed: GroupSeed): void {
    this.#unseeded.set(replica, {
      seed,
      retry: new DeadlineTimer(() => this.#offer(replica)),
      pauseMs: RETRY_FIRST_MS,
      isReading: false,
      problem: undefined,
      abort: () => undefined,
      over: Promise.resolve(),
    });
    this.#offer(replica);
  }

  #offer(replica: GroupReplica): void {
    this.#queue.push(replica);
    this.#startNext();
  }

  #startNext(): void {
    while (this.#reads < READS_MAX) {
      const replica = this.#queue.shift();
      if (replica === undefined) return;
      const unseeded = this.#unseeded.get(replica);
      if (unseeded === undefined) continue;
      if (replica.checkpointIndex > 0) this.#forget(replica);
      else if (replica.frozen) this.#tryLater(unseeded);
      else this.#install(replica, unseeded);
    }
  }

  #install(replica: GroupReplica, unseeded: Unseeded): void {
    assert(!unseeded.isReading, 'A replica has one read of its initial state at a time');
    this.#reads++;
    unseeded.isReading = true;
    replica.frozen = true;
    const { index, term } = unseeded.seed;
    const pieces = (): AsyncGenerator<Uint8Array> => this.#pieces(replica, unseeded);
    const installed = replica.stateMachine.installCatchUp({ index, term, pieces });
    unseeded.over = installed.then(
      () => undefined,
      () => undefined,
    );
    installed.then(
      (checkpoint) => this.#context.enqueue(() => this.#installed(replica, unseeded, checkpoint)),
      (error: unknown) => this.#context.enqueue(() => this.#failed(replica, unseeded, error)),
    );
  }

  async *#pieces(replica: GroupReplica, unseeded: Unseeded): AsyncGenerator<Uint8Array> {
    if (this.#read === undefined) throw new SeedFailure('This broker is not configured to read backups');
    const source = this.#read(replica, unseeded.seed)[Symbol.asyncIterator]();
    try {
      for (;;) {
        const next = await new Promise<IteratorResult<Uint8Array>>((resolve, reject) => {
          unseeded.abort = reject;
          if (replica.removed) reject(new SeedFailure('The replica was removed'));
          else source.next().then(resolve, reject);
        });
        if (next.done === true) return;
        yield next.value;
      }
    } catch (error) {
      throw error instanceof SeedFailure ? error : new SeedFailure(String(error), { cause: error });
    } finally {
      // Not awaited: an unresponsive object store could take minutes.
      source.return?.().catch(() => undefined);
    }
  }

  #installed(replica: GroupReplica, unseeded: Unseeded, checkpoint: StateCheckpoint): void {
    if (replica.removed) return this.#ended(replica, unseeded);
    const { groupId, membership } = replica;
    const { index, term } = unseeded.seed;
    assert(checkpoint.index === index && checkpoint.term === term, 'All restored replicas begin at the same entry');
    installState(this.#context, replica, checkpoint, membership, () => {
      if (!replica.removed) {
        this.#context.log.debug(
          { groupId, index: checkpoint.index },
          'A replica has loaded its initial state from the backup',
        );
        this.#forget(replica);
        this.#context.step(replica, { kind: 'barred', nowMs: this.#context.nowMs, barred: false });
        this.#context.reviewFollowing(replica);
      }
      this.#ended(replica, unseeded);
      // The preferred replica campaigns immediately, and is rejected until a majority has the state.
      if (!replica.removed && membership.voters[0]?.replicaId === replica.replicaId) replica.campaignNow();
    });
  }

  #failed(replica: GroupReplica, unseeded: Unseeded, error: unknown): void {
    if (!replica.removed) {
      if (!(error instanceof SeedFailure || error instanceof CatchUpDataError)) return this.#context.fail(error);
      const { groupId, replicaId } = replica;
      const { message } = error;
      if (message !== unseeded.problem) {
        this.#context.log.error(
          { groupId, replicaId, reason: message },
          "Cannot read a replica's initial state from the backup; until then it neither votes nor leads",
        );
      }
      unseeded.problem = message;
      this.#tryLater(unseeded);
    }
    this.#ended(replica, unseeded);
  }

  #tryLater(unseeded: Unseeded): void {
    this.#context.deadlines.schedule(unseeded.retry, this.#context.nowMs + unseeded.pauseMs);
    unseeded.pauseMs = Math.min(2 * unseeded.pauseMs, RETRY_MAX_MS);
  }

  #ended(replica: GroupReplica, unseeded: Unseeded): void {
    this.#reads--;
    unseeded.isReading = false;
    replica.frozen = false;
    if (replica.removed) this.#unseeded.delete(replica);
    else this.#unfrozen(replica);
    this.#startNext();
  }

  #forget(replica: GroupReplica): void {
    const unseeded = this.#unseeded.get(replica);
    if (unseeded === undefined) return;
    this.#context.deadlines.cancel(unseeded.retry);
    this.#unseeded.delete(replica);
    replica.seed = undefined;
  }

  /** The replica is removed, or the broker stops. */
  removed(replica: GroupReplica): void {
    const unseeded = this.#unseeded.get(replica);
    if (unseeded === undefined) return;
    this.#context.deadlines.cancel(unseeded.retry);
    if (unseeded.isReading) unseeded.abort(new SeedFailure('The replica was removed'));
    else this.#unseeded.delete(replica);
  }

  /** Resolves when nothing is being installed into this replica. */
  async settled(replica: GroupReplica): Promise<void> {
    await this.#unseeded.get(replica)?.over;
  }

  close(): void {
    for (const replica of this.#unseeded.keys()) this.removed(replica);
  }
}
