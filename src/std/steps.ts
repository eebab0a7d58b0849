/** Work that grows with the data, and that yields wherever it may be interrupted. */
import type { Timers } from './environment.ts';

export type Steps<Result = void> = Generator<void, Result, void>;

/** A step of so many small items takes a few milliseconds. */
export const ITEMS_PER_STEP = 2_000;

export function finishNow<Result>(steps: Steps<Result>): Result {
  for (;;) {
    const step = steps.next();
    if (step.done) return step.value;
  }
}

/** Takes one step in each turn of the event loop, so that heartbeats go on. */
export async function finishInTurns<Result>(steps: Steps<Result>, timers: Pick<Timers, 'soon'>): Promise<Result> {
  for (;;) {
    const step = steps.next();
    if (step.done) return step.value;
    await new Promise<void>((resolve) => timers.soon(resolve));
  }
}

export function* forEachInSteps<Item>(items: Iterable<Item>, visit: (item: Item) => void): Steps {
  let count = 0;
  for (const item of items) {
    visit(item);
    if (++count % ITEMS_PER_STEP === 0) yield;
  }
}

/** A merge sort. `sort` recognizes two sorted runs, and merges them in linear time. */
export function* sortInSteps<Item>(items: readonly Item[], compare: (one: Item, other: Item) => number): Steps<Item[]> {
  const runs: Item[][] = [];
  for (let at = 0; at < items.length; at += ITEMS_PER_STEP) {
    if (at > 0) yield;
    runs.push(items.slice(at, at + ITEMS_PER_STEP).sort(compare));
  }
  while (runs.length > 1) {
    yield;
    runs.push(runs.shift()!.concat(runs.shift()!).sort(compare));
  }
  return runs[0] ?? [];
}
