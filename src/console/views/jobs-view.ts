import { sum } from '../sum.ts';
import type { ViewContext } from './view.ts';

/** The page fetches the jobs itself, so that a poll does not read the log, or move the rows. */
export function jobsView({ query: { name = '' }, history }: ViewContext) {
  const track = history.groups.get(name);
  if (track === undefined) throw new Error(`There is no group “${name}”, or you lack permission`);
  const positions = track.group.shares ?? [];
  return {
    name,
    running: sum(positions, ({ counts }) => counts?.running ?? 0),
    inBackoff: sum(positions, ({ counts }) => counts?.delayed ?? 0),
    scheduled: sum(positions, ({ scheduled }) => scheduled ?? 0),
    dead: sum(positions, ({ openDead }) => openDead ?? 0),
  };
}
