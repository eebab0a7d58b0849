/**
 * One replica's Raft state machine: `step(event) → effects`, pure and synchronous.
 *
 * Transitions:
 * - follower → preCandidate: timeout or leader lost; never as a learner, nor while held, removed or quarantined
 * - follower → candidate: TimeoutNow from its leader
 * - preCandidate → candidate: a quorum would vote for it
 * - candidate → leader: a quorum voted for it, its own flushed vote included
 * - any non-leader → candidate → leader: appointed after the loss of a majority; needs only its own flushed vote
 * - preCandidate, candidate → follower: rejected by a quorum, its term's leader found, higher term seen, or quarantined
 * - preCandidate, candidate → preCandidate: the election timed out
 * - leader → follower: higher term seen, CheckQuorum failed, removal as a voter committed, resigned, or quarantined
 *
 * Durability: each step that writes gets a number (`write`), which the driver reports in `persisted` after the flush.
 * Until then the core holds back vote responses, acknowledgements (one per flush), its own vote and vote requests, and
 * the leader's own contribution to a commit. Every message in `send` may therefore be sent immediately.
 */

import { assert, unreachable } from '../../std/assert.ts';
import { type LogIndex, logIndex, type ReplicaId, type Term } from '../../std/brands.ts';
import type { TermRun } from '../../wal/replica-storage.ts';
import * as election from './election.ts';
import * as follower from './follower.ts';
import * as leader from './leader.ts';
import * as requests from './leader-requests.ts';
import { isMember, isVoter } from './membership.ts';
import { isQuorum } from './quorum.ts';
import { handleRead, handleReadConfirmed } from './read-index.ts';
import { Replica } from './replica.ts';
import type {
  Configuration,
  Effects,
  Membership,
  RaftCoreOptions,
  RaftEvent,
  RaftMessage,
  ReplicaProgress,
  Role,
} from './types.ts';

export class RaftCore {
  readonly #replica: Replica;
  // The values after the previous step, to detect changes and assert that none goes backwards.
  #role: Role = 'follower';
  #term: Term;
  #leaderId: ReplicaId | 0 = 0;
  #ready = false;
  #commitIndex: LogIndex;
  #applyIndex: LogIndex;

  constructor(options: RaftCoreOptions) {
    this.#replica = new Replica(options);
    this.#term = this.#replica.currentTerm;
    this.#commitIndex = this.#replica.commitIndex;
    this.#applyIndex = this.#replica.applyIndex;
  }

  get replicaId(): ReplicaId {
    return this.#replica.id;
  }

  get role(): Role {
    return this.#replica.role.kind;
  }

  get term(): Term {
    return this.#replica.currentTerm;
  }

  /** 0: did not vote in this term. */
  get votedFor(): ReplicaId | 0 {
    return this.#replica.votedFor;
  }

  /** Leader of this term, itself included; 0 if unknown. */
  get leaderId(): ReplicaId | 0 {
    return this.#replica.leaderId;
  }

  get commitIndex(): LogIndex {
    return this.#replica.commitIndex;
  }

  get appliedIndex(): LogIndex {
    return this.#replica.appliedIndex;
  }

  /** Committed and flushed here: may be applied. */
  get applyIndex(): LogIndex {
    return this.#replica.applyIndex;
  }

  get lastIndex(): LogIndex {
    return this.#replica.log.lastIndex;
  }

  get persistedIndex(): LogIndex {
    return this.#replica.durability.persistedIndex;
  }

  /** Term of an entry that is known; undefined for compacted and future ones. */
  termAt(index: LogIndex): Term | undefined {
    return this.#replica.log.termAt(index);
  }

  /** In force: the last one in the log. */
  get membership(): Membership {
    return this.#replica.membership;
  }

  get configuration(): Configuration {
    return this.#replica.configurations.current;
  }

  /** The last committed membership and those after it. */
  get possibleMemberships(): Membership[] {
    const { possible } = this.#replica.configurations;
    const committed = possible.findLastIndex(({ index }) => index <= this.commitIndex);
    return possible.slice(Math.max(0, committed)).map(({ membership }) => membership);
  }

  /** The terms of the log from the commit index on. */
  get uncommittedTerms(): TermRun[] {
    return this.#replica.log.runsFrom(this.commitIndex);
  }

  get membershipCommitted(): boolean {
    return this.#replica.membershipCommitted;
  }

  /** A leader may make decisions only after an entry of its own term is committed and applied. */
  get isReady(): boolean {
    return this.#replica.isReady;
  }

