/**
 * Elections: pre-vote (Raft thesis, section 9.6), vote, leader stickiness (4.2.3, 6.2) and leadership transfer (3.10).
 *
 * A pre-candidate asks whether it would win, without changing any term. Only then does it raise its term, vote for
 * itself and, once both are flushed, request votes. A replica that has a leader grants neither, except in a transfer.
 *
 * When a thousand groups elect at once, each should need one attempt. A replica that grants a pre-vote or a vote is
 * therefore pledged to that candidate for a while: it does not campaign, and it supports another candidate only if that
 * one's log is newer than its own. Otherwise the next candidate could depose the winner before the winner's first
 * message arrives, which takes longer with more groups. Rejecting a pre-vote is always safe, and real votes follow
 * Raft's rules alone.
 */

import { assert } from '../../std/assert.ts';
import { type ReplicaId, type Term, term as toTerm } from '../../std/brands.ts';
import { becomeLeader } from './leader.ts';
import { allVoters, isVoter } from './membership.ts';
import { voteResult } from './quorum.ts';
import type { Replica } from './replica.ts';
import type { CandidateState } from './roles.ts';
import type { Appointment, VoteRequest, VoteResponse } from './types.ts';

export function campaign(replica: Replica): void {
  if (replica.role.kind === 'leader' || !replica.isPromotable) return;
  const role = becomeCandidate(replica, 'preCandidate', false);
  pledge(replica, replica.id);
  role.votes.set(replica.id, true);
  if (tally(replica, role)) return;
  askForVotes(replica, role);
}

/** The leader asked this replica to take over: skips the pre-vote and overrides leader stickiness. */
export function campaignByTransfer(replica: Replica): void {
  if (replica.role.kind === 'leader' || !replica.isPromotable) return;
  startVote(replica, true);
}

/** Vote requests wait until the new term and vote are flushed, and with them every entry that they will claim. */
function startVote(replica: Replica, transfer: boolean): void {
  replica.enterTerm(toTerm(replica.currentTerm + 1));
  replica.vote(replica.id);
  const role = becomeCandidate(replica, 'candidate', transfer);
  role.voteWrite = replica.hardStateWrite;
}

/** Enters the appointed term. A quarantined replica is released, and leads with the entries it has. */
export function acceptAppointment(replica: Replica, appointment: Appointment): void {
  assert(replica.role.kind !== 'leader', 'A leader cannot be appointed again');
  assert(isVoter(appointment.membership, replica.id), 'An appointed leader is a voter');
  replica.quarantined = false;
  replica.enterTerm(appointment.term);
  replica.vote(replica.id);
  const role = becomeCandidate(replica, 'candidate', false);
  replica.role = { ...role, appointment, deadlineMs: Number.POSITIVE_INFINITY, voteWrite: replica.hardStateWrite };
}

/** Once the candidate's own vote is flushed, counts it and requests the others. */
export function candidatePersisted(replica: Replica): void {
  const role = replica.role;
  if (role.kind !== 'candidate' || role.voteWrite === 0 || !replica.durability.isFlushed(role.voteWrite)) return;
  if (role.appointment !== undefined) return becomeLeader(replica, role.appointment);
  role.voteWrite = 0;
  role.votes.set(replica.id, true);
  if (tally(replica, role)) return;
  askForVotes(replica, role);
}

function becomeCandidate(replica: Replica, kind: 'preCandidate' | 'candidate', transfer: boolean): CandidateState {
  assert(replica.role.kind !== 'leader', 'A leader does not campaign');
  assert(
    kind === 'candidate' || replica.role.kind !== 'follower' || !replica.role.held,
    'A replica must follow an announced leader until that leader is lost',
  );
  const role: CandidateState = {
    kind,
    transfer,
    votes: new Map(),
    deadlineMs: replica.nowMs + replica.options.electionTimeoutMs * (1 + replica.options.random()),
    voteWrite: 0,
  };
  replica.role = role;
  return role;
}

function askForVotes(replica: Replica, role: CandidateState): void {
  for (const voter of allVoters(replica.membership)) {
    if (voter.replicaId === replica.id) continue;
    replica.outbox.send({
      kind: role.kind === 'candidate' ? 'requestVote' : 'preVote',
      from: replica.id,
      to: voter.replicaId,
      term: role.kind === 'candidate' ? replica.currentTerm : toTerm(replica.currentTerm + 1),
      lastIndex: replica.log.lastIndex,
      lastTerm: replica.log.lastTerm,
      transfer: role.transfer,
    });
  }
}

/** Acts on the votes so far; true if the election is decided. */
function tally(replica: Replica, role: CandidateState): boolean {
  switch (voteResult(replica.membership, role.votes)) {
    case 'pending':
      return false;
    case 'lost':
      loseCampaign(replica, replica.currentTerm);
      return true;
    case 'won':
      if (role.kind === 'preCandidate') startVote(replica, false);
      else becomeLeader(replica);
      return true;
  }
}

/**
 * The campaign was rejected by a quorum, or its term is stale. Retries back off exponentially: a pre-vote sent before
 * the others noticed the leader's failure costs little time, and a hopeless one costs little traffic.
 */
