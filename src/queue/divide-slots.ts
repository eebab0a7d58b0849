/** Divides the vacant slots among the leaders. A fetch reserves a slot for each job that it may bring. */
import { PASSES_PER_TURN } from '../kafka-protocol/job-kinds.ts';
import type { Fetch, LeaderSession } from './leader-session.ts';

/** Without leases a wait cannot be interrupted, and holds up the acknowledgements on its connection. */
const WAIT_MS = { interruptible: 2000, withLocks: 50, idle: 250 };
const POLL_MS = 50;

export interface Room {
  /** The slots without a job, including reserved ones. It is 0 if the worker takes no jobs. */
  readonly vacant: number;
  readonly holdsSuspect: () => boolean;
  readonly nowMs: number;
}

/**
 * The leader that was asked longest ago comes first. Those with a backlog share the slots, and a lower priority gets only
 * a turn now and then. The others may keep slots to wait for jobs only if no leader would go short. Otherwise they are
 * watched, or polled if they cannot be.
 */
export function divideSlots(all: readonly LeaderSession[], { vacant, holdsSuspect, nowMs }: Room): void {
  const sessions = [...all].sort((a, b) => a.fetchedMs - b.fetchedMs);
  const leaders = sessions.filter(({ targets }) => targets.length > 0);
  const sources = leaders.filter(({ isResponsive }) => vacant > 0 && isResponsive);
  // One suspect at a time across all leaders, so that a job that crashes the process takes no other's last attempt.
  const offering = sources.find(({ hasSuspects }) => hasSuspects);
  const isSuspectWanted = offering && !sessions.some(({ expected }) => expected.takesSuspect) && !holdsSuspect();
  const suspectSource = isSuspectWanted ? offering : undefined;
  const backlogs = sources.filter((session) => session.hasRecords || session === suspectSource);
  const topRank = Math.min(...backlogs.map(({ rank }) => rank));
  const served = backlogs.filter(({ rank, passes }) => rank === topRank || passes >= PASSES_PER_TURN);
  const mayWait = leaders.length === 1 || (backlogs.length === 0 && vacant >= leaders.length);
  let free = sessions.reduce((left, { expected }) => left - expected.slots, vacant);

  const fetchFrom = (session: LeaderSession): Fetch | undefined => {
    const hasBacklog = backlogs.includes(session);
    const isPolled = !session.givesLeases && nowMs - session.fetchedMs >= POLL_MS;
    const waitingSlots = mayWait ? Math.floor(vacant / leaders.length) : Number(isPolled);
    const backlogSlots = served.includes(session) ? Math.ceil(vacant / served.length) : 0;
    const slots = Math.max(0, Math.min(free, hasBacklog ? backlogSlots : waitingSlots));
    if (session.givesLeases && !hasBacklog) return { slots, waitMs: WAIT_MS.interruptible, takesSuspect: false };
    // A leader that is passed over may have got an urgent job since its last response.
    if (session.givesLeases && !served.includes(session) && nowMs - session.askedMs >= POLL_MS)
      return { slots: 0, waitMs: 0, takesSuspect: false };
    const waitMs = mayWait && !session.givesLeases ? WAIT_MS[session.hasLocks ? 'withLocks' : 'idle'] : 0;
    return slots === 0 ? undefined : { slots, waitMs, takesSuspect: session === suspectSource };
  };
  for (const session of sessions.filter(({ isReady }) => isReady)) {
    session.send(sources.includes(session) ? fetchFrom(session) : undefined);
    free -= session.expected.slots;
    if (session.expected.slots === 0) continue;
    session.passes = 0;
    for (const lower of backlogs) if (lower.rank > session.rank) lower.passes++;
  }
  for (const session of sessions) {
    const areSlotsNeeded = !sources.includes(session) || (backlogs.length > 0 && free <= 0);
    session.hurry(session === suspectSource || (session.expected.slots > 0 && areSlotsNeeded));
  }
}
