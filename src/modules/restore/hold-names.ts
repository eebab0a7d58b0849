/** Names of what is held in backups while it is restored. */
import type { BackupOrigin } from '../../broker/cluster/restored-from.ts';

/** Of a point that a whole cluster is restored from. */
export function clusterHold(clusterId: string, { point }: Pick<BackupOrigin, 'point'>): string {
  return `restore-${clusterId}-${point}`;
}

/** Of one topic of a point. `topicId`: of the new topic. */
export function topicHold(topicId: string): string {
  return `restore-${topicId}`;
}
