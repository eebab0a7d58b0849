import { advise, type Finding } from '../../../admin-api/finding.ts';
import type { StalledReplica } from '../../../admin-api/restore.ts';
import type { Cluster } from '../../../broker/cluster/cluster.ts';
import type { MetadataImage } from '../../../broker/cluster/metadata/metadata-image.ts';
import { aboutPartitions } from '../../../broker/findings/named.ts';
import { flotillaCommand } from '../../../std/command-text.ts';

/** Yields one finding for each restore that has stalled replicas on this broker. */
export function* restoreFindings({ image, brokerId }: Cluster, all: readonly StalledReplica[]): Generator<Finding> {
  for (const [command, stalled] of Map.groupBy(all, ({ topicId }) => skipCommand(image, topicId))) {
    if (command === undefined) continue;
    yield {
      code: 'restore-damaged',
      severity: 'critical',
      broker: brokerId,
      ...aboutPartitions(
        `Broker ${brokerId} cannot restore partitions from their backup`,
        stalled.map(({ topicId, partition }) => `${image.topicById(topicId)!.name}-${partition}`),
      ),
      cause: stalled[0]!.problem,
      consequence: 'The restore does not finish, and consumers fail at the damaged records',
      ...advise('Replace the object with an intact copy. To give up its records and all earlier ones instead', command),
    };
  }
}

function skipCommand(image: MetadataImage, topicId: string): string | undefined {
  const name = image.topicById(topicId)?.name;
  const topic = image.restoredTopics.get(topicId);
  if (name === undefined) return undefined;
  if (topic?.isComplete !== false) {
    return image.restored && flotillaCommand('restore', '--from', image.restored.address, '--skip-damaged');
  }
  return flotillaCommand(
    'restore',
    '--from',
    topic.origin.address,
    '--topic',
    topic.name,
    '--as',
    name,
    '--skip-damaged',
  );
}
