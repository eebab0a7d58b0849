/** Estimates the disk space that all replicas of a restored point need. */

import type { TopicImage } from '../../../broker/cluster/metadata/metadata-image.ts';
import { decodePartitionState } from '../../../broker/partition/partition-checkpoint.ts';
import { type PointRow, sizeOfRecords } from '../../bucket/point.ts';
import type { FoundPoint } from '../points/restorable-point.ts';
import { pointMetadata } from './point-metadata.ts';

const READS_AT_ONCE = 16;

export interface DiskBytesOptions {
  /** If undefined, each topic keeps its own. */
  readonly replicationFactor: number | undefined;
  /** Whether the topic's records are copied to this cluster's bucket instead of its disks. */
  staysInBucket(topic: TopicImage): boolean;
}

export async function diskBytes({ folder, point }: FoundPoint, options: DiskBytesOptions): Promise<number> {
  const metadata = pointMetadata(point.metadata);
  const bytesOf = async (row: PointRow): Promise<number> => {
    const topic = metadata.topicById(row.topicId);
    if (topic === undefined || row.extents.length === 0 || options.staysInBucket(topic)) return 0;
    const replicas = options.replicationFactor ?? topic.partitions[row.partition]?.replicas.length ?? 0;
    const isCompacted = topic.configs.get('cleanup.policy')?.includes('compact') === true;
    return replicas * (isCompacted ? compactedBytes(row, await folder.readPlace(row.state)) : sizeOfRecords(row));
  };
  let sum = 0;
  for (let at = 0; at < point.rows.length; at += READS_AT_ONCE) {
    for (const bytes of await Promise.all(point.rows.slice(at, at + READS_AT_ONCE).map(bytesOf))) sum += bytes;
  }
  return sum;
}

/** The partition's former size. Points from earlier versions lack it, so the uncompacted part is a lower bound. */
function compactedBytes(row: PointRow, state: Uint8Array): number {
  const { compaction, segments } = decodePartitionState(state);
  const parts =
    segments.length > 0 ? segments : row.extents.filter(({ base, next, list }) => (list ? base : next) > compaction.to);
  return Math.min(
    sizeOfRecords(row),
    parts.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0),
  );
}