export function loseCampaign(replica: Replica, term: Term): void {
  replica.campaignsFailed++;
  if (replica.pledge?.to === replica.id) replica.pledge = undefined;
  replica.becomeFollower(term, 0);
  const { role } = replica;
  if (role.kind === 'follower')
    role.deadlineMs = replica.nowMs + role.timeoutMs * Math.min(1, 2 ** replica.campaignsFailed / 16);
}

/** The next attempt starts with a pre-vote again. */
export function campaignTimedOut(replica: Replica): void {
  replica.campaignsFailed++;
  if (replica.isPromotable) campaign(replica);
  else replica.becomeFollower(replica.currentTerm, 0);
}

/** A leader sticks to itself. The deadline also ends the stickiness of a follower that never campaigns. */
export function sticksToLeader(replica: Replica): boolean {
  const role = replica.role;
  if (role.kind === 'leader') return true;
  return role.kind === 'follower' && role.leaderId !== 0 && (role.held || replica.nowMs < role.deadlineMs);
}

/** The term of a vote request is at most the current one. A pre-vote may have any term. */
export function handleVoteRequest(replica: Replica, request: VoteRequest): void {
  const { from, lastIndex, lastTerm } = request;
  const upToDate = replica.log.isUpToDate(lastTerm, lastIndex);
  if (request.kind === 'preVote') {
    const granted =
      request.term > replica.currentTerm &&
      upToDate &&
      !replica.quarantined &&
      (request.transfer || !(sticksToLeader(replica) || prefersOther(replica, request)));
    if (granted) makePledge(replica, from);
    replica.respond({
      kind: 'preVoteResponse',
      from: replica.id,
      to: from,
      term: granted ? request.term : replica.currentTerm,
      granted,
    });
    if (!upToDate) askAgain(replica, from);
    return;
  }
  let granted = false;
  if (request.term === replica.currentTerm && upToDate && !replica.quarantined) {
    if (replica.votedFor === from) granted = true;
    else if (replica.votedFor === 0 && replica.leaderId === 0) {
      granted = true;
      replica.vote(from);
      // Abandons this replica's own pre-vote. The new deadline gives the candidate time to win.
      replica.becomeFollower(replica.currentTerm, 0);
      makePledge(replica, from);
    }
  }
  replica.respond({ kind: 'requestVoteResponse', from: replica.id, to: from, term: replica.currentTerm, granted });
}

/**
 * A requester with an older log cannot win, but has evidently lost its leader. If it rejected our pre-vote because of
 * that leader, it will grant it now. With one of three voters down, both would otherwise wait for a timeout.
 */
function askAgain(replica: Replica, from: ReplicaId): void {
  const { role } = replica;
  if (role.kind === 'preCandidate' && role.votes.get(from) === false) campaign(replica);
}

/** As a share of the election timeout. Driver time never outruns pending messages, so this is many round trips. */
const PLEDGE_SHARE = 0.5;

/** When the pledge to another candidate ends; in the past if there is none. */
export function pledgedUntilMs({ id, pledge }: Replica): number {
  return pledge === undefined || pledge.to === id ? Number.NEGATIVE_INFINITY : pledge.untilMs;
}

/** Pre-vote only: another candidate, perhaps this replica, is about to win. Between rivals, the lower id wins. */
function prefersOther(replica: Replica, { from, lastIndex, lastTerm }: VoteRequest): boolean {
  const { log, pledge, role } = replica;
  if (lastTerm > log.lastTerm || lastIndex > log.lastIndex) return false;
  if (pledge === undefined || pledge.to === from || replica.nowMs >= pledge.untilMs) return false;
  if (pledge.to !== replica.id) return true;
  // Yield to a rival that rejected us: it will not elect us, but we can elect it.
  return role.kind === 'preCandidate' && from > replica.id && role.votes.get(from) !== false;
}

function pledge(replica: Replica, to: ReplicaId): void {
  replica.pledge = { to, untilMs: replica.nowMs + replica.options.electionTimeoutMs * PLEDGE_SHARE };
}

/** The randomized deadline keeps the pledged replicas from all campaigning at once if their candidate fails. */
function makePledge(replica: Replica, to: ReplicaId): void {
  const { nowMs } = replica;
  pledge(replica, to);
  if (replica.role.kind === 'preCandidate') replica.becomeFollower(replica.currentTerm, 0);
  const { role } = replica;
  if (role.kind === 'follower') role.deadlineMs = Math.max(role.deadlineMs, nowMs + role.timeoutMs * PLEDGE_SHARE);
}

/** A response has the current term, except for a granted pre-vote, which has the next one. */
export function handleVoteResponse(replica: Replica, response: VoteResponse): void {
  const role = replica.role;
  if (response.kind === 'preVoteResponse') {
    if (role.kind !== 'preCandidate') return;
    if (response.granted && response.term !== replica.currentTerm + 1) return;
  } else if (role.kind !== 'candidate' || role.voteWrite !== 0 || response.term !== replica.currentTerm) return;
  // The first response counts: a grant cannot be withdrawn within an election.
  if (role.votes.has(response.from)) return;
  role.votes.set(response.from, response.granted);
  tally(replica, role);
}
