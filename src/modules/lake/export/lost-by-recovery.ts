import { ExportError } from './export-error.ts';
import type { NextOffset } from './export-watermark.ts';
import type { RecordSource } from './topic-cursor.ts';

/** By partition, the offset from which exported records are no longer in the topic, because a recovery lost them. */
export async function lostByRecovery(
  source: RecordSource,
  next: ReadonlyMap<number, NextOffset>,
): Promise<ReadonlyMap<number, number>> {
  if (next.size === 0) return new Map();
  const kept = await source.keptUpTo(next);
  const silent = [...next.keys()].find((partition) => !kept.has(partition));
  if (silent !== undefined) throw new ExportError('unavailable', `Partition ${silent} has no reachable leader`);
  return new Map([...kept].filter(([partition, offset]) => offset < next.get(partition)!.offset));
}
