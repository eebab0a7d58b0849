/**
 * A partition's state machine on a simulated disk, and entries for it. Shared by the tests of src/broker/partition.
 */

import { type CleaningOutcome, cleanLog } from '../../src/broker/partition/compaction/clean-log.ts';
import { cleaningRoom } from '../../src/broker/partition/compaction/cleaning-room.ts';
import type { PartitionDamageError } from '../../src/broker/partition/log/partition-damage-error.ts';
import {
  createPartitionResources,
  type PartitionResources,
} from '../../src/broker/partition/log/partition-resources.ts';
import type { LogSettings } from '../../src/broker/partition/log/segmented-log.ts';
import { storedBaseOffset, storedNextOffset, storedSizeBytes } from '../../src/broker/partition/log/stored-batch.ts';
import { encodeBatchesHeader, encodeMoveLogStart } from '../../src/broker/partition/partition-command.ts';
import type { PartitionExtension } from '../../src/broker/partition/partition-extension.ts';
import { PartitionStateMachine } from '../../src/broker/partition/partition-state-machine.ts';
import { type BatchOptions, encodeRecordBatch } from '../../src/kafka-protocol/records.ts';
import type { StateCheckpoint } from '../../src/raft/state-machine.ts';
import { logIndex, term } from '../../src/std/brands.ts';
import type { Clock } from '../../src/std/environment.ts';
import { Pace } from '../../src/std/pace.ts';
import { WORK_SIZES } from '../../src/std/work-budgets.ts';
import { SimulatedTime } from '../simulation/simulated-clock.ts';
import { SimulatedDisk } from '../simulation/simulated-disk.ts';

const COMPACTION_ROUNDS_MAX = 500;

export interface TestBatch {
  readonly records?: number;
  readonly valueBytes?: number;
  readonly timestampMs?: number;
  readonly options?: BatchOptions;
}

export function testBatch(batch: TestBatch = {}): Uint8Array {
  const { records = 1, valueBytes = 20, timestampMs = 1_000, options = {} } = batch;
  return encodeRecordBatch(
    Array.from({ length: records }, (_, index) => ({
      timestamp: timestampMs + index,
      value: Buffer.alloc(valueBytes, index + 65),
    })),
    options,
  );
}

export function batchesCommand(batches: readonly Uint8Array[], timeMs = -1): Uint8Array {
  return Buffer.concat([encodeBatchesHeader(timeMs, batches.length), ...batches]);
}

export const moveLogStartCommand = (to: number): Uint8Array => encodeMoveLogStart(-1, to);

export interface StoredBatch {
  readonly baseOffset: number;
  readonly nextOffset: number;
  readonly bytes: Uint8Array;
}

/** Cuts pieces of a log into its batches. */
export function splitBatches(pieces: readonly Uint8Array[]): StoredBatch[] {
  const batches: StoredBatch[] = [];
  for (const piece of pieces) {
    for (let at = 0; at < piece.length; at += storedSizeBytes(piece, at)) {
      const bytes = piece.slice(at, at + storedSizeBytes(piece, at));
      batches.push({ baseOffset: storedBaseOffset(bytes, 0), nextOffset: storedNextOffset(bytes, 0), bytes });
    }
  }
  return batches;
}

export interface FixtureOptions {
  readonly seed?: number;
  readonly settings?: Partial<LogSettings>;
  readonly tailBytesMax?: number;
  readonly filesMax?: number;
  readonly catchUpFreeBytesMin?: number;
  readonly sizes?: Partial<typeof WORK_SIZES>;
  readonly replicaId?: number;
  readonly time?: SimulatedTime;
  readonly platter?: SimulatedDisk;
  readonly extension?: () => PartitionExtension;
}

/** One replica on one disk; the process can end and start again. */
export class PartitionFixture {
  readonly time: SimulatedTime;
  readonly platter: SimulatedDisk;
  readonly options: FixtureOptions;
  settings: LogSettings;
  /** The timestamp for new records and commands. */
  stampMs: (clock: Clock) => number | undefined = (clock) => Math.round(clock.wallMs());
  failures: Error[] = [];
  damages: PartitionDamageError[] = [];
  resources!: PartitionResources;
  stateMachine!: PartitionStateMachine;

  constructor(options: FixtureOptions = {}) {
    this.options = options;
    this.time = options.time ?? new SimulatedTime();
    this.platter = options.platter ?? new SimulatedDisk(this.time, { seed: options.seed ?? 0 });
    this.settings = { segmentBytes: 1 << 30, segmentMs: 2 ** 40, indexIntervalBytes: 4096, ...options.settings };
  }

