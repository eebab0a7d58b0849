import { replicaId as asReplicaId, type ReplicaId } from '../../../std/brands.ts';
import type { Disk } from '../../../std/disk.ts';

export const PARTITIONS_DIRECTORY = 'topics';
/** Topic names can have 249 characters, but the whole directory name must not exceed 255. */
export const TOPIC_CHARACTERS_MAX = 200;

/** The replica id alone makes the name unique. Topic and partition are there for operators. */
export function replicaDirectory(topic: string, partition: number, replicaId: number): string {
  return `${PARTITIONS_DIRECTORY}/${topic.slice(0, TOPIC_CHARACTERS_MAX)}-${partition}.${replicaId}`;
}

export interface ReplicaFolder {
  readonly topic: string;
  readonly partition: number;
  readonly replicaId: ReplicaId;
  readonly directory: string;
}

export async function replicaFolders(disk: Disk): Promise<ReplicaFolder[]> {
  return (await disk.list(PARTITIONS_DIRECTORY)).flatMap((name) => {
    const [, topic, partition, id] = /^(.+)-(\d+)\.(\d+)$/.exec(name) ?? [];
    if (topic === undefined) return [];
    return {
      topic,
      partition: Number(partition),
      replicaId: asReplicaId(Number(id)),
      directory: `${PARTITIONS_DIRECTORY}/${name}`,
    };
  });
}
