/**
 * Applies committed entries. Groups take bounded turns in each pass, so a long backlog starves no other group.
 *
 * Invariants: entries are applied in log order, once per process, and only when committed and flushed locally. A group
 * waits while its entries are read from disk or while it installs a catch-up.
 *
 * Leaders that are not ready come first: clients wait for them, and after a restart most of the backlog belongs to
 * followers. No client waits for followers, so they apply after the pass has sent its messages.
 */
import { assert, unreachable } from '../../std/assert.ts';
import { type LogIndex, logIndex, type ReplicaId, type Term } from '../../std/brands.ts';
import type { KeptPlace } from '../../std/kept-place.ts';
import { ENTRY_KIND, type Entry, type ReplicaStorage } from '../../wal/replica-storage.ts';
import type { AppliedEntry } from '../state-machine.ts';
import type { DriverContext } from './driver-context.ts';
import { isEntryIntact, payloadBytes } from './entry-checksum.ts';
import { Fifo } from './fifo.ts';
import type { GroupReplica } from './group-replica.ts';
import { membershipCodec } from './membership-codec.ts';

/** Payload bytes applied for one group before the next group's turn. */
const TURN_BYTES = 256 * 1024;
/** Groups whose entries are being read from the disk at the same time. */
const READS_MAX = 16;
/** Followers get at least 1 / FOLLOWERS_PART of a pass's budget. */
const FOLLOWERS_PART = 4;
const NO_BYTES = new Uint8Array(0);

export class ApplyLoop {
  readonly #context: DriverContext;
  readonly #applied: (replica: GroupReplica) => void;
  readonly #queue = new Fifo<GroupReplica>();
  readonly #followers = new Fifo<GroupReplica>();
  /** Leaders that are not ready. They may be in another queue as well. */
  readonly #hurried = new Fifo<GroupReplica>();
  readonly #waitingToRead = new Fifo<GroupReplica>();
  #reads = 0;
  /** The remaining budget of this pass. */
  #bytes = 0;
  #entries = 0;

  /** `applied` is called after each turn of a group. */
  constructor(context: DriverContext, applied: (replica: GroupReplica) => void) {
    this.#context = context;
    this.#applied = applied;
  }

  get hasWork(): boolean {
    return this.#queue.size > 0 || this.#hurried.size > 0 || this.#followers.size > 0;
  }

  offer(replica: GroupReplica): void {
    if (replica.applyQueued || replica.applyReading || replica.frozen || replica.removed) return;
    if (replica.appliedIndex >= replica.applyTarget) return;
    replica.applyQueued = true;
    if (replica.role === 'leader') (replica.isReady ? this.#queue : this.#hurried).push(replica);
    else (replica.stateMachine.isReadOnFollowers ? this.#queue : this.#followers).push(replica);
  }

  hurry(replica: GroupReplica): void {
    if (replica.applyQueued && !replica.isReady) this.#hurried.push(replica);
  }

  /** Applies entries that clients wait for, within one pass's budget. */
  run(): void {
    const { applyBytesPerPass, applyEntriesPerPass, applyMsPerPass } = this.#context.config;
    this.#bytes = applyBytesPerPass;
    this.#entries = applyEntriesPerPass;
    this.#run(this.#queue, applyMsPerPass);
  }

  /**
   * Followers get the budget that {@link run} left, a guaranteed minimum, and as much time as the pass has taken so
   * far. Otherwise their entries would fill the WAL while this broker leads under full load.
   */
  runFollowers(passMs: number): void {
    const { applyBytesPerPass, applyEntriesPerPass, applyMsPerPass } = this.#context.config;
    this.#bytes = Math.max(this.#bytes, applyBytesPerPass / FOLLOWERS_PART);
    this.#entries = Math.max(this.#entries, applyEntriesPerPass / FOLLOWERS_PART);
    this.#run(this.#followers, Math.max(passMs, applyMsPerPass / 2));
  }

  #run(queue: Fifo<GroupReplica>, maxMs: number): void {
    const { clock } = this.#context;
    const endMs = clock.monotonicMs() + maxMs;
    while (this.#bytes > 0 && this.#entries > 0 && clock.monotonicMs() < endMs) {
      const replica = this.#hurried.shift() ?? queue.shift();
      if (replica === undefined) return;
      // The replica was in two queues, and has had its turn.
      if (!replica.applyQueued) continue;
      replica.applyQueued = false;
      if (replica.frozen || replica.removed || replica.applyReading) continue;
      const taken = this.#take(replica, Math.min(this.#bytes, TURN_BYTES));
      this.#bytes -= taken.bytes;
      this.#entries -= taken.entries;
      this.offer(replica);
    }
  }

  #take(replica: GroupReplica, bytesMax: number): { readonly bytes: number; readonly entries: number } {
    const { replicaId, appliedIndex, applyTarget } = replica;
    if (this.#reads >= READS_MAX) {
      replica.applyReading = true;
      this.#waitingToRead.push(replica);
      return { bytes: 0, entries: 0 };
    }
    const entries = this.#context.storage.readEntries(replicaId, logIndex(appliedIndex + 1), applyTarget, bytesMax);
    if (!(entries instanceof Promise)) return { bytes: this.#apply(replica, entries), entries: entries.length };
    this.#reads++;
    replica.applyReading = true;
    entries.then(
      (read) => this.#context.enqueue(() => this.#readDone(replica, read)),
      (error: unknown) => {
        if (replica.removed) this.#context.enqueue(() => this.#readDone(replica, []));
        else this.#context.fail(error);
      },
    );
    return { bytes: 0, entries: 0 };
  }

  #readDone(replica: GroupReplica, entries: readonly Entry[]): void {
    this.#reads--;
    replica.applyReading = false;
    for (let next = this.#waitingToRead.shift(); next !== undefined; next = this.#waitingToRead.shift()) {
      next.applyReading = false;
      this.offer(next);
    }
    if (replica.frozen || replica.removed) return;
    // A catch-up was installed while the disk was read.
    if (entries[0]!.index <= replica.appliedIndex) {
      this.offer(replica);
      return;
    }
    for (const entry of entries) {
      assert(
        isEntryIntact(replica.groupId, entry),
        `Entry ${entry.index} of group ${replica.groupId} is corrupt on disk`,
      );
    }
    this.#apply(replica, entries);
    this.offer(replica);
  }

