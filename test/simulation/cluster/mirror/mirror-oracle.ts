/** Checks every batch and every deletion in the mirrored topic against the source. */
import { MetadataStateMachine } from '../../../../src/broker/cluster/metadata/metadata-state-machine.ts';
import { PartitionStateMachine } from '../../../../src/broker/partition/partition-state-machine.ts';
import { RecordBatch } from '../../../../src/kafka-protocol/record-batch.ts';
import { type LogRecord, readRecords } from '../../../../src/kafka-protocol/records.ts';
import { mirrorIn } from '../../../../src/std/mirror-configs.ts';
import { Violation } from '../../raft-oracle.ts';
import { KeyedHistory } from '../combined/keyed-history.ts';
import type { ConsumerView } from '../combined/read-committed.ts';
import { MIRRORED } from './mirror-plan.ts';
import type { SourceCluster } from './source-cluster.ts';

/** The key of the records that are not from the source. */
export const OWN_KEY = 'own';
const DIRECTORY = new RegExp(`^topics/${MIRRORED}-(\\d+)\\.`);

interface Copy {
  readonly partition: number;
  readonly history: KeyedHistory;
  start: number;
  /** Where the source's offsets end. */
  end: number;
}

export class MirrorOracle {
  readonly coverage = { 'mirror.gaps': 0, 'mirror.sparseBatches': 0, 'mirror.ownRecords': 0, 'mirror.compacted': 0 };
  /** These two are true once any broker has applied the change. */
  isCreated = false;
  promotedOffsets: readonly number[] | undefined;
  readonly #source: SourceCluster;
  readonly #fail: (error: unknown) => void;
  /** By Raft group. */
  readonly #copies = new Map<number, Copy>();

  constructor(source: SourceCluster, fail: (error: unknown) => void) {
    this.#source = source;
    this.#fail = fail;
  }

  /** To be called for every replica that a broker opens. */
  watch(groupId: number, machine: unknown): void {
    if (machine instanceof MetadataStateMachine) this.#watchConfigs(machine);
    const partition = machine instanceof PartitionStateMachine && DIRECTORY.exec(machine.log.directory)?.[1];
    if (!partition || this.#copies.has(groupId)) return;
    this.#copies.set(groupId, { partition: Number(partition), history: new KeyedHistory(), start: 0, end: 0 });
  }

  /** Undefined for the groups of other topics. */
  historyOf(groupId: number): KeyedHistory | undefined {
    return this.#copies.get(groupId)?.history;
  }

  copyOf(partition: number): Readonly<Copy> | undefined {
    return this.#copies.values().find((copy) => copy.partition === partition);
  }

  appended(groupId: number, baseOffset: number, bytes: Uint8Array): void {
    const copy = this.#copies.get(groupId);
    const flaw = copy && this.#flawOfBatch(copy, baseOffset, RecordBatch.at(bytes)!);
    if (flaw !== undefined) this.#fail(new Violation(`${MIRRORED}-${copy!.partition} ${flaw}`));
  }

  applied(groupId: number, { log, compaction }: PartitionStateMachine): void {
    const copy = this.#copies.get(groupId);
    if (copy === undefined) return;
    copy.start = log.startOffset;
    if (compaction.to > 0) this.coverage['mirror.compacted'] = 1;
    const { start } = this.#source.partitions[copy.partition]!;
    if (this.promotedOffsets !== undefined || copy.start <= start) return;
    const name = `${MIRRORED}-${copy.partition}`;
    this.#fail(new Violation(`${name} deletes the records before ${copy.start}, and its source begins at ${start}`));
  }

  /** What is wrong with all that a consumer has read from a partition, if anything. */
  flawOfView(partition: number, view: ConsumerView): string | undefined {
    const { history } = this.copyOf(partition)!;
    const found = new Set(view.records.map(({ offset }) => offset));
    const missing = this.#source.partitions[partition]!.committed.keys().find(
      (offset) => offset >= view.from && offset < view.to && !found.has(offset) && !history.mayBeGone(offset),
    );
    return missing === undefined ? history.flawOfView(view, view.records) : `lacks offset ${missing}`;
  }

  #watchConfigs(machine: MetadataStateMachine): void {
    const { apply } = machine;
    machine.apply = (entry) => {
      const result = apply.call(machine, entry);
      const configs = machine.image.topics.get(MIRRORED)?.configs;
      this.isCreated ||= configs !== undefined;
      this.promotedOffsets ??= configs && mirrorIn(configs)?.promotedOffsets;
      return result;
    };
  }

  #flawOfBatch(copy: Copy, baseOffset: number, batch: RecordBatch): string | undefined {
    const records = batch.isControl ? [] : readRecords(batch);
    if (`${Buffer.from(records[0]?.key ?? [])}` === OWN_KEY) {
      this.coverage['mirror.ownRecords']++;
      return this.promotedOffsets === undefined ? `takes a producer's record before its promotion` : undefined;
    }
    if (baseOffset !== copy.end) return `takes a copy at offset ${baseOffset}, after a producer's record`;
    if (batch.baseOffset !== baseOffset) return `has the source's offset ${batch.baseOffset} at ${baseOffset}`;
    if (batch.producerId !== -1 || batch.isTransactional) return `has a producer of the source at ${baseOffset}`;
    if (batch.isControl) this.coverage['mirror.gaps']++;
    else if (batch.recordCount <= batch.lastOffsetDelta) this.coverage['mirror.sparseBatches']++;
    copy.end = batch.lastOffset + 1;
    const { committed, stable } = this.#source.partitions[copy.partition]!;
    if (copy.end > stable) return `ends at ${copy.end}, and its source is decided up to ${stable}`;
    const wrong = records.find((record) => textOf(record) !== textOf(committed.get(record.offset)));
    if (wrong !== undefined) return `has a record at offset ${wrong.offset} that the source has not committed there`;
    const missing = committed
      .keys()
      .find((offset) => offset >= baseOffset && offset < copy.end && !records.some((each) => each.offset === offset));
    return missing === undefined ? undefined : `has a gap at offset ${missing}, where the source has a record`;
  }
}

function textOf(record: LogRecord | undefined): string | undefined {
  if (record === undefined) return undefined;
  const { timestamp, key, value, headers } = record;
  const parts = [key, value, ...headers.flatMap((header) => [Buffer.from(header.key), header.value])];
  return `${timestamp} ${parts.map((bytes) => bytes && Buffer.from(bytes).toString('hex'))}`;
}
