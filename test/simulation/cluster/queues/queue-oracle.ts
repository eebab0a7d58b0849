/** Follows the logs of a share group's topics and of its dead-letter topic, and checks each step. */

import type { PartitionState } from '../../../../src/broker/partition/partition-checkpoint.ts';
import type { PartitionStateMachine } from '../../../../src/broker/partition/partition-state-machine.ts';
import { sizeOf } from '../../../../src/broker/partition/shares/offset-ranges.ts';
import { PartitionShares } from '../../../../src/broker/partition/shares/partition-shares.ts';
import type { Settlement } from '../../../../src/broker/partition/shares/settlement.ts';
import { decodeShareChange, type ShareChange } from '../../../../src/broker/partition/shares/share-command.ts';
import { DEAD_LETTER_HEADER } from '../../../../src/kafka-protocol/dead-letter-headers.ts';
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { RecordBatch } from '../../../../src/kafka-protocol/record-batch.ts';
import { readRecords } from '../../../../src/kafka-protocol/records.ts';
import { crc32c } from '../../../../src/std/crc32c.ts';
import { Violation } from '../../raft-oracle.ts';
import type { Coverage } from '../coverage.ts';
import { type BrokerClocks, HOUR_MS } from './broker-clocks.ts';
import { JobLedger, type Position } from './job-ledger.ts';
import type { LimitChecks } from './limit-checks.ts';
import { DEAD_LETTERS, DELAYED, QUEUE_GROUP, type QueueRules } from './queue-plan.ts';

const OUTCOMES = ['accepted', 'skipped', 'archived', 'released', 'rejected', 'exhausted', 'leased', 'returned'];
const DIRECTORY = /^topics\/((.+)-\d+)\.\d+$/;

export interface QueueOracleOptions {
  readonly topics: readonly string[];
  readonly rules: QueueRules;
  /** The backoff can only be checked if no leader's clock is ever set back. */
  readonly hasSteadyClocks: boolean;
  readonly clocks: BrokerClocks;
  readonly limitChecks?: LimitChecks | undefined;
  readonly fail: (error: unknown) => void;
}

export class QueueOracle {
  rules: QueueRules;
  /** A further check, which returns the problem. */
  checkSettlement: ((name: string, offset: number, settlement: Settlement) => string | undefined) | undefined;
  readonly coverage: Coverage = {};
  /** Undefined if the group has no limits. */
  readonly limitChecks: LimitChecks | undefined;
  readonly #options: QueueOracleOptions;
  /** By the name of the partition, such as `jobs-0`. */
  readonly #ledgers = new Map<string, JobLedger>();
  /** By Raft group. */
  readonly #names = new Map<number, string>();
  /** The checksums of the share state, by name and index. */
  readonly #states = new Map<string, number>();

  constructor(options: QueueOracleOptions) {
    this.#options = options;
    this.rules = options.rules;
    this.limitChecks = options.limitChecks;
    for (const name of [...OUTCOMES, 'letters', 'points', 'deferred', 'promoted', 'marks'])
      this.coverage[`queues.${name}`] = 0;
  }

