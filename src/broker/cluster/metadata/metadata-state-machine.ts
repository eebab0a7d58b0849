/**
 * Applies committed metadata commands to an immutable image that the whole broker reads. One instance lives as long as
 * the broker, even before the local metadata replica exists.
 */

import { CatchUpDataError } from '../../../raft/catch-up-data-error.ts';
import { StateDamageError } from '../../../raft/state-damage-error.ts';
import type {
  AppliedEntry,
  CatchUpSource,
  CatchUpStream,
  StateCheckpoint,
  StateMachine,
} from '../../../raft/state-machine.ts';
import { assert } from '../../../std/assert.ts';
import { type LogIndex, logIndex, type Term, term } from '../../../std/brands.ts';
import type { Disk } from '../../../std/disk.ts';
import type { Timers } from '../../../std/environment.ts';
import { FLOOR_LEVEL, HIGHEST_FEATURE_LEVEL } from '../../../std/feature-level.ts';
import { finishInTurns } from '../../../std/steps.ts';
import type { ApplyResult } from '../changes/applied.ts';
import { applyMetadataCommand } from './apply-metadata-command.ts';
import { MetadataCheckpointFiles } from './metadata-checkpoint.ts';
import { decodeMetadataCommand } from './metadata-command.ts';
import { MetadataState } from './metadata-state.ts';
import { decodeMetadataState, encodeMetadataState, isMetadataStateIntact } from './metadata-state-codec.ts';
import { encodeSecurity, isSecurityLoaded, loadSecurity } from './security-state.ts';

const CATCH_UP_PIECE_BYTES = 1 << 20;
/** Bounds the memory that a peer can make this broker use. 100,000 partitions take about 15 MB. */
const CATCH_UP_BYTES_MAX = 256 << 20;
/** These entries are small, but each takes longer to replay as the registry grows. */
const SCHEMA_CHANGES_REPLAYED_MAX = 1_000;

export interface MetadataStateMachineOptions {
  readonly clusterId: string;
  readonly disk: Disk;
  readonly timers: Timers;
  /** Where large checkpoints go, relative to the data directory; default `metadata`. */
  readonly directory?: string;
  readonly inlineBytesMax?: number;
  /** Defaults to the highest level that this version supports. */
  readonly highestFeatureLevel?: number;
}

export class MetadataStateMachine implements StateMachine {
  readonly isReadOnFollowers = true;
  /** The lowest feature level at which this broker works. It is lower only for a test's stand-in for an old release. */
  readonly floorLevel: number;
  readonly #timers: Timers;
  readonly #files: MetadataCheckpointFiles;
  readonly #listeners = new Set<(image: MetadataState) => void>();
  readonly #highestFeatureLevel: number;
  #state: MetadataState;
  #bytesSinceCheckpoint = 0;
  #checkpointedSchemaRevision = 0;
  #isNotifying = false;
  #isLoading = false;
  /** Set by ClusterController. Called when the metadata group's role, leader or readiness changes. */
  leadershipChanged: () => void = () => {};

  constructor(options: MetadataStateMachineOptions) {
    this.#timers = options.timers;
    this.#files = new MetadataCheckpointFiles(
      options.disk,
      options.directory ?? 'metadata',
      options.inlineBytesMax === undefined ? {} : { inlineBytesMax: options.inlineBytesMax },
    );
    this.#highestFeatureLevel = options.highestFeatureLevel ?? HIGHEST_FEATURE_LEVEL;
    this.floorLevel = Math.min(FLOOR_LEVEL, this.#highestFeatureLevel);
    this.#state = MetadataState.initial(options.clusterId);
  }

  get image(): MetadataState {
    return this.#state;
  }

  get isBelowFloor(): boolean {
    return this.#state.featureLevel < this.floorLevel;
  }

