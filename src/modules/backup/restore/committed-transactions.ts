import { decodePartitionState } from '../../../broker/partition/partition-checkpoint.ts';
import type { CommittedTransactions } from '../../../broker/partition/transaction.ts';
import { TRANSACTION_STATE_TOPIC } from '../../../kafka-protocol/internal-topics.ts';
import type { PointRow } from '../../bucket/point.ts';
import { decodeTransactionalIds } from '../../transactions/transactional-id.ts';
import type { FoundPoint } from '../points/restorable-point.ts';
import { pointMetadata } from './point-metadata.ts';

const READS_AT_ONCE = 16;

/** Transactions that were decided as committed at the point, but may still be open in some of its partitions. */
export async function readCommittedTransactions({ folder, point }: FoundPoint): Promise<CommittedTransactions> {
  const topicId = pointMetadata(point.metadata).topics.get(TRANSACTION_STATE_TOPIC)?.topicId;
  const waiting = point.rows.filter((row) => row.topicId === topicId);
  const committed = new Map<number, number>();
  const read = async ({ state }: PointRow): Promise<void> => {
    const { extension } = decodePartitionState(await folder.readPlace(state));
    for (const { status, marker, number } of extension.length === 0 ? [] : decodeTransactionalIds(extension)) {
      if (status === 'committing') committed.set(marker!.producerId, number);
    }
  };
  while (waiting.length > 0) await Promise.all(waiting.splice(0, READS_AT_ONCE).map(read));
  return committed;
}
