import { holdIn } from '../../client/admin/share-offsets.ts';
import { shareSettings } from '../../client/admin/share-settings.ts';
import { sum } from '../sum.ts';
import type { ViewContext } from './view.ts';

/** The page fetches the jobs itself, so that a poll does not read the log, or move the rows. */
export async function jobsView({ query: { name = '' }, client, watch, history }: ViewContext) {
  const track = history.groups.get(name);
  if (track === undefined) throw new Error(`There is no group “${name}”, or you lack permission`);
  const positions = track.group.shares ?? [];
  const settings =
    track.isShareGroup && !watch.outage ? await shareSettings(client, name).catch(() => undefined) : undefined;
  return {
    name,
    isPaused: holdIn(positions) === 'pause',
    lacksDeadLetterTopic: settings?.deadLetterTopic === null,
    waiting: track.waitingJobs,
    running: sum(positions, ({ counts }) => counts?.running ?? 0),
    inBackoff: sum(positions, ({ counts }) => counts?.delayed ?? 0),
    scheduled: sum(positions, ({ scheduled }) => scheduled ?? 0),
    dead: sum(positions, ({ openDead }) => openDead ?? 0),
  };
}
