export const PARTITIONS_DIRECTORY = 'topics';
/** Topic names can have 249 characters, but the whole directory name must not exceed 255. */
export const TOPIC_CHARACTERS_MAX = 200;

/** The replica id alone makes the name unique. Topic and partition are there for operators. */
export function replicaDirectory(topic: string, partition: number, replicaId: number): string {
  return `${PARTITIONS_DIRECTORY}/${topic.slice(0, TOPIC_CHARACTERS_MAX)}-${partition}.${replicaId}`;
}
