/** A broker's link to the bucket. Uploads take turns, and continue when nobody waits for them any more. */
import type { ObjectStore } from '../../../src/std/object-store.ts';
import { Pace } from '../../../src/std/pace.ts';
import { sleep } from '../../../src/std/sleep.ts';
import type { SimulatedMachineTime } from '../simulated-clock.ts';

/** Only records count: the model's are so small that its recovery points would outweigh them. */
export function overSlowLink(
  store: ObjectStore,
  machine: SimulatedMachineTime,
  bytesPerSecond: () => number,
): ObjectStore {
  const pace = new Pace({ clock: machine, timers: machine }, bytesPerSecond);
  const create = store.create.bind(store);
  store.create = async (key, pieces) => {
    if (key.includes('/data/')) await sleep(machine, pace.charge(Buffer.concat(pieces).length));
    return create(key, pieces);
  };
  return store;
}