  get quarantined(): boolean {
    return this.#replica.quarantined;
  }

  /** Replica that leadership is being handed to, 0 if none. */
  get transferee(): ReplicaId | 0 {
    return this.#replica.role.kind === 'leader' ? this.#replica.role.transferee : 0;
  }

  /** When the next `time` event is due. The effects of each step have it too. */
  get deadlineMs(): number {
    const replica = this.#replica;
    const role = replica.role;
    if (role.kind === 'leader') return leader.leaderDeadlineMs(role);
    if (role.kind !== 'follower') return role.deadlineMs;
    return role.held || !replica.isPromotable ? Number.POSITIVE_INFINITY : role.deadlineMs;
  }

  /** One entry per other member; empty unless this replica leads. */
  progress(): ReplicaProgress[] {
    const replica = this.#replica;
    if (replica.role.kind !== 'leader') return [];
    const lastIndex = replica.log.lastIndex;
    return [...replica.role.progress.values()].map((progress) => ({
      replicaId: progress.replicaId,
      voter: isVoter(replica.membership, progress.replicaId),
      state: progress.state,
      matchIndex: progress.matchIndex,
      nextIndex: progress.nextIndex,
      appendsInFlight: progress.appendsInFlight,
      caughtUpMs: progress.caughtUpMs(lastIndex, replica.nowMs),
    }));
  }

  /** Leader only: true if the replica lags now and has not been caught up since `sinceMs`. */
  isBehindSince(replicaId: ReplicaId, sinceMs: number): boolean {
    const { role, log, nowMs } = this.#replica;
    const progress = role.kind === 'leader' ? role.progress.get(replicaId) : undefined;
    if (progress === undefined || progress.matchIndex >= log.lastIndex) return false;
    return progress.caughtUpMs(log.lastIndex, nowMs) < sinceMs;
  }

  /** Leader only: true if the replica has all entries that were committed at `atMs`. */
  hasCommittedOf(replicaId: ReplicaId, atMs: number): boolean {
    const { role, commitIndex } = this.#replica;
    const progress = role.kind === 'leader' ? role.progress.get(replicaId) : undefined;
    return progress !== undefined && progress.hadCommittedMs(commitIndex) >= atMs;
  }

  /** Up to here no follower waits for entries of this replica. */
  get replicatedIndex(): LogIndex {
    const { role, log } = this.#replica;
    let index = log.lastIndex;
    if (role.kind === 'leader') {
      for (const { matchIndex } of role.progress.values()) if (matchIndex < index) index = matchIndex;
    }
    return index;
  }

  /** Leader only: highest index that at least `count` voters have flushed, itself included; 0 if not leader. */
  flushedBy(count: number): LogIndex {
    const role = this.#replica.role;
    return role.kind === 'leader' ? leader.flushedBy(this.#replica, role, count) : logIndex(0);
  }

  /** The caller owns the effects. Those with `write` > 0 must be written in step order. */
  step(event: RaftEvent): Effects {
    const replica = this.#replica;
    if ('nowMs' in event && event.nowMs > replica.nowMs) replica.nowMs = event.nowMs;
    this.#handle(event);
    if (replica.role.kind === 'leader') leader.replicate(replica, replica.role);
    follower.acknowledge(replica);
    return this.#finish();
  }

  #handle(event: RaftEvent): void {
    const replica = this.#replica;
    switch (event.kind) {
      case 'time':
        return this.#timePassed();
      case 'message':
        return this.#handleMessage(event.message);
      case 'appendRefused':
        return this.#appendRefused(event.from, event.term);
      case 'propose':
        return requests.propose(replica, event.entries);
      case 'persisted':
        return this.#persisted(event.write);
      case 'applied':
        assert(
          event.index <= replica.applyIndex,
          'An entry must be committed and flushed locally before it is applied',
        );
        if (event.index > replica.appliedIndex) replica.appliedIndex = event.index;
        return;
      case 'leaderAnnounced':
        return this.#leaderAnnounced(event.leader, event.term);
      case 'leaderLost':
        return this.#leaderLost(event.delayMs);
      case 'quorumCheck':
        return this.#checkQuorum(event.active);
      case 'peerReset':
        return requests.peerReset(replica, event.replica);
      case 'peerReturned':
        return requests.peerReturned(replica, event.replica);
      case 'read':
        return handleRead(replica, event.requestId, event.round);
      case 'readConfirmed':
        return handleReadConfirmed(replica, event.replica, event.term, event.round);
      case 'transferLeadership':
        return requests.transferLeadership(replica, event.target);
      case 'campaign':
        if (!replica.isPromotable) this.#refuse('This replica may not lead');
        // A pre-candidate asks again, because the other replicas of a new group may not have existed yet. A candidate
        // waits for its flush and responses. A follower keeps an announced leader: the voters would reject it, and that
        // leader would not be announced again in this term.
        else if (replica.role.kind === 'preCandidate' || (replica.role.kind === 'follower' && !replica.role.held))
          election.campaign(replica);
        return;
      case 'appoint':
        return election.acceptAppointment(replica, event.appointment);
      case 'resign':
        if (replica.role.kind === 'leader') this.#resign();
        return;
      case 'changeMembership':
        return requests.changeMembership(replica, event.membership);
      case 'snapshotSent':
        return requests.snapshotSent(replica, event.replica, event.index);
      case 'snapshotInstalled':
        return this.#snapshotInstalled(event.index, event.term, event.membership);
      case 'compacted':
        assert(event.firstIndex - 1 <= replica.appliedIndex, 'Only applied entries are compacted');
        return replica.log.compactTo(logIndex(event.firstIndex - 1));
      case 'quarantined':
        return this.#setQuarantined(event.quarantined);
      default:
        return unreachable(event, 'event');
    }
  }

