/** One broker's disk stays full. The other two must accept writes, no matter which broker was the leader. */
import { Violation } from '../raft-oracle.ts';
import { StoryCluster } from './story-cluster.ts';

const TOPIC = 'topic';
const RECORDS = 20;
const STEP_MS = 10_000;
/** The longest pause between records: enough for a broker to check its disk and tell its peers. */
const PAUSE_MS = 500;

export async function diskStaysFull(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const { time, random, nodes } = cluster;
  await cluster.form();
  await cluster.createTopic(TOPIC);
  await cluster.append(TOPIC, Buffer.from('before'), STEP_MS, 'A record is not acknowledged');
  const full = random.pick(nodes);
  full.disk.capacityBytes = full.disk.usedBytes;
  await cluster.until(() => full.driver!.diskFull, STEP_MS, 'A broker does not notice that its disk is full');
  for (let record = 0; record < RECORDS; record++) {
    await time.runFor(random.below(PAUSE_MS));
    const value = Buffer.alloc(random.between(10, 6_000));
    await cluster.append(TOPIC, value, STEP_MS, 'One broker without space keeps clients from writing');
  }
  if (cluster.leaderOf(TOPIC) === full) throw new Violation('A broker without space leads');
}
