/**
 * A leader aborts a snapshot transfer, but a full channel drops the abort message. Its next transfer must not have to
 * wait until the follower times out the first.
 */
import { CHANNEL } from '../../../src/raft/transport.ts';
import { damageFoundOnce, laggingFollower } from './lagging-follower.ts';

/** The leader retries after a second. This is far below the stall timeout of a transfer. */
const CATCH_UP_MS = 10_000;
const FULL_MS = 500;

export async function leaderBeginsAgain(seed: number): Promise<void> {
  const { time, random, network, until, write, leader, follower, expectComplete } = await laggingFollower(seed);
  let fullUntilMs = 0;
  network.isFull = (from, to, channel) =>
    from === leader.brokerId && to === follower.brokerId && channel === CHANNEL.bulk && time.now < fullUntilMs;
  damageFoundOnce(leader, () => {
    fullUntilMs = time.now + random.next() * FULL_MS + 10;
  });
  follower.start();
  const isInstalled = (): boolean => follower.driver?.metrics.catchUpsInstalled === 1;
  await until(isInstalled, CATCH_UP_MS, 'A follower keeps waiting for a snapshot that its leader aborted');
  await write(3);
  await time.runFor(2_000);
  expectComplete();
}
