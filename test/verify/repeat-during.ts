import { pause } from '../chaos/clients/network.ts';

const PAUSE_MS = 200;

/** Repeats `step` as a light load until `faults` are over, and once more after them. */
export async function repeatDuring(step: () => Promise<unknown>, faults: () => Promise<unknown>): Promise<void> {
  let isOver = false;
  const repeat = async (): Promise<void> => {
    while (!isOver) await step().then(() => pause(PAUSE_MS));
    await step();
  };
  const end = (): void => {
    isOver = true;
  };
  await Promise.all([repeat(), faults().finally(end)]);
}
