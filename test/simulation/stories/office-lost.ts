/**
 * A leader is deposed during a snapshot transfer, and a full channel drops its abort message. The follower must resume
 * as soon as it learns of the new leader, long before the transfer times out.
 */
import { CHANNEL } from '../../../src/raft/transport.ts';
import { damageFoundOnce, GROUP, laggingFollower } from './lagging-follower.ts';

/** Far below the stall timeout of a transfer. */
const CATCH_UP_MS = 12_000;

export async function officeLost(seed: number): Promise<void> {
  const story = await laggingFollower(seed);
  const { time, random, network, groupOf, until, write, leader, follower, third, expectComplete } = story;
  let isFull = false;
  network.isFull = (from, to, channel) =>
    isFull && from === leader.brokerId && to === follower.brokerId && channel === CHANNEL.bulk;
  damageFoundOnce(leader, () => {
    isFull = true;
    time.after(random.next() * 10, () => void groupOf(leader)?.transferLeadership(third.brokerId));
  });
  follower.start();
  await until(() => third.driver?.get(GROUP)?.isReady === true, CATCH_UP_MS, 'The third broker does not lead');
  const isInstalled = (): boolean => follower.driver?.metrics.catchUpsInstalled === 1;
  await until(isInstalled, CATCH_UP_MS, 'A follower keeps waiting for a snapshot from a deposed leader');
  await write(3);
  await time.runFor(2_000);
  expectComplete();
}
