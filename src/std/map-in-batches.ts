export const BATCH_LENGTH = 2048;

/**
 * Like `Promise.all(items.map(call))`, for the groups or ids of a request, whose pending calls could fill the heap.
 * Unlike with p-map, the first batch starts synchronously, and so before the connection's next request.
 */
export function mapInBatches<Item, Result>(
  items: readonly Item[],
  call: (item: Item) => Result | Promise<Result>,
): Promise<Result[]> {
  const batchAt = (at: number): Promise<Result[]> =>
    Promise.all(items.slice(at, at + BATCH_LENGTH).map((item) => call(item)));
  let all = batchAt(0);
  for (let at = BATCH_LENGTH; at < items.length; at += BATCH_LENGTH) {
    all = all.then(async (results) => {
      results.push(...(await batchAt(at)));
      return results;
    });
  }
  return all;
}
