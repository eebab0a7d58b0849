/**
 * The leader's side of replication (Raft paper, section 5.3). It writes in parallel with followers (thesis, 10.2.1).
 *
 * Only flushed indexes count towards a commit, the leader's included, and only for entries of the current term. Older
 * entries commit along with those. Messages are sent at the end of a step, so all its changes share one message per
 * peer: entries if there are any, otherwise the new commit index.
 */

import { assert } from '../../std/assert.ts';
import { type LogIndex, logIndex, type ReplicaId } from '../../std/brands.ts';
import { ENTRY_KIND } from '../../wal/replica-storage.ts';
import { allMembers, isJoint, isMember, isVoter, leaveJoint } from './membership.ts';
import { Progress } from './progress.ts';
import { quorumValue, valueReachedByVoters } from './quorum.ts';
import { confirmReads } from './read-index.ts';
import type { Replica } from './replica.ts';
import type { LeaderState } from './roles.ts';
import type { AppendEntriesResponse, Appointment, Membership } from './types.ts';

/** Appends the term's no-op. An appointment's entries come before it, so a ready leader has applied them. */
export function becomeLeader(replica: Replica, appointment?: Appointment): void {
  assert(replica.role.kind === 'candidate' && replica.votedFor === replica.id, 'Only an elected candidate leads');
  assert(!replica.quarantined, 'A quarantined replica must not lead');
  const appointed = appointment === undefined ? 0 : appointment.commands.length + 1;
  const role: LeaderState = {
    kind: 'leader',
    progress: new Map(),
    ownTermIndex: logIndex(replica.log.lastIndex + 1 + appointed),
    transferee: 0,
    transferDeadlineMs: Number.POSITIVE_INFINITY,
    timeoutNowSent: false,
    reads: [],
  };
  replica.role = role;
  replica.campaignsFailed = 0;
  trackMembers(replica, role);
  if (appointment !== undefined) {
    for (const command of appointment.commands) replica.appendOwn({ kind: ENTRY_KIND.command, payload: [command] });
    appendConfiguration(replica, role, appointment.membership);
  }
  replica.appendOwn({ kind: ENTRY_KIND.noop, payload: [] });
}

/** A removed member is tracked until its removal commits. Otherwise it would not learn of it and campaign forever. */
function trackMembers(replica: Replica, role: LeaderState): void {
  const possible = replica.configurations.possible;
  for (const { membership } of possible) {
    for (const { replicaId } of allMembers(membership)) {
      if (replicaId === replica.id || role.progress.has(replicaId)) continue;
      role.progress.set(replicaId, new Progress(replicaId, replica.log.lastIndex, replica.nowMs, replica.limits));
    }
  }
  for (const replicaId of role.progress.keys())
    if (!possible.some(({ membership }) => isMember(membership, replicaId))) role.progress.delete(replicaId);
}

/** The configuration takes effect immediately. */
export function appendConfiguration(replica: Replica, role: LeaderState, membership: Membership): LogIndex {
  const index = replica.appendOwn({
    kind: ENTRY_KIND.configuration,
    payload: [replica.options.membershipCodec.encode(membership)],
  });
  replica.adoptConfiguration(index, membership);
  trackMembers(replica, role);
  return index;
}

/** The index up to which `replicaId` has flushed this leader's log. */
export function matchIndexOf(replica: Replica, role: LeaderState, replicaId: ReplicaId): LogIndex {
  if (replicaId === replica.id) return replica.durability.persistedIndex;
  return role.progress.get(replicaId)?.matchIndex ?? logIndex(0);
}

/** Highest index that at least `count` voters have flushed, 0 if there are fewer voters (min.insync.replicas). */
export function flushedBy(replica: Replica, role: LeaderState, count: number): LogIndex {
  const value = valueReachedByVoters(replica.membership, count, (id) => matchIndexOf(replica, role, id));
  return logIndex(Math.max(value, 0));
}

/** Runs after a flush or an acknowledgement. Commits the entries that a quorum has flushed. */
export function advanceCommit(replica: Replica, role: LeaderState): void {
  const index = logIndex(quorumValue(replica.membership, (id) => matchIndexOf(replica, role, id)));
  if (index <= replica.commitIndex || replica.log.termAt(index) !== replica.currentTerm) return;
  const before = replica.commitIndex;
  replica.commitTo(index);
  for (const progress of role.progress.values()) progress.committed(before, index, replica.nowMs);
  confirmReads(replica, role);
  const { index: configurationIndex, membership } = replica.configurations.current;
  if (configurationIndex > replica.commitIndex) return;
  if (isJoint(membership)) {
    appendConfiguration(replica, role, leaveJoint(membership));
    return;
  }
  // Send the commit to removed members before dropping them.
  if (configurationIndex > before) {
    replicate(replica, role);
    trackMembers(replica, role);
  }
  if (!isVoter(membership, replica.id)) leaveOffice(replica, role);
}

/** The committed configuration excludes this leader (thesis, 4.2.2). Hands over to the most caught-up voter. */
function leaveOffice(replica: Replica, role: LeaderState): void {
  let successor: Progress | undefined;
  for (const progress of role.progress.values())
    if (
      isVoter(replica.membership, progress.replicaId) &&
      (successor === undefined || progress.matchIndex > successor.matchIndex)
    )
      successor = progress;
  if (successor !== undefined) sendTimeoutNow(replica, successor.replicaId);
  replica.becomeFollower(replica.currentTerm, 0);
}

