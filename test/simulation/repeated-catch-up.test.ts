/** What is committed during a catch-up reaches the follower as state, too, as long as that gains ground. */
import { expect, test } from 'vitest';
import { decodePeerMessage } from '../../src/raft/driver/peer-codec.ts';
import { CHANNEL } from '../../src/raft/transport.ts';
import { groupId } from '../../src/std/brands.ts';
import { SeededRandom } from '../../src/std/seeded-random.ts';
import { encodeCommand } from './list-state-machine.ts';
import { smallCluster } from './small-cluster.ts';

const GROUP = groupId(1);
const LARGE_BYTES = 200_000;
const SMALL_BYTES = 100;

test.each([
  { meanwhile: [100], catchUps: 1 },
  { meanwhile: [600, 200, 20], catchUps: 3 },
  { meanwhile: [300, 200], catchUps: 2 },
])('$meanwhile entries during one after the other make $catchUps', async ({ meanwhile, catchUps }) => {
  // One piece at a time: each catch-up takes some round trips, in which entries are committed.
  const { time, network, brokers } = await smallCluster(3, 1, { catchUpWindowBytes: 1 }, 'partition');
  const leader = brokers.find((broker) => broker.driver?.get(GROUP)?.isReady)!;
  const follower = brokers.find((broker) => broker !== leader)!;
  let [proposed, applied] = [0, 0];
  const propose = (count: number, sizeBytes: number): void => {
    for (let left = count; left > 0; left--) {
      leader.driver!.get(GROUP)!.propose([encodeCommand(++proposed, sizeBytes)], ({ kind }) => {
        if (kind === 'applied') applied++;
      });
    }
  };
  follower.crash(new SeededRandom(1), false);
  for (let round = 0; round < 24; round++) {
    propose(5, LARGE_BYTES);
    await time.runUntilTrue(() => applied === proposed, 10_000);
    for (const broker of brokers) broker.driver?.checkpoint(GROUP);
    await time.runFor(100);
  }

  const counts = [...meanwhile];
  network.onWire = (_from, _to, channel, bytes) => {
    if (channel !== CHANNEL.bulk) return;
    for (const { kind } of decodePeerMessage(bytes))
      if (kind === 'catchUpOpen') propose(counts.shift() ?? 0, SMALL_BYTES);
  };
  follower.start();
  await time.runUntilTrue(() => counts.length === 0 && follower.listOf(GROUP)?.items.length === proposed, 60_000);
  expect(follower.driver!.metrics.catchUpsInstalled).toBe(catchUps);
  const ids = Array.from({ length: proposed }, (_, at) => at + 1);
  expect(follower.listOf(GROUP)!.items.map(({ id }) => id)).toEqual(ids);
});
