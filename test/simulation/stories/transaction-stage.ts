/** What the stories about transactions share. */
import { RaftDriver } from '../../../src/raft/driver/raft-driver.ts';
import type { SimulatedNode } from '../cluster/simulated-node.ts';
import { TransactionalTopic } from '../cluster/transactions/transactional-topic.ts';
import type { StoryCluster } from './story-cluster.ts';

export const STEP_MS = 60_000;
export const TRANSACTION_PROPERTIES = {
  'transaction.state.log.num.partitions': '1',
  'auto.leader.rebalance.enable': 'false',
  'log.cleaner.backoff.ms': '200',
  'log.cleaner.dedupe.buffer.size': '1048576',
};

/** Starts the transactional workload of the cluster simulation. */
export function startTransactions(
  { client, random, oracle }: StoryCluster,
  configs: Readonly<Record<string, string>>,
): TransactionalTopic {
  const topic = new TransactionalTopic({
    random: random.fork(),
    client: client.options,
    replicationFactor: 3,
    configs,
    oracle: oracle.transactions,
    log: () => undefined,
    fail: client.options.broken,
  });
  topic.start();
  return topic;
}

/** Until it restarts, `route` decides when and how often the requests of a broker to others are sent. */
export function intercept(
  node: SimulatedNode,
  route: (service: string, send: () => Promise<Uint8Array>) => Promise<Uint8Array>,
): void {
  const driver = node.driver!;
  driver.request = (to, service, ...rest) =>
    route(service, async () => {
      if (node.driver !== driver) throw new Error('Its sender does not run');
      return RaftDriver.prototype.request.call(driver, to, service, ...rest);
    });
}
