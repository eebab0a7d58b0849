import type { CoordinatorCore } from '../../broker/coordinator/coordinator.ts';
import { METADATA_GROUP_ID } from '../../std/brands.ts';

/**
 * Whether a topic may have been deleted, and created again, without this broker's knowledge: its link to a working
 * controller is cut, and the partition has no leader. Groups on other partitions need not wait for the metadata.
 */
export function mayBeDeleted(
  { cluster, raft }: CoordinatorCore,
  { topic, partition }: { readonly topic: string; readonly partition: number },
): boolean {
  const { routes, image, brokerId } = cluster;
  const controller = routes.leaderOf(METADATA_GROUP_ID)?.leader;
  if (controller === undefined || controller === brokerId || raft.isBrokerLive(controller)) return false;
  const placement = image.topics.get(topic)?.partitions[partition];
  return placement !== undefined && routes.leaderOf(placement.groupId)?.ready !== true;
}
