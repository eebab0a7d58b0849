/**
 * Checks cluster-wide invariants as events happen: one history per Raft group, one leader per term, one vote per
 * replica and term, every applied entry on a majority of disks, and increasing consumer group generations. Clients also
 * check their responses against it.
 */

import {
  readInt32,
  storedHasLogAppendTime,
  storedLastOffsetDelta,
  storedMaxTimestampMs,
  storedSizeBytes,
} from '../../../src/broker/partition/log/stored-batch.ts';
import { decodePartitionCommand } from '../../../src/broker/partition/partition-command.ts';
import { type BatchResult, PartitionStateMachine } from '../../../src/broker/partition/partition-state-machine.ts';
import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import { CONSUMER_OFFSETS_TOPIC } from '../../../src/kafka-protocol/internal-topics.ts';
import { decodeGroupCommand } from '../../../src/modules/groups/group-command.ts';
import type { RaftGroup } from '../../../src/raft/raft-group.ts';
import type { AppliedEntry, StateMachine } from '../../../src/raft/state-machine.ts';
import type { Channel } from '../../../src/raft/transport.ts';
import { assert } from '../../../src/std/assert.ts';
import { crc32c } from '../../../src/std/crc32c.ts';
import { GroupOracle } from '../consumers/group-oracle.ts';
import { RaftOracle, Violation } from '../raft-oracle.ts';
import { uncompressedCrc } from '../uncompressed-crc.ts';
import type { DurableTail } from './durable-tail.ts';
import { ageTransactionalIds } from './transactions/aged-ids.ts';
import { type FirstApplied, TransactionOracle } from './transactions/transaction-oracle.ts';

interface AppliedFact {
  readonly term: number;
  /** The payload's checksum, or −1 for Raft's own entries. */
  readonly checksum: number;
}

interface GroupFacts {
  /** By index. */
  readonly entries: AppliedFact[];
  /** Batch CRCs by base offset. */
  readonly batches: Map<number, number>;
  /** The same for the batches' uncompressed form. */
  readonly contents: Map<number, number>;
  endOffset: number;
  /** The latest time of a command. */
  timeMs: number;
  /** The true time at which each term's leader was elected. */
  readonly ledSinceMs: Map<number, number>;
}

export interface ClusterOracleOptions {
  readonly fail: (error: unknown) => void;
  readonly durableOf: (brokerId: number) => DurableTail | undefined;
  /** The true wall clock, and its offset from the time of {@link DurableTail}. */
  readonly wallMs: () => number;
  readonly wallOffsetMs: () => number;
}

const CRC_AT = 17;
/** Byte ranges that identify a batch, far enough apart that the WAL's sector stamps overwrite at most one. */
const MARKERS = [
  [CRC_AT, 27],
  [43, 57],
  [65, 81],
] as const;
/** The clock drift in the longest run, plus a margin. */
const BEHIND_MAX_MS = 3_600_000;
const STAMP_OFF_MAX_MS = 5_000;
/** The sampling interval for checking that applied batches are on disk. */
const LOOK_UP_EVERY = 4;

