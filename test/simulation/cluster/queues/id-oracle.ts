/** Checks each decision about a job id or a tick in one partition, against the share group's ledger. */
import { decodePartitionCommand } from '../../../../src/broker/partition/partition-command.ts';
import type { BatchResult, PartitionStateMachine } from '../../../../src/broker/partition/partition-state-machine.ts';
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { decodeIdClaims } from '../../../../src/kafka-protocol/id-claims.ts';
import { JOB_HEADER } from '../../../../src/kafka-protocol/job-headers.ts';
import { RecordBatch } from '../../../../src/kafka-protocol/record-batch.ts';
import { type LogRecord, readRecords } from '../../../../src/kafka-protocol/records.ts';
import { crc32c } from '../../../../src/std/crc32c.ts';
import { Violation } from '../../raft-oracle.ts';
import type { Coverage } from '../coverage.ts';
import type { QueueOracle } from './queue-oracle.ts';

interface Holder {
  readonly offset: number;
  readonly untilMs: number;
  /** It stays true if the job is retried, because the id may have been given up meanwhile. */
  hasFinished: boolean;
}

export interface IdOracleOptions {
  readonly topic: string;
  readonly queues: QueueOracle;
  /** A large step back of the clocks repeats ticks. */
  readonly hasSteadyClocks: boolean;
  readonly fail: (error: unknown) => void;
}

export class IdOracle {
  readonly coverage: Coverage = { 'queues.ids': 0, 'queues.takenIds': 0, 'queues.sweeps': 0, 'queues.ticks': 0 };
  /** The offset of each value that a queue has added. */
  readonly offsets = new Map<string, number>();
  readonly #options: IdOracleOptions;
  /** By key and id. */
  readonly #holders = new Map<string, Holder>();
  /** The checksums of the state, by term and index. */
  readonly #states = new Map<string, number>();
  #groupId: number | undefined;
  #index = 0;
  #lastTickMs = 0;

  constructor(options: IdOracleOptions) {
    this.#options = options;
  }

  /** To be called after the queue's oracle has begun to watch the replica. */
  watch(groupId: number, machine: PartitionStateMachine): void {
    if (!machine.log.directory.startsWith(`topics/${this.#options.topic}-0.`)) return;
    this.#groupId = groupId;
    const { apply } = machine;
    machine.apply = (entry) => {
      const result = apply.call(machine, entry);
      const position = `${entry.term} ${entry.index}`;
      const checksum = crc32c(Buffer.concat(machine.jobs.encode() ?? []));
      if ((this.#states.get(position) ?? checksum) !== checksum)
        this.#fail(`The replicas differ in their job ids or schedules at index ${entry.index}`);
      this.#states.set(position, checksum);
      if (entry.index > this.#index) this.#firstApplied(entry.payload, result, machine.log.startOffset);
      this.#index = Math.max(this.#index, entry.index);
      return result;
    };
  }

  #firstApplied(payload: Uint8Array, result: unknown, startOffset: number): void {
    const command = decodePartitionCommand(payload);
    for (const holder of this.#holders.values()) holder.hasFinished ||= !this.#isOwed(holder.offset, startOffset);
    if (command.kind === 'job' && result === ErrorCode.NONE) {
      const { change } = command;
      if (change.kind === 'sweepIds') this.coverage['queues.sweeps']!++;
      if ('batch' in change && change.batch.length > 0) this.#ticked(recordsIn(change.batch)[0]!);
    }
    if (command.kind !== 'batches' || command.ids === undefined) return;
    const { errorCode, baseOffset, isDuplicate, takenIds = [] } = (result as BatchResult[])[0]!;
    const { nowMs, claims } = command.ids;
    const records = recordsIn(command.batches);
    for (const { index, offset } of takenIds) {
      const holder = this.#holders.get(idOf(records[index]!));
      this.coverage['queues.takenIds']!++;
      if (holder?.offset !== offset || (nowMs >= holder.untilMs && !this.#isOwed(offset, startOffset)))
        this.#fail(`A job is dropped as a duplicate of offset ${offset}, which does not hold its id`);
    }
    if (errorCode !== ErrorCode.NONE || isDuplicate) return;
    for (const { index, windowMs } of decodeIdClaims(claims)) {
      const id = idOf(records[index]!);
      const earlier = this.#holders.get(id);
      if (earlier && (!earlier.hasFinished || (this.#options.hasSteadyClocks && nowMs + 1000 < earlier.untilMs)))
        this.#fail(`Offset ${baseOffset + index} is stored while offset ${earlier.offset} holds its id`);
      this.#holders.set(id, { offset: baseOffset + index, untilMs: windowMs && nowMs + windowMs, hasFinished: false });
      this.coverage['queues.ids']!++;
    }
  }

  appended(groupId: number, baseOffset: number, bytes: Uint8Array): void {
    if (groupId !== this.#groupId) return;
    const batch = RecordBatch.at(bytes)!;
    for (const [at, { value }] of (batch.isControl ? [] : readRecords(batch)).entries()) {
      const text = `${Buffer.from(value ?? [])}`;
      if (!text.startsWith('added ')) continue;
      if (this.offsets.has(text)) this.#fail(`The job "${text}" is stored twice`);
      this.offsets.set(text, baseOffset + at);
    }
  }

  #ticked(record: LogRecord): void {
    const tickMs = Number(headerOf(record, JOB_HEADER.tick));
    if (this.#options.hasSteadyClocks && tickMs <= this.#lastTickMs)
      this.#fail(`The tick at ${tickMs} adds a second job`);
    const hasPrevious = record.headers.some(({ key }) => key === JOB_HEADER.previousTick);
    if (hasPrevious && Number(headerOf(record, JOB_HEADER.previousTick)) !== this.#lastTickMs)
      this.#fail(`The job of the tick at ${tickMs} does not name the tick of the previous job`);
    this.#lastTickMs = tickMs;
    this.coverage['queues.ticks']!++;
  }

  #isOwed(offset: number, startOffset: number): boolean {
    let isOwed = false;
    this.#options.queues.check(`${this.#options.topic}-0`, offset, (ledger) => {
      isOwed = offset >= startOffset && ledger.isOwed(offset);
      return undefined;
    });
    return isOwed;
  }

  #fail(what: string): void {
    this.#options.fail(new Violation(what));
  }
}

function recordsIn(bytes: Uint8Array): LogRecord[] {
  return readRecords(RecordBatch.at(bytes)!);
}

function headerOf({ headers }: LogRecord, name: string): string {
  return `${Buffer.from(headers.find(({ key }) => key === name)!.value!)}`;
}

function idOf(record: LogRecord): string {
  return `${Buffer.from(record.key ?? [])} ${headerOf(record, JOB_HEADER.id)}`;
}
