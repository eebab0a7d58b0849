import { isComplete, type Partition } from '../watch/poll.ts';
import { brokerRows } from './brokers-view.ts';
import { groupRows } from './groups-view.ts';
import type { ViewContext } from './view.ts';
import { writing } from './writing.ts';

export function overviewView(context: ViewContext) {
  const { look, storage, history, problems, journal } = context;
  const groups = groupRows(history);
  const rates = [...history.topics].map(([name, series]) => ({ name, rate: history.rateOf(series) ?? 0 }));
  const lackingCopy = look.partitions.filter(({ inSync, replicas }) => inSync.length < replicas.length);
  const worries = problems.filter(({ level }) => level !== 'fine');
  const up = new Set(look.brokers.filter(({ state }) => state === 'up').map(({ id }) => id));
  const away = new Set(look.brokers.filter(({ state }) => state === 'away').map(({ id }) => id));
  // A leader goes on for a few seconds after it has lost its majority.
  const isDown = ({ leader, replicas }: Partition): boolean =>
    leader === undefined || (look.isFlotilla && 2 * replicas.filter((id) => !away.has(id)).length <= replicas.length);
  const isUnheard = ({ topic, leader, end }: Partition): boolean =>
    !up.has(leader!) || (look.topics.has(topic) && end === undefined);
  return {
    isEmpty: worries.length === 0 && isComplete(look) && look.partitions.every(({ end }) => !end),
    stopsWrites:
      problems.some(({ stopsWrites }) => stopsWrites) ||
      look.partitions.some(isDown) ||
      lackingCopy.some(({ topic, inSync }) => inSync.length < (storage.inSyncMin.get(topic) ?? 1)),
    stopsAllWrites: look.partitions.length > 0 && look.partitions.every(isDown),
    mayStopWrites: look.partitions.some(isUnheard),
    isComplete: isComplete(look),
    mayLackGroups: look.mayLackGroups,
    isChecking: groups.some(({ outlook }) => outlook.kind === 'checking'),
    problems: worries.slice(0, 3),
    watched: worries.filter(({ level }) => level === 'watch').length,
    otherProblems: worries.slice(3).length,
    unreplicated: look.partitions.filter(({ replicas }) => replicas.length === 1).length,
    partitions: look.partitions.length,
    leaderless: look.partitions.filter(({ leader }) => leader === undefined).length,
    lackingCopy: lackingCopy.length,
    groups: groups.slice(0, 5),
    otherGroups: groups.slice(5).length,
    events: journal.events.slice(0, 6),
    writing: writing(context),
    busiest: rates
      .filter(({ rate }) => rate > 0)
      .sort((a, b) => b.rate - a.rate)
      .slice(0, 3),
    brokers: brokerRows(context),
  };
}
