import type { MetadataImage } from '../../../broker/cluster/metadata/metadata-image.ts';
import { type ClassicPartitions, CONSUMER_PROTOCOL_TYPE, readAssignment } from '../consumer-subscription.ts';
import type { DurableGroup } from '../group-command.ts';
import type { GroupState } from '../group-state.ts';

/** The partitions that each member of a group owns, in either protocol. */
export function assignedPartitions(
  state: Pick<GroupState, 'consumerState'>,
  { groupId, protocolType, members }: DurableGroup,
  image: Pick<MetadataImage, 'topicById'>,
): ClassicPartitions[] {
  const consumers = state.consumerState(groupId);
  if (consumers !== undefined) {
    return [...consumers.members.values()].map(({ current }) =>
      Array.from(current.assigned, ([topicId, grants]) => ({
        topic: image.topicById(topicId)?.name ?? '',
        partitions: [...grants.keys()],
      })),
    );
  }
  if (protocolType !== CONSUMER_PROTOCOL_TYPE) return [];
  return members.map(({ assignment }) => readAssignment(assignment)?.partitions ?? []);
}
