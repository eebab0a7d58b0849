/** An operator replaces every disk in turn, and goes on as soon as the broker says that it is ready. */
import { Violation } from '../raft-oracle.ts';
import { StoryCluster } from './story-cluster.ts';

const TOPICS = ['orders', 'bills', 'parcels'];
const POLL_MS = 1;
const READY_MS_MAX = 60_000;

export async function disksInTurn(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const { random, nodes, time, stepMs } = cluster;
  const writeAll = async (): Promise<void> => {
    for (const topic of TOPICS) await cluster.append(topic, Buffer.from('a'), stepMs, `${topic} takes no record`);
  };
  await cluster.form();
  for (const topic of TOPICS) await cluster.createTopic(topic);
  await writeAll();
  for (const node of random.shuffle(nodes)) {
    node.wipe(random);
    node.start();
    for (let waitedMs = 0; !node.isReady; waitedMs += POLL_MS) {
      if (waitedMs > READY_MS_MAX) throw new Violation(`Broker ${node.brokerId} does not get ready on a new disk`);
      await time.runFor(POLL_MS);
    }
    for (const topic of TOPICS) {
      const replica = cluster.replicaOf(node, topic);
      if (!replica?.membership.voters.some(({ replicaId }) => replicaId === replica.replicaId))
        throw new Violation(`Broker ${node.brokerId} is ready before it has a copy of ${topic}`);
    }
  }
  await writeAll();
}