  #finish(): Effects {
    const replica = this.#replica;
    const outbox = replica.outbox;
    const write = outbox.hasWrites
      ? replica.durability.record(replica.log.lastIndex, outbox.hardState !== undefined)
      : 0;
    const { commitIndex, applyIndex, currentTerm, leaderId, isReady } = replica;
    assert(currentTerm >= this.#term, 'The term must not decrease');
    assert(
      commitIndex >= this.#commitIndex && commitIndex <= replica.log.lastIndex,
      'The commit index must not decrease or pass the end of the log',
    );
    assert(applyIndex >= this.#applyIndex, 'The apply index must not decrease');
    assert(
      replica.role.kind !== 'leader' || replica.log.lastTerm === currentTerm,
      'The log of a leader ends in its term',
    );
    const role = replica.role.kind;
    const leadershipChanged =
      role !== this.#role || currentTerm !== this.#term || leaderId !== this.#leaderId || isReady !== this.#ready;
    this.#role = role;
    this.#term = currentTerm;
    this.#leaderId = leaderId;
    this.#ready = isReady;
    this.#commitIndex = commitIndex;
    this.#applyIndex = applyIndex;
    const effects: Effects = {
      hardState: outbox.hardState,
      truncateFrom: outbox.truncateFrom,
      append: outbox.appendedEntries,
      write,
      send: outbox.messages,
      commitIndex,
      applyIndex,
      leadershipChanged,
      membershipChanged: outbox.membershipChanged,
      needSnapshot: outbox.needSnapshot,
      reads: outbox.reads,
      proposed: outbox.proposed,
      refusal: outbox.refusal,
      deadlineMs: this.deadlineMs,
    };
    outbox.clear();
    return effects;
  }

  #refuse(reason: string): void {
    this.#replica.outbox.refusal = reason;
  }