  #apply(replica: GroupReplica, entries: readonly Entry[]): number {
    let bytes = 0;
    for (const entry of entries) {
      assert(entry.index === replica.appliedIndex + 1, 'Entries are applied in the order of the log');
      assert(entry.index <= replica.applyTarget, 'Only committed entries are applied');
      bytes += this.#applyEntry(replica, entry);
    }
    this.#context.metrics.entriesApplied += entries.length;
    this.#context.metrics.bytesApplied += bytes;
    const { core, appliedIndex } = replica;
    if (core !== undefined) {
      this.#context.step(replica, { kind: 'applied', index: appliedIndex });
      replica.evictEntries();
    }
    this.#applied(replica);
    return bytes;
  }

  #applyEntry(replica: GroupReplica, entry: Entry): number {
    const { stateMachine } = replica;
    const { index, term, kind } = entry;
    switch (kind) {
      case ENTRY_KIND.noop:
        replica.appliedIndex = index;
        replica.appliedTerm = term;
        stateMachine.advance(index, term);
        return 0;
      case ENTRY_KIND.configuration:
        replica.appliedIndex = index;
        replica.appliedTerm = term;
        replica.membershipHistory.applied(index, membershipCodec.decode(entry.payload));
        stateMachine.advance(index, term);
        return 0;
      case ENTRY_KIND.command: {
        const result = stateMachine.apply(new Command(entry, this.#context.storage, replica.replicaId));
        replica.appliedIndex = index;
        replica.appliedTerm = term;
        const proposal = replica.proposals.applied(index, term, result, (required) =>
          replica.isFlushedBy(required, index),
        );
        if (proposal !== undefined) {
          this.#context.metrics.observeCommit(this.#context.clock.monotonicMs() - proposal.proposedMs);
        }
        return payloadBytes(entry);
      }
      default:
        return unreachable(kind, 'kind of entry');
    }
  }
}

/** A leader's proposal may be in pieces, which are joined only if the state machine reads `payload`. */
class Command implements AppliedEntry {
  readonly index: LogIndex;
  readonly term: Term;
  readonly pieces: readonly Uint8Array[] | undefined;
  #payload: Uint8Array | undefined;
  readonly #storage: ReplicaStorage;
  readonly #replicaId: ReplicaId;

  constructor({ index, term, payload }: Entry, storage: ReplicaStorage, replicaId: ReplicaId) {
    this.#storage = storage;
    this.#replicaId = replicaId;
    this.index = index;
    this.term = term;
    this.pieces = payload.length > 1 ? payload : undefined;
    this.#payload = payload.length > 1 ? undefined : (payload[0] ?? NO_BYTES);
  }

  get payload(): Uint8Array {
    this.#payload ??= Buffer.concat(this.pieces!);
    return this.#payload;
  }

  keptPlace(): KeptPlace | undefined {
    return this.#storage.keptPlace(this.#replicaId, this.index);
  }
}