  /** Runs the compaction that applied commands call for. Returns false if it has to start over. */
  async compact(tableBytes = 100_000): Promise<boolean> {
    return (await this.tryToCompact({ tableBytes })).kind === 'done';
  }

  /** `checkpoint` is called when files were replaced. */
  async tryToCompact({
    tableBytes = 100_000,
    freeMinBytes = 0,
    checkpoint = (): void => {},
  }): Promise<CleaningOutcome> {
    const { stateMachine, time } = this;
    let rounds = 0;
    const tools = {
      timers: time,
      pace: new Pace({ clock: time, timers: time }, 1e12),
      tableBytes,
      counters: { readBytes: 0, removedBytes: 0 },
      recordPriceBytes: () => 0,
      newSecret: () => {
        if (++rounds > COMPACTION_ROUNDS_MAX) throw new Error('A compaction does not come to its end');
        return new Uint8Array(16);
      },
      isStopped: () => false,
      room: async () => cleaningRoom({ ...(await this.resources.disk.space()), freeMinBytes, isShort: false }),
      checkpoint,
      budgets: this.resources.budgets,
      onProgress: () => undefined,
    };
    for (let task = stateMachine.compactionTask(); task !== undefined; task = stateMachine.compactionTask()) {
      const outcome = await time.settle(cleanLog(stateMachine.log, task, tools));
      if (outcome.kind === 'interrupted' || outcome.kind === 'noRoom') return outcome;
      stateMachine.didCompact(task, outcome.kind === 'passed' ? outcome.to : task.to);
      if (outcome.kind === 'done') break;
    }
    return { kind: 'done' };
  }

  /** Starts a new process on the existing disk, and restores `checkpoint`. */
  async start(checkpoint?: StateCheckpoint): Promise<PartitionStateMachine> {
    await this.time.settle(this.launch(checkpoint));
    return this.stateMachine;
  }

  /** Like {@link start}, but the caller advances the simulated time. */
  launch(checkpoint?: StateCheckpoint): Promise<void> {
    const machineTime = this.time.machine();
    this.resources = createPartitionResources({
      disk: this.platter.mount(machineTime),
      clock: machineTime,
      timers: machineTime,
      watchReturnedPage: (page) => page.fill(0xdb),
      stampMs: () => this.stampMs(machineTime),
      onFailure: (error) => this.failures.push(error),
      onDamage: (error) => this.damages.push(error),
      ...(this.options.tailBytesMax === undefined ? {} : { tailBytesMax: this.options.tailBytesMax }),
      ...(this.options.filesMax === undefined ? {} : { filesMax: this.options.filesMax }),
      budgets: { ...WORK_SIZES, ...this.options.sizes, filled: () => undefined },
      whenCopied: (done) => done(),
      deletions: { writeSoon() {}, async write() {} },
      catchUpFreeBytesMin: this.options.catchUpFreeBytesMin ?? 0,
    });
    this.stateMachine = new PartitionStateMachine({
      resources: this.resources,
      topic: 'orders',
      partition: 3,
      replicaId: this.options.replicaId ?? 7,
      settings: () => this.settings,
      ...(this.options.extension === undefined ? {} : { extension: this.options.extension() }),
    });
    return this.stateMachine.restore(checkpoint);
  }

  apply(payload: Uint8Array, entryTerm = 1): unknown {
    return this.stateMachine.apply({
      index: logIndex(this.stateMachine.appliedIndex + 1),
      term: term(entryTerm),
      payload,
    });
  }

  /** The state that a backup stores for a partition without a coordinator. */
  capture(): { readonly state: Uint8Array; readonly logStartOffset: number } {
    const { state, logStartOffset } = this.stateMachine.capture();
    if (typeof state === 'function') throw new Error('The state of a coordinator is encoded in steps');
    return { state, logStartOffset };
  }

  checkpoint(): Promise<StateCheckpoint> {
    return this.time.settle(this.stateMachine.checkpoint());
  }

  /** All batches of the log, read through reads of `maxBytes`. */
  async readAll(maxBytes = 100_000): Promise<StoredBatch[]> {
    const { log } = this.stateMachine;
    const batches: StoredBatch[] = [];
    for (let offset = log.startOffset; offset < log.endOffset;) {
      const result = log.read(offset, maxBytes, true);
      const read = result instanceof Promise ? await this.time.settle(result) : result;
      if (read === undefined || read.sizeBytes === 0) throw new Error(`Nothing was read at offset ${offset}`);
      batches.push(...splitBatches(read.pieces));
      offset = read.nextOffset;
    }
    return batches;
  }
}