export class ClusterOracle {
  readonly transactions = new TransactionOracle(
    (what) => this.#fail(what),
    () => this.#options.wallMs(),
  );
  readonly #raft = new RaftOracle();
  readonly #groups = new Map<number, GroupFacts>();
  readonly #options: ClusterOracleOptions;
  readonly groups = new GroupOracle((what) => this.#fail(what));
  #untilLookUp = 0;
  /** Called when a leader is the first to apply an entry. Followers may not know of the commit yet. */
  onCommitted: (brokerId: number, group: RaftGroup, isGeneration: boolean) => void = () => undefined;
  /** `bytes` starts with the appended batch, may hold more, and is reused. */
  onAppended: ((groupId: number, baseOffset: number, bytes: Uint8Array) => void) | undefined;
  /** A replica is the first to have applied an entry. */
  onApplied: ((groupId: number, machine: PartitionStateMachine) => void) | undefined;
  /** Called when a producer that is new to the partition continues its old sequence. */
  onResumed: () => void = () => undefined;
  applied = 0;
  leaderships = 0;
  /** The number of entries checked on disk, including those too old for {@link DurableTail}. */
  lookedUp = 0;

  constructor(options: ClusterOracleOptions) {
    this.#options = options;
  }

  /** The log of a group begins with records that were never applied here. */
  restored(groupId: number, endOffset: number): void {
    this.#factsOf(groupId).endOffset = endOffset;
  }

  /** A recovery is about to give up the entries after `index`, and with them the records from `endOffset` on. */
  rewound(groupId: number, index: number, endOffset: number): void {
    const facts = this.#factsOf(groupId);
    facts.entries.length = Math.min(facts.entries.length, index + 1);
    facts.endOffset = endOffset;
    for (const offset of facts.batches.keys()) if (offset >= endOffset) facts.batches.delete(offset);
  }

  /** Checks every entry that a replica applies. */
  watch(brokerId: number, group: RaftGroup, machine: StateMachine): void {
    const { apply, advance, leadershipChanged } = machine;
    const who = `Replica ${group.replicaId} of group ${group.groupId} on broker ${brokerId}`;
    const partition = machine instanceof PartitionStateMachine ? machine : undefined;
    if (partition !== undefined) ageTransactionalIds(partition);
    machine.apply = (entry) => {
      const isFirst = this.#saw(group.groupId, who, entry.index, { term: entry.term, checksum: crc32c(entry.payload) });
      if (partition === undefined) return apply.call(machine, entry);
      const { endOffset } = partition.log;
      const result = apply.call(machine, entry);
      if (isFirst) {
        const applied = { brokerId, groupId: group.groupId, machine: partition, result };
        const grownBy = partition.log.endOffset - endOffset;
        this.#committed(group, entry, { ...applied, grownBy, command: decodePartitionCommand(entry.payload) });
      }
      this.transactions.applied(group.groupId, partition);
      return result;
    };
    machine.advance = (index, term) => {
      this.#saw(group.groupId, who, index, { term, checksum: -1 });
      advance.call(machine, index, term);
    };
    machine.leadershipChanged = () => {
      if (group.role === 'leader') {
        this.leaderships++;
        const { ledSinceMs } = this.#factsOf(group.groupId);
        if (!ledSinceMs.has(group.currentTerm)) ledSinceMs.set(group.currentTerm, this.#options.wallMs());
        this.#guard(() => this.#raft.leads(group.groupId, group.currentTerm, group.replicaId));
      }
      if (partition !== undefined) this.transactions.leadershipChanged(partition);
      leadershipChanged?.call(machine);
    };
  }

  /** Checks an outgoing message. */
  sent(channel: Channel, bytes: Uint8Array): void {
    this.#guard(() => this.#raft.sent(channel, bytes));
  }

  // -------------------------------------------------------------- responses to clients

  /** A producer was told that this batch is at `baseOffset`. */
  acknowledged(groupId: number, baseOffset: number, batch: Uint8Array): void {
    const facts = this.#groups.get(groupId);
    // The leader may have changed its codec.
    if (facts?.batches.has(baseOffset) && facts.contents.get(baseOffset) === uncompressedCrc(batch)) return;
    this.#isThere(groupId, baseOffset, batch, 'is acknowledged');
  }

  fetched(groupId: number, baseOffset: number, batch: Uint8Array): void {
    this.#isThere(groupId, baseOffset, batch, 'can be read');
  }

  offsetCommitted(group: string, topic: string, partition: number, offset: number): void {
    if (this.groups.isCommitted(group, topic, partition, offset)) return;
    this.#fail(`The commit of ${offset} for ${topic}/${partition} by ${group} is acknowledged, and nobody applied it`);
  }

  #isThere(groupId: number, baseOffset: number, batch: Uint8Array, what: string): void {
    const found = this.#groups.get(groupId)?.batches.get(baseOffset);
    if (found === readInt32(batch, CRC_AT)) return;
    const why = found === undefined ? 'nobody applied one there' : 'another one was applied there';
    this.#fail(`A batch ${what} at ${baseOffset} of group ${groupId}, but ${why}`);
  }

  // -------------------------------------------------------------- replicas

  #factsOf(groupId: number): GroupFacts {
    let facts = this.#groups.get(groupId);
    if (facts === undefined) {
      facts = { entries: [], batches: new Map(), contents: new Map(), endOffset: 0, timeMs: -1, ledSinceMs: new Map() };
      this.#groups.set(groupId, facts);
    }
    return facts;
  }

