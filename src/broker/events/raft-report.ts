import type { EventLogState, RaftReport } from '../../admin-api/cluster-event.ts';
import type { RaftDriver } from '../../raft/driver/raft-driver.ts';
import { METADATA_GROUP_ID } from '../../std/brands.ts';
import type { MetadataImage } from '../cluster/metadata/metadata-image.ts';
import { placedGroups } from './placed-groups.ts';

export function raftReport(driver: RaftDriver, image: MetadataImage, log: EventLogState): RaftReport {
  const metadata = driver.leaderOf(METADATA_GROUP_ID);
  const lagging = [...driver.laggingFollowers()];
  const placed = lagging.length === 0 ? undefined : placedGroups(image);
  return {
    log,
    metadata: metadata && { leader: metadata.leader, term: metadata.term },
    peers: [...driver.peers.values()]
      .filter(({ lastHeardMs }) => Number.isFinite(lastHeardMs))
      .map(({ brokerId, lastHeardMs }) => ({ broker: brokerId, heardAgoMs: Math.round(driver.nowMs - lastHeardMs) })),
    catchUps: lagging.flatMap(({ groupId, ...follower }) => {
      const group = placed?.get(groupId);
      return group === undefined ? [] : { ...group.name, ...follower };
    }),
  };
}
