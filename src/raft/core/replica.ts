/**
 * The state of one replica and its mutations. election.ts, follower.ts, leader.ts, leader-requests.ts and read-index.ts
 * decide when to call them. The invariants are kept here:
 *
 * - term and vote change only together with a write of both; a term's one vote is never withdrawn
 * - commitIndex only grows, and nothing at or below it is truncated
 * - a response that depends on the term or vote is sent after both are flushed, or never
 */

import { assert } from '../../std/assert.ts';
import { type LogIndex, logIndex, type ReplicaId, type Term } from '../../std/brands.ts';
import { ENTRY_KIND, type Entry } from '../../wal/replica-storage.ts';
import { Durability } from './durability.ts';
import { ConfigurationHistory, isVoter } from './membership.ts';
import { REPLICATION_LIMITS, WAITING_RESPONSES_MAX } from './options.ts';
import { Outbox } from './outbox.ts';
import { RaftLog } from './raft-log.ts';
import type { RoleState } from './roles.ts';
import type {
  AppendEntriesResponse,
  Membership,
  ProposedEntry,
  RaftCoreOptions,
  ReplicationLimits,
  VoteResponse,
} from './types.ts';

type Response = AppendEntriesResponse | VoteResponse;

export class Replica {
  readonly id: ReplicaId;
  readonly options: RaftCoreOptions;
  readonly limits: ReplicationLimits;
  readonly log: RaftLog;
  readonly durability: Durability;
  readonly configurations: ConfigurationHistory;
  readonly outbox = new Outbox();
  #currentTerm: Term;
  #votedFor: ReplicaId | 0;
  #commitIndex: LogIndex;
  appliedIndex: LogIndex;
  quarantined: boolean;
  nowMs: number;
  role: RoleState;
  /** Elections lost in a row, for the backoff. */
  campaignsFailed = 0;
  /** The only candidate that this replica supports for now (election.ts). Not persisted: safety does not need it. */
  pledge: { readonly to: ReplicaId; readonly untilMs: number } | undefined;
  /** Responses that wait until their `write` is flushed. */
  #waiting: { readonly write: number; readonly response: Response }[] = [];

