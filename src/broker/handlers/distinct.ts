/**
 * What a request names twice is answered once. Otherwise a small request could repeat a large topic, group or
 * partition until its response fills the heap.
 */

/** The first item of each key. */
export function distinctBy<T>(items: readonly T[], keyOf: (item: T) => unknown): T[] {
  const seen = new Set<unknown>();
  return items.filter((item) => isNew(seen, keyOf(item)));
}

/** A test that passes each partition once. */
export function firstMentions(): (topic: string, partition: number) => boolean {
  const seen = new Map<string, Set<number>>();
  return (topic, partition) => {
    if (!seen.has(topic)) seen.set(topic, new Set());
    return isNew(seen.get(topic)!, partition);
  };
}

/** The topics of a request, with each partition only where it is first named. */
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
