/**
 * The receiving end of AppendEntries (Raft paper, section 5.3).
 *
 * Only a conflict (same index, different term) truncates the log. A short, late or duplicated message changes nothing.
 * The commit index follows the leader's only as far as the log was verified against this leader's. One acknowledgement
 * covers everything that is verified and flushed.
 */

import { assert } from '../../std/assert.ts';
import { logIndex, type ReplicaId, term as toTerm } from '../../std/brands.ts';
import type { Replica } from './replica.ts';
import type { FollowerState } from './roles.ts';
import type { AppendEntries } from './types.ts';

export function followLeader(replica: Replica, leader: ReplicaId): FollowerState {
  assert(leader !== replica.id && replica.role.kind !== 'leader', 'A term must have only one leader');
  if (replica.role.kind !== 'follower') replica.becomeFollower(replica.currentTerm, leader);
  const role = replica.role as FollowerState;
  // The leader is back. A term has one leader, so `verifiedIndex` and `ackOwed` are still valid.
  if (role.leaderId === 0) role.leaderId = leader;
  replica.campaignsFailed = 0;
  replica.pledge = undefined;
  assert(role.leaderId === leader, 'A term must have only one leader');
  if (!role.held) role.deadlineMs = replica.nowMs + role.timeoutMs;
  return role;
}

/** A message of the current term's leader. */
export function handleAppendEntries(replica: Replica, message: AppendEntries): void {
  const role = followLeader(replica, message.from);
  const { prevIndex, entries } = message;
  assertWellFormed(message);

  // Up to the commit index, the logs match by leader completeness. After it, compare terms.
  if (prevIndex > replica.commitIndex && replica.log.termAt(prevIndex) !== message.prevTerm) {
    rejectAppend(replica, message);
    return;
  }
  assert(
    prevIndex > replica.commitIndex || (replica.log.termAt(prevIndex) ?? message.prevTerm) === message.prevTerm,
    'A committed entry cannot differ from the leader',
  );

  let known = 0;
  while (known < entries.length) {
    const entry = entries[known]!;
    const ownTerm = replica.log.termAt(entry.index);
    if (ownTerm === undefined && entry.index > replica.log.lastIndex) break;
    if (ownTerm !== undefined && ownTerm !== entry.term) {
      assert(entry.index > role.verifiedIndex, 'A leader must not overwrite entries that it has sent');
      replica.truncateFrom(entry.index);
      break;
    }
    known++;
  }
  if (known < entries.length) replica.appendFromLeader(entries, known);

  const matched = Math.max(prevIndex + entries.length, replica.commitIndex);
  if (matched > role.verifiedIndex) role.verifiedIndex = logIndex(matched);
  replica.commitTo(logIndex(Math.min(message.commitIndex, role.verifiedIndex)));
  if (entries.length > 0 || message.probe) role.ackOwed = true;
}

/** A gap, a decreasing term or a future term means a broken leader. Stopping is safer than storing it. */
function assertWellFormed(message: AppendEntries): void {
  let index: number = message.prevIndex;
  let term = message.prevTerm;
  for (const entry of message.entries) {
    assert(entry.index === index + 1, 'Entries must follow each other');
    assert(entry.term >= term && entry.term <= message.term, 'Terms in a log never decrease');
    index = entry.index;
    term = entry.term;
  }
}

function rejectAppend(replica: Replica, message: AppendEntries): void {
  const hintIndex = replica.log.lastIndexWithTermAtMost(message.prevIndex, message.prevTerm);
  replica.respond({
    kind: 'appendEntriesResponse',
    from: replica.id,
    to: message.from,
    term: replica.currentTerm,
    accepted: false,
    matchIndex: logIndex(0),
    rejectedIndex: message.prevIndex,
    hintIndex,
    hintTerm: replica.log.termAt(hintIndex) ?? toTerm(0),
    overloaded: false,
  });
}

/** Tells a leader that its term is stale, or that the driver had to drop its message. */
export function refuseAppend(replica: Replica, to: ReplicaId, overloaded: boolean): void {
  replica.respond({
    kind: 'appendEntriesResponse',
    from: replica.id,
    to,
    term: replica.currentTerm,
    accepted: false,
    matchIndex: logIndex(0),
    rejectedIndex: logIndex(0),
    hintIndex: logIndex(0),
    hintTerm: toTerm(0),
    overloaded,
  });
}

/** Runs at the end of each step. Acknowledges all verified and flushed entries if the leader is waiting. */
export function acknowledge(replica: Replica): void {
  const role = replica.role;
  if (role.kind !== 'follower' || !role.ackOwed || role.leaderId === 0 || !replica.hardStateFlushed) return;
  const matchIndex = logIndex(Math.min(role.verifiedIndex, replica.durability.persistedIndex));
  if (matchIndex === role.verifiedIndex) role.ackOwed = false;
  else if (matchIndex <= role.ackedIndex) return;
  role.ackedIndex = matchIndex;
  replica.outbox.send({
    kind: 'appendEntriesResponse',
    from: replica.id,
    to: role.leaderId,
    term: replica.currentTerm,
    accepted: true,
    matchIndex,
    rejectedIndex: logIndex(0),
    hintIndex: logIndex(0),
    hintTerm: toTerm(0),
    overloaded: false,
  });
}