  /** Returns true if no replica has applied the entry before. */
  #saw(groupId: number, who: string, index: number, fact: AppliedFact): boolean {
    this.applied++;
    const { entries } = this.#factsOf(groupId);
    const known = entries[index];
    entries[index] ??= fact;
    if (known === undefined) return true;
    if (known.term === fact.term && known.checksum === fact.checksum) return false;
    const violation = new Violation(
      `${who} applies (term ${fact.term}, checksum ${fact.checksum}) at ${index}, another one applied (term ${known.term}, checksum ${known.checksum})`,
    );
    this.#options.fail(violation);
    throw violation;
  }

  #committed(group: RaftGroup, entry: AppliedEntry, applied: FirstApplied): void {
    const { brokerId, machine, command, result } = applied;
    this.transactions.firstApplied(applied);
    this.onApplied?.(group.groupId, machine);
    let isGeneration = false;
    this.#isTimely(group, entry.term, command.timeMs);
    if (command.kind === 'batches') {
      this.#appended(group, command.batches, result as BatchResult[]);
      if (command.isResuming && (result as BatchResult[])[0]?.isDuplicate === false) this.onResumed();
      // A dead letter has the time of a broker's clock, so only its term tells when it can have been written.
      const isLetter = machine.log.directory.includes('dlq.');
      const sinceMs = isLetter ? (this.#factsOf(group.groupId).ledSinceMs.get(entry.term) ?? 0) : undefined;
      this.#mustBeFlushed(group, entry.index, command.batches, sinceMs);
    } else if (command.kind === 'endTransactions') {
      // Records that coordinators write for tools are not checked.
      if (!machine.log.directory.includes(CONSUMER_OFFSETS_TOPIC)) this.#writtenByApply(group, applied);
    } else if (command.kind === 'job' || command.kind === 'letters') {
      this.#writtenByApply(group, applied);
    } else if (command.kind === 'extension' && machine.log.directory.includes(CONSUMER_OFFSETS_TOPIC)) {
      isGeneration = this.groups.applied(decodeGroupCommand(command.body), result as ErrorCode);
    }
    if (group.role === 'leader') this.onCommitted(brokerId, group, isGeneration);
  }

  /** A command's time becomes LogAppendTime. It must never go back, or be so old that retention deletes new records. */
  #isTimely(group: RaftGroup, term: number, timeMs: number): void {
    if (timeMs < 0) return;
    const facts = this.#factsOf(group.groupId);
    // It may be committed days later, but it was proposed by a leader of its term.
    const behindMs = (facts.ledSinceMs.get(term) ?? 0) - timeMs;
    if (behindMs > BEHIND_MAX_MS) {
      this.#fail(`A command of group ${group.groupId} is stamped ${behindMs} ms before its leader came`);
    }
    if (timeMs < facts.timeMs) {
      this.#fail(`The time of group ${group.groupId} goes back from ${facts.timeMs} to ${timeMs}`);
    }
    facts.timeMs = timeMs;
  }

  /** Offsets must be dense. The first replica to apply a batch defines its offset. */
  #appended(group: RaftGroup, bytes: Uint8Array, results: readonly BatchResult[]): void {
    const facts = this.#factsOf(group.groupId);
    let at = 0;
    for (const { errorCode, baseOffset, isDuplicate } of results) {
      if (errorCode === ErrorCode.NONE && !isDuplicate) {
        if (baseOffset !== facts.endOffset) {
          this.#fail(`A batch of group ${group.groupId} is put at ${baseOffset}, the log ended at ${facts.endOffset}`);
        }
        facts.batches.set(baseOffset, readInt32(bytes, at + CRC_AT));
        facts.contents.set(baseOffset, uncompressedCrc(bytes, at));
        facts.endOffset = baseOffset + storedLastOffsetDelta(bytes, at) + 1;
        this.onAppended?.(group.groupId, baseOffset, bytes.subarray(at));
      }
      at += storedSizeBytes(bytes, at);
    }
  }

  /** Records the markers of transactions, and the jobs of schedules. */
  #writtenByApply(group: RaftGroup, { machine: { log }, grownBy }: FirstApplied): void {
    const facts = this.#factsOf(group.groupId);
    // A restored partition begins with records that were never applied here.
    if (facts.endOffset === 0) facts.endOffset = log.endOffset - grownBy;
    while (facts.endOffset < log.endOffset) {
      const read = log.read(facts.endOffset, 1, true);
      assert(!(read instanceof Promise), 'What was just appended is in memory');
      const [bytes] = read.pieces;
      facts.batches.set(facts.endOffset, readInt32(bytes!, CRC_AT));
      this.onAppended?.(group.groupId, facts.endOffset, bytes!);
      facts.endOffset = read.nextOffset;
    }
  }

  /** An applied entry must be durable on a majority. This inspects the disks instead of trusting the brokers. */
  #mustBeFlushed(group: RaftGroup, index: number, batches: Uint8Array, sinceMs: number | undefined): void {
    if (this.#untilLookUp-- > 0) return;
    this.#untilLookUp = LOOK_UP_EVERY - 1;
    const bytes = Buffer.from(batches.buffer, batches.byteOffset, batches.byteLength);
    const markers = MARKERS.map(([from, to]) => bytes.subarray(from, to)).filter((marker) => marker.length > 0);
    // Client clocks are exact, but a leader's can be off by some seconds.
    const earlierMs = storedHasLogAppendTime(batches, 0) ? STAMP_OFF_MAX_MS : 0;
    const stampMs = storedMaxTimestampMs(batches, 0);
    // A timestamp in microseconds tells the time of sending just as well.
    const sentMs = stampMs > 100 * this.#options.wallMs() ? stampMs / 1000 : stampMs;
    const madeMs = (sinceMs ?? sentMs - earlierMs) - this.#options.wallOffsetMs();
    const { voters, votersOutgoing } = group.membership;
    for (const members of [voters, votersOutgoing]) {
      if (members.length === 0) continue;
      const quorum = Math.floor(members.length / 2) + 1;
      let holding = 0;
      for (const { brokerId } of members) {
        const durable = this.#options.durableOf(brokerId);
        // The flush may be too old to be remembered.
        if (durable === undefined || durable.sinceMs >= madeMs || durable.holds(markers, madeMs)) holding++;
        // Stop early: searching a disk that lacks the entry is the most expensive case.
        if (holding === quorum) break;
      }
      if (holding < quorum) {
        this.#fail(
          `Entry ${index} of group ${group.groupId} is committed, and only ${holding} of ${members.length} voters have it on a disk`,
        );
      }
    }
    this.lookedUp++;
  }

  #fail(what: string): void {
    this.#options.fail(new Violation(what));
  }

  #guard(check: () => void): void {
    try {
      check();
    } catch (error) {
      this.#options.fail(error);
    }
  }
}
