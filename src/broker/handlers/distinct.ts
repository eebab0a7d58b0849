/**
 * Deduplicates request entries. Otherwise a small request could repeat a large topic, group or partition until its
 * response fills the heap.
 */

/** The first item of each key. */
export function distinctBy<T>(items: readonly T[], keyOf: (item: T) => unknown): T[] {
  const seen = new Set<unknown>();
  return items.filter((item) => isNew(seen, keyOf(item)));
}

/** Returns a predicate that is true the first time it sees a partition. */
export function firstMentions(): (topic: string, partition: number) => boolean {
  const seen = new Map<string, Set<number>>();
  return (topic, partition) => {
    if (!seen.has(topic)) seen.set(topic, new Set());
    return isNew(seen.get(topic)!, partition);
  };
}

/** Keeps only the first mention of each partition. */
export function distinctPartitions<T extends { readonly name: string; readonly partitionIndexes: readonly number[] }>(
  topics: readonly T[],
): T[] {
  const isFirst = firstMentions();
  return topics.map((topic) => ({
    ...topic,
    partitionIndexes: topic.partitionIndexes.filter((partition) => isFirst(topic.name, partition)),
  }));
}

function isNew<T>(seen: Set<T>, value: T): boolean {
  return seen.size < seen.add(value).size;
}
