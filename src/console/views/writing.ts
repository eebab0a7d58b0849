import { sum } from '../sum.ts';
import type { ClusterSnapshot } from '../watch/cluster-watch.ts';

export type Writing = ReturnType<typeof writing>;

/** The write rate of one topic or of all. Bytes are estimated from the mean size of stored records. */
export function writing({ look, history, storage }: ClusterSnapshot, topic?: string) {
  const series = history.topics.get(topic ?? '') ?? history.written;
  const topics = topic === undefined ? history.topics.keys() : [topic];
  return {
    curve: series.curve(look.atMs),
    recordRate: history.rateOf(series),
    byteRate: sum(
      topics,
      (name) => (history.rateOf(history.topics.get(name)) ?? 0) * (storage.recordBytes.get(name) ?? 0),
    ),
  };
}
