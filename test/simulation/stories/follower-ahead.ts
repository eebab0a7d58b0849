/**
 * A follower has applied entries that the next leader does not know to be committed. The leader's disk stalls, and the
 * link between the two breaks. The leader must not crash when it finds the follower ahead of it.
 */
import { laggingFollower } from './lagging-follower.ts';

const BURST = 5;
const STEP_MS = 5_000;
const LATE_MS = 500;
const STALL_MS = 1_500;

export async function followerAhead(seed: number): Promise<void> {
  const { time, random, network, groupOf, until, propose, write, leader, follower, third, expectComplete } =
    await laggingFollower(seed);
  follower.start();
  const end = (): number => groupOf(leader)!.lastIndex;
  const isEven = (): boolean => groupOf(follower)?.appliedIndex === end() && groupOf(third)?.appliedIndex === end();
  await until(isEven, 4 * STEP_MS, 'A follower is not caught up');
  // The next leader gets the entries, but not their commit.
  const before = end();
  propose(BURST);
  await until(() => end() > before, STEP_MS, 'Nothing is proposed');
  await until(() => groupOf(third)!.lastIndex === end(), STEP_MS, 'Entries do not arrive');
  network.block(leader.brokerId, third.brokerId);
  await until(() => groupOf(follower)!.appliedIndex === end(), STEP_MS, 'Entries are not applied');
  const ahead = end();
  // Neither follower sees the connection close. The one that times out last rejects the other, and is elected.
  network.block(leader.brokerId, follower.brokerId);
  leader.crash(random, false);
  third.pause();
  await time.runFor(LATE_MS);
  third.resume();
  await until(() => groupOf(third)!.role === 'leader', STEP_MS, 'The follower that is behind is not elected');
  network.unblock(leader.brokerId, follower.brokerId);
  network.unblock(leader.brokerId, third.brokerId);
  third.stalledUntilMs = time.now + STALL_MS;
  if (groupOf(third)!.appliedIndex >= ahead) throw new Error('The new leader is not behind its follower');
  // Before anything is acknowledged to it.
  network.breakLink(third.brokerId, follower.brokerId);
  await until(() => groupOf(third)!.isReady, 4 * STEP_MS, 'The new leader does not become ready');
  leader.start();
  await write(3);
  await until(
    () => groupOf(leader)?.appliedIndex === groupOf(third)!.appliedIndex,
    STEP_MS,
    'A broker is not caught up',
  );
  await time.runFor(500);
  expectComplete();
}
