/** A record that exceeds the link's message size and a WAL segment must be acknowledged and reach every broker. */
import { SMALL_MESSAGE_BYTES_MAX } from '../simulated-network.ts';
import { StoryCluster } from './story-cluster.ts';

const TOPIC = 'topic';
const STEP_MS = 20_000;
const CONFIGS = [{ name: 'max.message.bytes', value: `${3 * SMALL_MESSAGE_BYTES_MAX}` }];

export async function largeRecord(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const { random, nodes } = cluster;
  await cluster.form();
  await cluster.createTopic(TOPIC, CONFIGS);
  const value = random.bytes(random.between(SMALL_MESSAGE_BYTES_MAX, 2 * SMALL_MESSAGE_BYTES_MAX));
  await cluster.append(TOPIC, value, STEP_MS, 'A large record is not acknowledged');
  const haveIt = (): boolean => {
    const ends = nodes.map((node) => cluster.replicaOf(node, TOPIC)?.appliedIndex);
    return ends.every((end) => end !== undefined && end === ends[0]);
  };
  await cluster.until(haveIt, STEP_MS, 'A broker does not get a large record');
}