  constructor(options: RaftCoreOptions) {
    assert(options.commitIndex >= options.checkpointIndex, 'A checkpoint holds committed entries only');
    assert(options.commitIndex <= options.lastIndex, 'Only entries in the log can be known as committed');
    assert(
      options.appliedIndex >= options.checkpointIndex && options.appliedIndex <= options.commitIndex,
      'Only committed entries are applied, and a checkpoint is applied at once',
    );
    this.id = options.replicaId;
    this.options = options;
    this.limits = { ...REPLICATION_LIMITS, ...options.limits };
    this.log = new RaftLog(options.checkpointIndex, options.checkpointTerm, options.lastIndex, options.termRuns);
    this.durability = new Durability(options.lastIndex);
    this.configurations = new ConfigurationHistory(options.configurations);
    assert(this.configurations.current.index <= options.lastIndex, 'A configuration must be inside the log');
    this.#currentTerm = options.hardState.currentTerm;
    this.#votedFor = options.hardState.votedFor;
    assert(this.#currentTerm >= this.log.lastTerm, 'A term must be flushed before its entries');
    this.#commitIndex = options.commitIndex;
    this.appliedIndex = options.appliedIndex;
    this.quarantined = options.quarantined ?? false;
    this.nowMs = options.nowMs;
    this.role = this.#followerState(0);
  }

  get currentTerm(): Term {
    return this.#currentTerm;
  }

  get votedFor(): ReplicaId | 0 {
    return this.#votedFor;
  }

  get commitIndex(): LogIndex {
    return this.#commitIndex;
  }

  /** Committed and flushed here. */
  get applyIndex(): LogIndex {
    return Math.min(this.#commitIndex, this.durability.persistedIndex) as LogIndex;
  }

  get membership(): Membership {
    return this.configurations.current.membership;
  }

  get membershipCommitted(): boolean {
    return this.configurations.current.index <= this.#commitIndex;
  }

  get leaderId(): ReplicaId | 0 {
    if (this.role.kind === 'leader') return this.id;
    return this.role.kind === 'follower' ? this.role.leaderId : 0;
  }

  /** False for a learner, after a committed removal, and while quarantined (acknowledged entries may be lost). */
  get isPromotable(): boolean {
    if (this.quarantined) return false;
    for (const { membership } of this.configurations.possible) if (isVoter(membership, this.id)) return true;
    return false;
  }

  /** If true, this leader knows every commit of earlier terms. */
  get ownTermCommitted(): boolean {
    return this.role.kind === 'leader' && this.#commitIndex >= this.role.ownTermIndex;
  }

  get isReady(): boolean {
    return this.role.kind === 'leader' && this.ownTermCommitted && this.appliedIndex >= this.role.ownTermIndex;
  }

  enterTerm(term: Term): void {
    assert(term > this.#currentTerm, 'The term must not decrease');
    this.#currentTerm = term;
    this.#votedFor = 0;
    // The waiting responses belong to the old term.
    this.#waiting = [];
    this.#writeHardState();
  }

  vote(candidate: ReplicaId): void {
    assert(this.#votedFor === 0, 'A replica votes once in a term');
    assert(!this.quarantined, 'A quarantined replica must not vote');
    this.#votedFor = candidate;
    this.#writeHardState();
  }

  #writeHardState(): void {
    this.outbox.hardState = { currentTerm: this.#currentTerm, votedFor: this.#votedFor };
  }

  /** The number of the write that makes the current term and vote durable. */
  get hardStateWrite(): number {
    return this.outbox.hardState === undefined ? this.durability.hardStateWrite : this.durability.nextWrite;
  }

  get hardStateFlushed(): boolean {
    return this.outbox.hardState === undefined && this.durability.isFlushed(this.durability.hardStateWrite);
  }

  /** Sends once term and vote are flushed. Replaces a waiting response of the same kind to the same peer. */
  respond(response: Response): void {
    if (this.hardStateFlushed) {
      this.outbox.send(response);
      return;
    }
    const same = this.#waiting.findIndex(
      (other) => other.response.to === response.to && other.response.kind === response.kind,
    );
    if (same >= 0) this.#waiting.splice(same, 1);
    if (this.#waiting.length < WAITING_RESPONSES_MAX) this.#waiting.push({ write: this.hardStateWrite, response });
  }

  releaseResponses(): void {
    if (this.#waiting.length === 0) return;
    for (const { write, response } of this.#waiting) if (this.durability.isFlushed(write)) this.outbox.send(response);
    this.#waiting = this.#waiting.filter(({ write }) => !this.durability.isFlushed(write));
  }

  /** Seals and appends one entry of this term. Leader only. */
  appendOwn(content: ProposedEntry): LogIndex {
    assert(this.role.kind === 'leader', 'Only a leader creates entries');
    const index = logIndex(this.log.lastIndex + 1);
    const entry = this.options.sealEntry(index, this.#currentTerm, content);
    this.log.append(index, this.#currentTerm);
    this.outbox.addEntry(entry);
    return index;
  }

  /** Appends entries of the leader, which follow the last one. */
  appendFromLeader(entries: readonly Entry[], from: number): void {
    for (let i = from; i < entries.length; i++) {
      const entry = entries[i]!;
      this.log.append(entry.index, entry.term);
      this.outbox.addEntry(entry);
      if (entry.kind === ENTRY_KIND.configuration)
        this.adoptConfiguration(entry.index, this.options.membershipCodec.decode(entry.payload));
    }
  }

  /** A configuration takes effect as soon as it is in the log. */
  adoptConfiguration(index: LogIndex, membership: Membership): void {
    this.configurations.append({ index, membership });
    this.outbox.membershipChanged = true;
  }

  /** Drops entries ≥ index, which conflict with the leader's, and reverts any configuration among them. */
  truncateFrom(index: LogIndex): void {
    assert(index > this.#commitIndex, 'A committed entry must never be truncated');
    this.log.truncateFrom(index);
    this.durability.truncateFrom(index);
    this.outbox.truncateFrom = index;
    if (this.configurations.truncateFrom(index)) this.outbox.membershipChanged = true;
  }

  /** True if the commit index moved. */
  commitTo(index: LogIndex): boolean {
    if (index <= this.#commitIndex) return false;
    assert(index <= this.log.lastIndex, 'Only entries in the log can be committed');
    this.#commitIndex = index;
    this.configurations.committed(index);
    return true;
  }

  /** An installed checkpoint replaces the log. */
  resetTo(index: LogIndex, term: Term, membership: Membership): void {
    assert(index >= this.#commitIndex, 'A checkpoint must not take committed entries away');
    assert(
      index >= this.log.lastIndex || this.log.termAt(index) !== term,
      'A checkpoint must not take entries away that may have been acknowledged',
    );
    this.log.reset(index, term);
    this.durability.reset(index);
    this.configurations.reset({ index, membership });
    this.outbox.membershipChanged = true;
    this.#commitIndex = index;
    if (this.appliedIndex < index) this.appliedIndex = index;
  }

  /** `leaderId` is 0 if unknown. Keeps the vote unless `term` is higher than the current one. */
  becomeFollower(term: Term, leaderId: ReplicaId | 0): void {
    if (term > this.#currentTerm) this.enterTerm(term);
    assert(term === this.#currentTerm, 'The term must not decrease');
    if (this.role.kind === 'leader')
      for (const read of this.role.reads) this.outbox.addRead({ requestId: read.requestId, index: undefined });
    this.role = this.#followerState(leaderId);
  }

  #followerState(leaderId: ReplicaId | 0): RoleState {
    const timeoutMs = this.options.electionTimeoutMs * (1 + this.options.random());
    return {
      kind: 'follower',
      leaderId,
      held: false,
      deadlineMs: this.nowMs + timeoutMs,
      timeoutMs,
      verifiedIndex: logIndex(0),
      ackOwed: false,
      ackedIndex: logIndex(0),
    };
  }
}
