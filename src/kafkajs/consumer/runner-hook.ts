/** A consumer hides its runners, so they are caught as they start. Those of other consumers are left as they are. */
import type { Cluster, Load } from '../internals.ts';
import type { Runner } from './internals.ts';

const hooked = new WeakSet<object>();
const repairs = new WeakMap<Cluster, (runner: Runner) => void>();

export function forEachRunner(cluster: Cluster, load: Load, repair: (runner: Runner) => void): void {
  repairs.set(cluster, repair);
  const prototype = load('consumer/runner').prototype as Runner;
  if (hooked.has(prototype)) return;
  hooked.add(prototype);
  const { start } = prototype;
  prototype.start = function (this: Runner): Promise<void> {
    const repairRunner = repairs.get(this.consumerGroup.cluster);
    if (repairRunner === undefined) return start.call(this);
    this.start = start;
    repairRunner(this);
    return this.start();
  };
}
