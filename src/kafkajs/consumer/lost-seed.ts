/** The bug: a consumer that forgets its last broker is left without a seed. A TypeError can then stop it for good. */

import { wrap } from '../wrap.ts';
import type { ConsumerCluster } from './internals.ts';

export function repairLostSeed(cluster: ConsumerCluster): void {
  wrap(cluster, 'removeBroker', (remove, address) => {
    const { seedBroker } = cluster.brokerPool;
    remove(address);
    if (cluster.brokerPool.seedBroker === undefined) Object.assign(cluster.brokerPool, { seedBroker });
  });
}
