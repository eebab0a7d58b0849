import { Violation } from '../../raft-oracle.ts';
import { RackStage } from './rack-stage.ts';

const TOPIC = 'topic';
/** A few messages and a flush. A commit that waits for more entries to travel with takes 50 ms. */
const DELAY_MS_MAX = 25;

export async function laggingRack(seed: number): Promise<void> {
  const stage = new RackStage(seed);
  const { cluster, follower } = stage;
  const { time } = cluster;
  await cluster.form();
  await stage.createTopic(TOPIC);
  const { cursors } = stage.poll([stage.cursor(TOPIC)], {}, 20);
  await stage.expectRead(TOPIC, cursors, 'A consumer gets no records');
  await time.runFor(1_000);
  await stage.expectAtFollower(TOPIC, cursors);
  for (let record = 0; record < 3; record++) {
    await time.runFor(100);
    await stage.expectRead(TOPIC, cursors, 'A follower learns of a commit late', DELAY_MS_MAX);
  }

  // A new consumer starts at an offset that the leader has, and the follower has not flushed yet.
  const refusalsAhead = async (stallMs: number): Promise<number> => {
    follower.stalledUntilMs = time.now + stallMs;
    await stage.append(TOPIC);
    const ahead = stage.cursor(TOPIC);
    ahead.seek(stage.endOf(TOPIC));
    const polling = stage.poll([ahead], {}, 20);
    await time.runFor(stallMs);
    await stage.expectRead(TOPIC, [ahead], 'A consumer that was ahead of a follower gets no records');
    polling.stop();
    return polling.consumer.counts.offsetsNotAvailable;
  };
  if ((await refusalsAhead(300)) > 0) throw new Violation('A follower does not wait until it has an offset');
  if ((await refusalsAhead(1_500)) === 0) throw new Violation('A consumer waits long at a stalled follower');
}
