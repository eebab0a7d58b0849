/**
 * Writes and reads one replica's checkpoints, and tracks which is durable. Files are complete before a checkpoint
 * references them, and are kept as long as a restart could use that checkpoint.
 */
import type { StateCheckpoint } from '../../raft/state-machine.ts';
import { assert } from '../../std/assert.ts';
import type { LogIndex, Term } from '../../std/brands.ts';
import { crc32c } from '../../std/crc32c.ts';
import { DiskError } from '../../std/disk.ts';
import { PartitionDamageError } from './log/partition-damage-error.ts';
import type { LogCut, SegmentedLog } from './log/segmented-log.ts';
import {
  type CompactedLog,
  decodePartitionCheckpoint,
  decodePartitionState,
  encodePartitionCheckpoint,
  encodePartitionState,
  NOTHING_COMPACTED,
  type PartitionCheckpoint,
  type PartitionState,
  type StateFileReference,
  stateFileFor,
} from './partition-checkpoint.ts';

interface CheckpointedLog {
  readonly index: number;
  readonly localStartOffset: number;
  readonly compacted: CompactedLog;
  readonly payload?: Uint8Array;
}

export class PartitionCheckpoints {
  readonly #log: SegmentedLog;
  readonly #replicaId: number;
  #stateFile: StateFileReference | undefined;
  /** Kept across checkpoints with inline state. */
  #lastFileName: string | undefined;
  /** Not yet durable checkpoints at the newest index, oldest first. Compaction creates several per index. */
  #pending: ({ readonly number: number } & CheckpointedLog)[] = [];
  #durable: CheckpointedLog = { index: 0, localStartOffset: 0, compacted: NOTHING_COMPACTED };

  constructor(log: SegmentedLog, replicaId: number) {
    this.#log = log;
    this.#replicaId = replicaId;
  }

  get durable(): CheckpointedLog {
    return this.#durable;
  }

  get stateFileName(): string | undefined {
    return this.#stateFile?.name;
  }

  /** `state` and `cut` must both be current. */
  async write(
    cut: LogCut,
    { index, term }: { readonly index: LogIndex; readonly term: Term },
    state: Omit<PartitionState, 'segments'>,
  ): Promise<StateCheckpoint> {
    const { files } = this.#log;
    const number = files.beginCheckpoint();
    await this.#log.writeOut(cut);
    const segments = await this.#log.sync(cut);
    const bytes = encodePartitionState({ ...state, segments });
    const previous = this.#stateFile;
    this.#lastFileName = previous?.name ?? this.#lastFileName;
    const reference = stateFileFor(bytes, index, this.#lastFileName);
    if (reference !== undefined) await files.writeStateFile(reference.name, bytes);
    if (previous !== undefined) files.willRemoveState(previous.name);
    this.#stateFile = reference;
    await files.syncNames();
    const payload = encodePartitionCheckpoint({
      replicaId: this.#replicaId,
      index,
      term,
      state: reference === undefined ? { kind: 'inline', bytes } : { kind: 'file', ...reference },
    });
    this.#pending = this.#pending.filter((earlier) => earlier.index === index);
    this.#pending.push({ index, number, localStartOffset: cut.localStartOffset, compacted: state.compacted, payload });
    return { index, term, payload };
  }

  didBecomeDurable(index: LogIndex, whenCopied: (done: () => void) => void): void {
    if (this.#pending[0]?.index !== index) return;
    const durable = this.#pending.shift()!;
    this.#durable = durable;
    whenCopied(() => {
      this.#log.files.checkpointDurable(durable.number);
      this.#log.removeObsoleteSoon();
    });
  }

  async read(checkpoint: StateCheckpoint): Promise<PartitionState> {
    const decoded = decodePartitionCheckpoint(checkpoint.payload);
    assert(decoded.replicaId === this.#replicaId, `The checkpoint belongs to another replica: ${decoded.replicaId}`);
    assert(
      decoded.index === checkpoint.index && decoded.term === checkpoint.term,
      'The checkpoint has the wrong index or term',
    );
    return decodePartitionState(await this.#readState(decoded.state));
  }

  /** Call after restoring the log and state. Pass undefined if there was no checkpoint. */
  didRestore(restored: CheckpointedLog | undefined): void {
    if (restored === undefined) this.#stateFile = undefined;
    else this.#durable = restored;
  }

  /** Verifies the last checkpoint's state file, if any. Returns the problem, or undefined. */
  async stateFlaw(): Promise<string | undefined> {
    const file = this.#stateFile;
    if (file === undefined) return undefined;
    let flaw: string | undefined;
    try {
      const bytes = await this.#log.files.readStateFile(file.name, file.sizeBytes);
      if (crc32c(bytes) !== file.checksum) flaw = `${file.name} does not match its checksum`;
    } catch (error) {
      if (error instanceof PartitionDamageError) flaw = error.message;
      // A newer checkpoint may have removed the file during the read.
      else if (!(error instanceof DiskError)) throw error;
    }
    return this.#stateFile === file && !this.#log.isClosed ? flaw : undefined;
  }

  async #readState(state: PartitionCheckpoint['state']): Promise<Uint8Array> {
    if (state.kind === 'inline') return state.bytes;
    const bytes = await this.#log.files.readStateFile(state.name, state.sizeBytes);
    if (bytes.length !== state.sizeBytes || crc32c(bytes) !== state.checksum) {
      throw new PartitionDamageError(`${this.#log.directory}/${state.name}`, 'the state does not match its checksum');
    }
    this.#stateFile = state;
    return bytes;
  }
}
