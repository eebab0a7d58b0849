import { holdIn } from '../../client/admin/share-offsets.ts';
import type { ClusterSnapshot } from '../watch/cluster-watch.ts';

export interface Queue {
  readonly group: string;
  readonly topics: readonly string[];
  readonly isPaused: boolean;
}

/** The share groups whose single jobs can be listed. Kafka has no API for that. */
export function queuesIn(snapshot: Pick<ClusterSnapshot, 'look' | 'history'> | undefined): Queue[] {
  if (!snapshot?.look.isFlotilla) return [];
  return [...snapshot.history.groups]
    .filter(([, track]) => track.isShareGroup)
    .map(([group, track]) => {
      const shares = track.group.shares ?? [];
      return { group, topics: [...new Set(shares.map(({ topic }) => topic))], isPaused: holdIn(shares) === 'pause' };
    });
}
