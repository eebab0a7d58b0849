import { eraOf } from '../../../std/term-era.ts';
import type { ExportWatermark } from './export-watermark.ts';
import type { RestoredFrom } from './topic-cursor.ts';

/**
 * Whether a table's rows are those of a restored topic's original. A recovery after the recovery point may have given
 * the same offsets to other records, and so may another cluster.
 */
export function isOriginal({ clusterId, topicId, next }: ExportWatermark, original: RestoredFrom): boolean {
  if (clusterId !== original.clusterId || topicId !== original.topicId) return false;
  return [...next.values()].every(({ epoch }) => eraOf(epoch) <= eraOf(original.lastEpoch));
}
