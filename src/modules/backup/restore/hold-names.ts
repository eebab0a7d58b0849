/** Names of the holds that restores create in a backup. */
import type { BackupOrigin } from '../../../broker/cluster/metadata/restored-from.ts';

export function clusterHold(clusterId: string, { point }: Pick<BackupOrigin, 'point'>): string {
  return `restore-${clusterId}-${point}`;
}

/** `topicId` is the id of the new topic. */
export function topicHold(topicId: string): string {
  return `restore-${topicId}`;
}