export function sendTimeoutNow(replica: Replica, to: ReplicaId): void {
  replica.outbox.send({ kind: 'timeoutNow', from: replica.id, to, term: replica.currentTerm });
}

/** Runs at the end of each step of a leader. */
export function replicate(replica: Replica, role: LeaderState): void {
  for (const progress of role.progress.values()) replicateTo(replica, progress);
}

function replicateTo(replica: Replica, progress: Progress): void {
  const { log, nowMs, limits } = replica;
  while (progress.canSend(nowMs)) {
    const probe = progress.state === 'probe';
    const prevIndex = logIndex(progress.nextIndex - 1);
    if (!probe && prevIndex === log.lastIndex) break;
    assert(prevIndex <= log.lastIndex, 'Cannot send entries past the end of the log');
    if (log.termAt(prevIndex) === undefined) {
      progress.becomeSnapshot();
      replica.outbox.addNeedSnapshot(progress.replicaId);
      return;
    }
    const entries = probe ? limits.probeEntriesMax : limits.appendEntriesMax;
    sendRange(replica, progress, logIndex(Math.min(prevIndex + entries, log.lastIndex)), probe);
  }
  // Only the commit index is new. Without it, followers would not apply until the next proposal.
  if (progress.state === 'replicate' && progress.nextIndex > log.lastIndex && progress.commitSent < replica.commitIndex)
    sendRange(replica, progress, log.lastIndex, false);
}

function sendRange(replica: Replica, progress: Progress, lastIndex: LogIndex, probe: boolean): void {
  send(replica, progress, logIndex(progress.nextIndex - 1), lastIndex, probe);
  progress.sent(lastIndex, replica.commitIndex, replica.nowMs);
}

/** Asks whether the messages in flight have arrived, without sending their entries again. */
export function poll(replica: Replica, progress: Progress): void {
  const { sentIndex, appendsInFlight } = progress;
  if (appendsInFlight === 0 || replica.log.termAt(sentIndex) === undefined) return progress.probeAgain();
  send(replica, progress, sentIndex, sentIndex, true);
  progress.polled(replica.nowMs);
}

function send(replica: Replica, progress: Progress, prevIndex: LogIndex, lastIndex: LogIndex, probe: boolean): void {
  const prevTerm = replica.log.termAt(prevIndex);
  assert(prevTerm !== undefined, 'AppendEntries must carry the term of the preceding entry');
  replica.outbox.send({
    kind: 'appendRange',
    from: replica.id,
    to: progress.replicaId,
    term: replica.currentTerm,
    prevIndex,
    prevTerm,
    lastIndex,
    commitIndex: replica.commitIndex,
    probe,
  });
}

/** Handles a response of the current term. Responses from former members are ignored. */
export function handleAppendResponse(replica: Replica, role: LeaderState, response: AppendEntriesResponse): void {
  const progress = role.progress.get(response.from);
  if (progress === undefined) return;
  progress.resetRetries();
  if (response.accepted) {
    assert(response.matchIndex <= replica.log.lastIndex, 'A follower cannot match more than the leader has');
    if (progress.accepted(response.matchIndex, replica.log.lastIndex, replica.nowMs)) {
      advanceCommit(replica, role);
      if (replica.role === role) continueTransfer(replica, role);
    }
    return;
  }
  if (response.overloaded) {
    if (progress.state === 'snapshot') return;
    progress.probeAgain();
    progress.pauseUntil(replica.nowMs + replica.limits.overloadPauseMs * (1 + replica.options.random()));
    return;
  }
  // The follower's hint skips its terms above ours. Likewise, skip our terms above its own.
  const hintIndex =
    response.hintTerm > 0
      ? replica.log.lastIndexWithTermAtMost(response.hintIndex, response.hintTerm)
      : response.hintIndex;
  progress.rejected(response.rejectedIndex, hintIndex);
}

/** Asks the transferee to take over as soon as it has everything (thesis, section 3.10). */
export function continueTransfer(replica: Replica, role: LeaderState): void {
  if (role.transferee === 0 || role.timeoutNowSent) return;
  if (role.progress.get(role.transferee)?.matchIndex !== replica.log.lastIndex) return;
  role.timeoutNowSent = true;
  // An entry that is appended while the transferee flushes its vote would cost it the election.
  role.transferDeadlineMs = replica.nowMs + replica.options.electionTimeoutMs;
  sendTimeoutNow(replica, role.transferee);
}

/** Polls silent peers, and abandons an overdue transfer. */
export function leaderTimePassed(replica: Replica, role: LeaderState): void {
  if (replica.nowMs >= role.transferDeadlineMs) endTransfer(role);
  for (const progress of role.progress.values()) if (progress.isOverdue(replica.nowMs)) poll(replica, progress);
}

export function endTransfer(role: LeaderState): void {
  role.transferee = 0;
  role.timeoutNowSent = false;
  role.transferDeadlineMs = Number.POSITIVE_INFINITY;
}

export function leaderDeadlineMs(role: LeaderState): number {
  let deadlineMs = role.transferDeadlineMs;
  for (const progress of role.progress.values()) if (progress.deadlineMs < deadlineMs) deadlineMs = progress.deadlineMs;
  return deadlineMs;
}
