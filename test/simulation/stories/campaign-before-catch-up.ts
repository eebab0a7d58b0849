/**
 * A follower that needs a snapshot campaigns unsuccessfully, and so forgets its leader. It gets no appends, so it must
 * learn the leader from the snapshot transfer itself.
 */
import { damageFoundOnce, GROUP, laggingFollower } from './lagging-follower.ts';

/** A leader tries again after a second. */
const PAUSE_MS = 1_000;
const CATCH_UP_MS = 20_000;

export async function campaignBeforeCatchUp(seed: number): Promise<void> {
  const { time, random, until, write, leader, follower, expectComplete } = await laggingFollower(seed);
  damageFoundOnce(leader, () => {
    time.after(random.next() * 0.9 * PAUSE_MS, () => {
      const driver = follower.driver!;
      const replica = driver.replicas.get(GROUP)!;
      // A follower that knows of an announced leader ignores `campaign()`.
      driver.enqueue(() => driver.step(replica, { kind: 'leaderLost', nowMs: driver.nowMs, delayMs: 0 }));
    });
  });
  follower.start();
  const isInstalled = (): boolean => follower.driver?.metrics.catchUpsInstalled === 1;
  await until(isInstalled, CATCH_UP_MS, 'A follower that campaigned in vain is not caught up');
  await write(3);
  await time.runFor(2_000);
  expectComplete();
}
