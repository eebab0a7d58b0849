/** Checks each decision about a job id or a tick in one partition, against the share group's ledger. */

import { decodePartitionCommand } from '../../../../src/broker/partition/partition-command.ts';
import type { BatchResult, PartitionStateMachine } from '../../../../src/broker/partition/partition-state-machine.ts';
import { jobIdHash } from '../../../../src/client/job-id-hash.ts';
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { decodeIdClaims } from '../../../../src/kafka-protocol/id-claims.ts';
import { JOB_HEADER } from '../../../../src/kafka-protocol/job-headers.ts';
import { RecordBatch } from '../../../../src/kafka-protocol/record-batch.ts';
import { type LogRecord, readRecords } from '../../../../src/kafka-protocol/records.ts';
import { crc32c } from '../../../../src/std/crc32c.ts';
import { Violation } from '../../raft-oracle.ts';
import type { Coverage } from '../coverage.ts';
import type { JobLedger } from './job-ledger.ts';
import type { QueueOracle } from './queue-oracle.ts';

const COUNTED = ['ids', 'takenIds', 'sweeps', 'ticks', 'cancels', 'replacements', 'successors'];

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
  readonly coverage: Coverage = Object.fromEntries(COUNTED.map((name) => [`queues.${name}`, 0]));
  /** The offset of each value that a queue has added. */
  readonly offsets = new Map<string, number>();
  readonly #options: IdOracleOptions;
  /** By the hash of key and id. */
  readonly #holders = new Map<string, Holder>();
  /** The checksums of the state, by term and index. */
  readonly #states = new Map<string, number>();
  #groupId: number | undefined;
  #applying: PartitionStateMachine | undefined;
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
      this.#applying = machine;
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
      if (change.kind === 'cancel')
        this.#cancelled(Buffer.from(change.hash).toString('latin1'), change.offset, startOffset);
      if ('batch' in change && change.batch.length > 0) this.#ticked(recordsIn(change.batch)[0]!);
    }
    if (command.kind !== 'batches' || command.ids === undefined) return;
    const { errorCode, baseOffset, isDuplicate, takenIds = [] } = (result as BatchResult[])[0]!;
    const { nowMs, claims, hasSuccessors } = command.ids;
    const records = recordsIn(command.batches);
    for (const { index, offset } of takenIds) {
      const holder = this.#holders.get(idOf(records[index]!));
      this.coverage['queues.takenIds']!++;
      const hasStarted = hasSuccessors && (this.#ledger.isLeased(offset) || this.#ledger.isDead(offset));
      const isPending = this.#isOwed(offset, startOffset) && !hasStarted && !this.#ledger.isCancelled(offset);
      if (holder?.offset !== offset || (nowMs >= holder.untilMs && !isPending))
        this.#fail(`A job is dropped as a duplicate of offset ${offset}, which does not hold its id`);
    }
    if (errorCode !== ErrorCode.NONE || isDuplicate) return;
    for (const { index, windowMs, replaces } of decodeIdClaims(claims)) {
      const id = idOf(records[index]!);
      const offset = baseOffset + index;
      const earlier = this.#holders.get(id);
      const isInWindow = this.#options.hasSteadyClocks && nowMs + 1000 < (earlier?.untilMs ?? 0);
      const stage = earlier && this.#stageOf(earlier, startOffset);
      const isFree = stage === 'pending' ? replaces : !isInWindow && (stage !== 'running' || hasSuccessors);
      if (!isFree) this.#fail(`Offset ${offset} is stored while offset ${earlier!.offset} holds its id`);
      if (earlier !== undefined) this.#succeed(earlier, offset, replaces, startOffset);
      this.#holders.set(id, { offset, untilMs: windowMs && nowMs + windowMs, hasFinished: false });
      this.coverage['queues.ids']!++;
    }
  }

  get #ledger(): JobLedger {
    return this.#options.queues.ledgerOf(`${this.#options.topic}-0`)!;
  }

  /** A retried job may have lost its row in the meantime. If not, it is pending. */
  #stageOf({ offset, hasFinished }: Holder, startOffset: number): 'pending' | 'running' | 'ended' | 'retried' {
    const ledger = this.#ledger;
    if (hasFinished) return this.#isOwed(offset, startOffset) ? 'retried' : 'ended';
    if (ledger.isLeased(offset)) return 'running';
    return ledger.isDead(offset) || ledger.isCancelled(offset) ? 'ended' : 'pending';
  }

  #succeed(earlier: Holder, offset: number, replaces: boolean, startOffset: number): void {
    const { predecessors } = this.#ledger;
    const stage = this.#stageOf(earlier, startOffset);
    const predecessor = stage === 'running' ? earlier.offset : predecessors.get(earlier.offset);
    if (predecessor !== undefined && stage !== 'retried') predecessors.set(offset, predecessor);
    if (stage === 'running') this.coverage['queues.successors']!++;
    if (replaces && this.#cancel(earlier, startOffset)) this.coverage['queues.replacements']!++;
  }

  #cancelled(id: string, offset: number, startOffset: number): void {
    const holder = this.#holders.get(id);
    if (holder === undefined) return;
    const { predecessors } = this.#ledger;
    const predecessor = predecessors.get(holder.offset);
    if (offset === predecessor) this.#cancel(started(offset), startOffset);
    if (offset !== holder.offset || !this.#cancel(holder, startOffset)) return;
    this.coverage['queues.cancels']!++;
    if (this.#ledger.isLeased(offset)) return;
    if (predecessor !== undefined && this.#ledger.isLeased(predecessor)) this.#holders.set(id, started(predecessor));
    else this.#holders.delete(id);
  }

  /** The partition decides about a retried job, and must agree about any other. */
  #cancel(holder: Holder, startOffset: number): boolean {
    const { offset } = holder;
    const ledger = this.#ledger;
    const isStored = this.#isCancelledInState(offset);
    const stage = this.#stageOf(holder, startOffset);
    if (stage === 'ended' || (stage === 'retried' && !isStored)) return false;
    if (!isStored) this.#fail(`Offset ${offset} is not cancelled`);
    ledger.cancel(offset);
    const predecessor = ledger.predecessors.get(offset);
    if (predecessor !== undefined && this.#isCancelledInState(predecessor)) ledger.cancel(predecessor);
    return true;
  }

  #isCancelledInState(offset: number): boolean {
    return this.#applying!.jobs.cancelled.offsets.at(offset) === true;
  }

  /** What a queue has said about a job must be so. */
  checkCancel(offset: number): void {
    if (!this.#ledger.isCancelled(offset)) this.#fail(`A queue says that it has cancelled offset ${offset}`);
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

  /** A job that is deleted while it runs still has its lease. */
  #isOwed(offset: number, startOffset: number): boolean {
    return (offset >= startOffset || this.#ledger.isLeased(offset)) && this.#ledger.isOwed(offset);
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
  return jobIdHash(headerOf(record, JOB_HEADER.id), record.key);
}

function started(offset: number): Holder {
  return { offset, untilMs: 0, hasFinished: false };
}