  /** Called once per loop turn after the image changed, with the newest one. Returns the unsubscribe function. */
  onImageChanged(listener: (image: MetadataState) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  apply(entry: AppliedEntry): ApplyResult {
    const applied = applyMetadataCommand(this.#state, decodeMetadataCommand(entry.payload, this.#highestFeatureLevel));
    this.#bytesSinceCheckpoint += entry.payload.length;
    this.#moveTo(applied.state, entry.index, entry.term);
    return applied.result;
  }

  advance(index: LogIndex, atTerm: Term): void {
    this.#moveTo(this.#state, index, atTerm);
  }

  async restore(checkpoint: StateCheckpoint | undefined): Promise<void> {
    // The replica is new, or restoring its checkpoint failed without changing the state.
    if (checkpoint === undefined) return this.#files.discard();
    const bytes = await this.#files.load(checkpoint.payload);
    if (!isMetadataStateIntact(bytes)) throw new StateDamageError('The cluster metadata state is corrupt');
    this.#replace(decodeMetadataState(bytes, this.#highestFeatureLevel), checkpoint.index);
  }

  async checkpoint(): Promise<StateCheckpoint> {
    const state = this.#state;
    const bytesBefore = this.#bytesSinceCheckpoint;
    await finishInTurns(encodeSecurity(state.security), this.#timers);
    const payload = await this.#files.save(encodeMetadataState(state), state.appliedIndex);
    this.#bytesSinceCheckpoint -= bytesBefore;
    this.#checkpointedSchemaRevision = state.schemas.revision;
    return { index: logIndex(state.appliedIndex), term: term(state.appliedTerm), payload };
  }

  checkpointDurable(index: LogIndex): void {
    this.#files.durable(index);
  }

  bytesSinceCheckpoint(): number {
    const schemaChanges = this.#state.schemas.revision - this.#checkpointedSchemaRevision;
    return schemaChanges >= SCHEMA_CHANGES_REPLAYED_MAX ? Number.MAX_SAFE_INTEGER : this.#bytesSinceCheckpoint;
  }

  /** Empty, because a snapshot transfer always carries the whole state. */
  catchUpPosition(): Uint8Array {
    return new Uint8Array(0);
  }

  async openCatchUp(): Promise<CatchUpSource> {
    const state = this.#state;
    await finishInTurns(encodeSecurity(state.security), this.#timers);
    const bytes = encodeMetadataState(state);
    let sent = 0;
    return {
      index: logIndex(state.appliedIndex),
      term: term(state.appliedTerm),
      next: () => {
        if (sent >= bytes.length) return Promise.resolve(undefined);
        const piece = bytes.subarray(sent, sent + CATCH_UP_PIECE_BYTES);
        sent += piece.length;
        return Promise.resolve(piece);
      },
      close: () => Promise.resolve(),
    };
  }

  async installCatchUp(source: CatchUpStream): Promise<StateCheckpoint> {
    const pieces: Uint8Array[] = [];
    let sizeBytes = 0;
    for await (const piece of source.pieces()) {
      sizeBytes += piece.length;
      if (sizeBytes > CATCH_UP_BYTES_MAX) {
        throw new CatchUpDataError(`The metadata snapshot is larger than ${CATCH_UP_BYTES_MAX} bytes`);
      }
      pieces.push(piece);
    }
    const bytes = Buffer.concat(pieces);
    if (!isMetadataStateIntact(bytes)) throw new CatchUpDataError('The metadata snapshot is truncated or corrupt');
    const state = decodeMetadataState(bytes, this.#highestFeatureLevel);
    const payload = await this.#files.save(bytes, state.appliedIndex);
    assert(state.appliedTerm === source.term, "The metadata snapshot's term differs from the announced one");
    this.#replace(state, source.index);
    this.#bytesSinceCheckpoint = 0;
    return { index: source.index, term: source.term, payload };
  }

  close(): Promise<void> {
    this.#listeners.clear();
    return Promise.resolve();
  }

  destroy(): Promise<void> {
    return this.#files.destroy();
  }

  #replace(state: MetadataState, index: number): void {
    assert(
      state.clusterId === this.#state.clusterId,
      `The metadata belongs to cluster ${state.clusterId}, not ${this.#state.clusterId}`,
    );
    assert(state.appliedIndex === index, `The metadata state has index ${state.appliedIndex} instead of ${index}`);
    this.#state = state;
    this.#checkpointedSchemaRevision = state.schemas.revision;
    this.#loadSoon();
    this.#notifySoon();
  }

  #moveTo(state: MetadataState, index: LogIndex, atTerm: Term): void {
    assert(index > this.#state.appliedIndex, `Metadata entry ${index} is applied after ${this.#state.appliedIndex}`);
    this.#state = state.with({ appliedIndex: index, appliedTerm: atTerm });
    this.#loadSoon();
    this.#notifySoon();
  }

  /** Decodes the users, ACLs and quotas of a restore or a checkpoint, before a reader needs them all at once. */
  #loadSoon(): void {
    if (this.#isLoading || isSecurityLoaded(this.#state.security)) return;
    this.#isLoading = true;
    this.#timers.soon(() => {
      this.#isLoading = false;
      loadSecurity(this.#state.security).next();
      this.#loadSoon();
    });
  }

  #notifySoon(): void {
    if (this.#isNotifying) return;
    this.#isNotifying = true;
    this.#timers.soon(() => {
      this.#isNotifying = false;
      for (const listener of [...this.#listeners]) listener(this.#state);
    });
  }
}
