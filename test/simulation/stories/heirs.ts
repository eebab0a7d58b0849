/** Steps for clusters that take over from a lost one. */

import { restoreApi } from '../../../src/kafka-protocol/command-api.ts';
import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import type { StoryCluster } from './story-cluster.ts';

const ANSWER_MS = 10_000;

/** Returns false if another cluster took over first. */
export async function takeOver({ client }: StoryCluster, clusterId: string): Promise<boolean> {
  const options = Buffer.from(JSON.stringify({ from: 's3://backups/prod', clusterId, takesOver: true }));
  for (;;) {
    const answer = await client.ask(restoreApi, 0, { command: 'start', options }, ANSWER_MS);
    client.switchBroker();
    // Any other rejection is caused by an offline broker.
    if (/took over from cluster/.test(`${answer?.errorMessage}`)) return false;
    const result = answer?.errorCode === ErrorCode.NONE ? JSON.parse(Buffer.from(answer.result).toString()) : undefined;
    if (result?.isDone === true) return true;
    await client.sleep(50);
  }
}

export async function killBrokers({ nodes, random, client }: StoryCluster): Promise<void> {
  for (let faults = random.below(4); faults > 0; faults--) {
    await client.sleep(random.below(300));
    const node = random.pick(nodes);
    node.crash(random, random.chance(0.5));
    await client.sleep(random.below(1_000));
    if (node.state === 'down') node.start();
  }
}