  #timePassed(): void {
    const replica = this.#replica;
    if (replica.nowMs < this.deadlineMs) return;
    const role = replica.role;
    if (role.kind === 'follower') election.campaign(replica);
    else if (role.kind === 'leader') leader.leaderTimePassed(replica, role);
    else election.campaignTimedOut(replica);
  }

  #persisted(write: number): void {
    const replica = this.#replica;
    replica.durability.flushed(write);
    replica.releaseResponses();
    election.candidatePersisted(replica);
    if (replica.role.kind === 'leader') leader.advanceCommit(replica, replica.role);
  }

  #handleMessage(message: RaftMessage): void {
    const replica = this.#replica;
    // Ids are never reused, so this drops messages for an earlier replica on this broker.
    if (message.to !== replica.id || message.from === replica.id) return this.#refuse('A message for another replica');
    if (message.term > replica.currentTerm && !this.#takeHigherTerm(message)) return;
    if (message.term < replica.currentTerm) return this.#answerOldTerm(message);
    switch (message.kind) {
      case 'preVote':
      case 'requestVote':
        return election.handleVoteRequest(replica, message);
      case 'preVoteResponse':
      case 'requestVoteResponse':
        return election.handleVoteResponse(replica, message);
      case 'appendEntries':
        return follower.handleAppendEntries(replica, message);
      case 'appendEntriesResponse':
        if (replica.role.kind === 'leader') leader.handleAppendResponse(replica, replica.role, message);
        return;
      case 'timeoutNow':
        return election.campaignByTransfer(replica);
      default:
        return unreachable(message, 'message');
    }
  }

  /** False if the message must be ignored. A pre-vote and its grant name a term that has not begun. */
  #takeHigherTerm(message: RaftMessage): boolean {
    const replica = this.#replica;
    switch (message.kind) {
      case 'preVote':
        return true;
      case 'preVoteResponse':
        if (message.granted) return true;
        if (replica.role.kind !== 'preCandidate') break;
        // Our term was stale: retry soon in the current one.
        election.loseCampaign(replica, message.term);
        return true;
      case 'requestVote':
        // Leader stickiness keeps removed or partitioned replicas from disrupting the group (thesis, 4.2.3 and 6.4).
        if (!message.transfer && election.sticksToLeader(replica)) return false;
        break;
      case 'appendEntries':
        replica.becomeFollower(message.term, message.from);
        return true;
      case 'appendEntriesResponse':
      case 'requestVoteResponse':
      case 'timeoutNow':
        break;
    }
    // A removed replica's late response must not end the leader's term.
    if (message.kind !== 'requestVote' && !isMember(replica.membership, message.from)) return false;
    replica.becomeFollower(message.term, 0);
    return true;
  }

  /** Tells the sender that its term is stale. Otherwise a replica with a higher term would stay isolated. */
  #answerOldTerm(message: RaftMessage): void {
    const replica = this.#replica;
    if (message.kind === 'appendEntries') follower.refuseAppend(replica, message.from, false);
    else if (message.kind === 'preVote' || message.kind === 'requestVote') election.handleVoteRequest(replica, message);
  }

  #appendRefused(from: ReplicaId, term: Term): void {
    const replica = this.#replica;
    if (term > replica.currentTerm) replica.becomeFollower(term, from);
    if (term === replica.currentTerm) follower.followLeader(replica, from);
    follower.refuseAppend(replica, from, term === replica.currentTerm);
  }

  #leaderAnnounced(leaderId: ReplicaId, term: Term): void {
    const replica = this.#replica;
    if (leaderId === replica.id) return;
    if (term < replica.currentTerm) return follower.refuseAppend(replica, leaderId, false);
    if (term > replica.currentTerm) replica.becomeFollower(term, leaderId);
    follower.followLeader(replica, leaderId).held = true;
  }

  #leaderLost(delayMs: number): void {
    const replica = this.#replica;
    const role = replica.role;
    if (role.kind !== 'follower') return;
    role.leaderId = 0;
    role.held = false;
    role.deadlineMs = Math.max(replica.nowMs + delayMs, election.pledgedUntilMs(replica));
    if (role.deadlineMs <= replica.nowMs) election.campaign(replica);
  }

  #checkQuorum(active: ReadonlySet<ReplicaId>): void {
    const replica = this.#replica;
    if (replica.role.kind !== 'leader') return;
    if (!isQuorum(replica.membership, (id) => id === replica.id || active.has(id)))
      replica.becomeFollower(replica.currentTerm, 0);
  }

  /** A leader resigns for a reason, so it lets the others campaign first. */
  #resign(): void {
    const replica = this.#replica;
    replica.becomeFollower(replica.currentTerm, 0);
    if (replica.role.kind === 'follower') replica.role.deadlineMs += 2 * replica.options.electionTimeoutMs;
  }

  #setQuarantined(quarantined: boolean): void {
    const replica = this.#replica;
    if (replica.quarantined === quarantined) return;
    replica.quarantined = quarantined;
    if (quarantined && replica.role.kind === 'leader') this.#resign();
    else if (replica.role.kind !== 'follower') replica.becomeFollower(replica.currentTerm, 0);
    else replica.role.deadlineMs = replica.nowMs + replica.role.timeoutMs;
  }

  #snapshotInstalled(index: LogIndex, term: Term, membership: Membership): void {
    const replica = this.#replica;
    assert(replica.role.kind !== 'leader', 'A leader must not install a snapshot');
    assert(term <= replica.currentTerm, 'A checkpoint of a future term cannot come from a leader');
    replica.resetTo(index, term, membership);
    const role = replica.role;
    if (role.kind !== 'follower' || role.leaderId === 0) return;
    // Committed entries: any leader has them.
    if (role.verifiedIndex < index) role.verifiedIndex = index;
    role.ackOwed = true;
  }
}