  /** To be called for every replica that a broker opens. */
  watch(groupId: number, machine: PartitionStateMachine): void {
    const [, name = '', topic = ''] = DIRECTORY.exec(machine.log.directory) ?? [];
    if (topic !== DEAD_LETTERS && !this.#options.topics.includes(topic)) return;
    const ledger = this.#ledgers.get(name) ?? new JobLedger(() => this.rules, this.#options.clocks);
    const { apply, advance } = machine;
    this.#ledgers.set(name, ledger);
    this.#names.set(groupId, name);
    machine.apply = (entry) => {
      const { index, term, payload } = entry;
      const result = apply.call(machine, entry);
      if (index > ledger.position.index) {
        ledger.position = { index, term };
        const change = result === ErrorCode.NONE ? decodeShareChange(payload) : undefined;
        this.#applied(name, machine, change?.groupId === QUEUE_GROUP ? change : undefined);
      }
      const checksum = crc32c(machine.shares.encode());
      if ((this.#states.get(`${name} ${index}`) ?? checksum) !== checksum)
        this.#fail(`The replicas of ${name} differ in their share state at index ${index}`);
      this.#states.set(`${name} ${index}`, checksum);
      return result;
    };
    machine.advance = (index, term) => {
      advance.call(machine, index, term);
      if (index <= ledger.position.index) return;
      ledger.position = { index, term };
      this.#applied(name, machine, undefined);
    };
  }

  appended(groupId: number, baseOffset: number, bytes: Uint8Array): void {
    const name = this.#names.get(groupId);
    if (name === undefined) return;
    if (!name.startsWith(DEAD_LETTERS)) {
      const { clocks, hasSteadyClocks } = this.#options;
      const { history, timetable } = this.#ledgers.get(name)!;
      history.add(baseOffset, bytes);
      // A heartbeat that was held up sets a broker's time back.
      return timetable.add(baseOffset, bytes, hasSteadyClocks ? clocks.slowestMs - HOUR_MS / 2 : 0);
    }
    for (const letter of readRecords(RecordBatch.at(bytes)!)) {
      const header = (field: keyof typeof DEAD_LETTER_HEADER): string =>
        `${Buffer.from(letter.headers.find(({ key }) => key === DEAD_LETTER_HEADER[field])?.value ?? [])}`;
      // A restored copy of a topic writes the letters that were due at its recovery point.
      if (header('topic').startsWith('copy-')) continue;
      const offset = Number(header('offset'));
      this.check(`${header('topic')}-${header('partition')}`, offset, (ledger) =>
        ledger.addLetter(offset, letter, Number(header('round'))),
      );
      this.coverage['queues.letters']!++;
    }
  }

  /** The member closes a session, and so gives up its locks. */
  closing(memberId: string): void {
    for (const ledger of this.#ledgers.values()) ledger.giveUp(memberId);
  }

  get hasStarted(): boolean {
    return [...this.#ledgers.values()].some(({ startOffset }) => startOffset !== undefined);
  }

  positions(): ReadonlyMap<string, Position> {
    return new Map(Array.from(this.#ledgers, ([name, { position }]) => [name, position]));
  }

  ledgerOf(name: string): JobLedger | undefined {
    return this.#ledgers.get(name);
  }

  check(name: string, offset: number, step: (ledger: JobLedger) => string | undefined): void {
    const ledger = this.#ledgers.get(name);
    const problem = ledger === undefined ? 'is in no partition that the group reads' : step(ledger);
    if (problem !== undefined) this.#fail(`Offset ${offset} of ${name} ${problem}`);
  }

  /** Undefined once every record is finished, apart from the jobs that are due after `horizonMs`. */
  backlog(horizonMs: number): string | undefined {
    for (const [name, ledger] of this.#ledgers) {
      const offset = ledger.firstDue(horizonMs);
      if (offset !== undefined && !name.startsWith(DEAD_LETTERS))
        return `the share group is at offset ${offset} of ${name}, which ends at ${ledger.log.end}`;
    }
    return undefined;
  }

  /**
   * If a record is finished in a consistent recovery point, the point must have all that was committed before. That
   * includes its dead letter, and whatever its worker produced.
   */
  checkPoint(number: number, states: ReadonlyMap<string, PartitionState>): void {
    for (const [name, { shares, logStartOffset }] of states) {
      const state = PartitionShares.decode(shares).groups.get(QUEUE_GROUP);
      const lost = state && this.#ledgers.get(name)?.lostIn(state, logStartOffset);
      if (lost !== undefined) this.#fail(`Point ${number} has lost the delayed job at offset ${lost} of ${name}`);
      const last = state && this.#ledgers.get(name)?.lastFinishedIn(state, logStartOffset);
      if (last === undefined) continue;
      this.coverage['queues.points']!++;
      for (const [other, end] of last.ends) {
        if ((states.get(other)?.logEndOffset ?? end) >= end) continue;
        this.#fail(
          `Point ${number} has offset ${last.from} of ${name} ${last.outcome}, but lacks earlier records of ${other}`,
        );
      }
    }
  }

  #applied(name: string, machine: PartitionStateMachine, change: ShareChange | undefined): void {
    const ledger = this.#ledgers.get(name)!;
    const { log, lastStableOffset, compaction, shares } = machine;
    const state = shares.groups.get(QUEUE_GROUP);
    const startOffset = state?.startOffset;
    // Only retention deletes records of this topic.
    if (name.startsWith(DELAYED))
      for (let offset = ledger.log.start; offset < log.startOffset; offset++)
        this.check(name, offset, () => ledger.expire(offset));
    ledger.log = { start: log.startOffset, stable: lastStableOffset, end: log.endOffset };
    ledger.history.compactedTo = compaction.to;
    if (change?.kind === 'settle') this.#settled(name, change);
    else if (change?.kind === 'mark') this.#marked(name, change);
    else if (change?.kind === 'reschedule')
      for (const way of ['deferred', 'promoted'] as const) this.coverage[`queues.${way}`]! += sizeOf(change[way]);
    else if (change?.kind === 'reset' || change?.kind === 'delete') ledger.restart(startOffset);
    else if ((change?.kind === 'start' || change?.kind === 'startLater') && ledger.startOffset === undefined)
      ledger.restart(this.rules.start === 'earliest' ? log.startOffset : startOffset);
    const excess = this.limitChecks?.applied(name, state);
    if (excess !== undefined) this.#fail(excess);
    const lost = state && ledger.lostIn(state, log.startOffset);
    if (lost !== undefined) this.#fail(`The share group has lost the delayed job at offset ${lost} of ${name}`);
    // A block keeps its span until its last job leaves.
    const expected = ledger.startOffset && Math.min(ledger.startOffset, state?.blocks.first?.from ?? Infinity);
    if (startOffset !== expected)
      this.#fail(`The share group's start offset in ${name} is ${startOffset} instead of ${expected}`);
  }

  #marked(name: string, { letters, how }: Extract<ShareChange, { kind: 'mark' }>): void {
    this.coverage['queues.marks']! += letters.length;
    for (const { offset, round } of letters) this.check(name, offset, (ledger) => ledger.mark(offset, round, how));
  }

  #settled(name: string, { settlements, atMs }: Extract<ShareChange, { kind: 'settle' }>): void {
    const ends = new Map(Array.from(this.#ledgers, ([each, { log }]) => [each, log.end]));
    for (const settlement of settlements) {
      const next = { ...settlement, ...this.#ledgers.get(name)!.position, atMs, ends };
      this.coverage[`queues.${next.outcome}`]! += next.to - next.from;
      for (let offset = next.from; offset < next.to; offset++)
        this.check(
          name,
          offset,
          (ledger) =>
            ledger.settle(offset, next, this.#options.hasSteadyClocks) ?? this.checkSettlement?.(name, offset, next),
        );
    }
  }

  #fail(what: string): void {
    this.#options.fail(new Violation(what));
  }
}
