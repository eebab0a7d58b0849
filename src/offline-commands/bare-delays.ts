/** Partition files have no configs, so only their records show how long a topic's delays were. */
import { runAtIn } from '../kafka-protocol/run-at-header.ts';
import type { BarePartition } from './bare-partitions.ts';

export interface DelayedTopic {
  readonly topic: string;
  /** The jobs that are not due. */
  readonly scheduled: number;
  /** The time until the last of them is due. */
  readonly delayMs: number;
  readonly hasMalformed: boolean;
}

export async function bareDelays(partitions: readonly BarePartition[], nowMs: number): Promise<DelayedTopic[]> {
  const topics: DelayedTopic[] = [];
  for (const [topic, own] of Map.groupBy(partitions, (each) => each.topic)) {
    const found = { topic, scheduled: 0, delayMs: 0, hasMalformed: false };
    for (const partition of own) {
      for await (const records of partition.records()) {
        for (const runAtMs of records.flatMap(({ headers }) => runAtIn(headers) ?? [])) {
          found.hasMalformed ||= Number.isNaN(runAtMs);
          if (runAtMs > nowMs) {
            found.scheduled++;
            found.delayMs = Math.max(found.delayMs, runAtMs - nowMs);
          }
        }
      }
    }
    if (found.scheduled > 0) topics.push(found);
  }
  return topics;
}
