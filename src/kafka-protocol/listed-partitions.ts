/** Tests whether a client's list has a partition. The list may name a topic more than once. */
export function listedPartitions<Listed extends { readonly partitions: readonly number[] }>(
  list: readonly Listed[],
  topicOf: (listed: Listed) => string,
): (topic: string, partition: number) => boolean {
  const byTopic = new Map<string, Set<number>>();
  for (const listed of list) {
    const known = byTopic.get(topicOf(listed)) ?? new Set();
    for (const partition of listed.partitions) known.add(partition);
    byTopic.set(topicOf(listed), known);
  }
  return (topic, partition) => byTopic.get(topic)?.has(partition) ?? false;
}
