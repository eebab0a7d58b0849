/**
 * A broker with a liveness timeout of 300 ms runs for a twentieth of the time. Most of its pauses are short, but every
 * third makes its gateway close its connections. Its kafkajs producers must get another gateway.
 */
import { brokerId } from '../../../src/std/brands.ts';
import { StoryCluster } from './story-cluster.ts';

const PERIODS_MS = [190, 190, 350];
const NOTICE_MS = 5_000;

export async function shortPauses(seed: number): Promise<void> {
  const timeouts = { 'raft.liveness.timeout.ms': '300', 'raft.heartbeat.interval.ms': '50' };
  const cluster = new StoryCluster(seed, undefined, timeouts);
  const { time, random, nodes } = cluster;
  await cluster.form();
  // A broker that has just started may be slow.
  await time.runFor(10_000);
  const node = random.pick(nodes);
  const starve = (turn: number): void => {
    const periodMs = PERIODS_MS[turn % PERIODS_MS.length]!;
    node.pause();
    time.after(0.95 * periodMs, () => node.resume());
    time.after(periodMs, () => starve(turn + 1));
  };
  starve(0);
  const isNoticed = (): boolean => nodes.every(({ driver }) => driver?.isBrokerDegraded(brokerId(node.brokerId)));
  await cluster.until(isNoticed, NOTICE_MS, 'A starved broker does not count as degraded');
}
