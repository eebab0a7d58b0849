/** Splits `items` wherever one does not continue the run that ends with `previous`. */
export function runsOf<Item>(
  items: readonly Item[],
  continues: (previous: Item, item: Item, first: Item) => boolean,
): Item[][] {
  const runs: Item[][] = [];
  for (const item of items) {
    const run = runs.at(-1);
    if (run !== undefined && continues(run.at(-1)!, item, run[0]!)) run.push(item);
    else runs.push([item]);
  }
  return runs;
}
