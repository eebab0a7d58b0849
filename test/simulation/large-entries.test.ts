/** Entries, states and responses near each size limit are either fully replicated or rejected before any write. */
import { describe, expect, it } from 'vitest';
import type { ProposalOutcome } from '../../src/raft/raft-group.ts';
import { brokerId, groupId } from '../../src/std/brands.ts';
import { encodeCommand } from './list-state-machine.ts';
import { type SmallClusterSizes, smallCluster } from './small-cluster.ts';

const GROUP = groupId(1);
const KIB = 1024;
/** Slightly more than a snapshot piece. Message parts are a sixteenth of this. */
const MESSAGE_BYTES_MAX = 1_200 * KIB;
const ENTRY_BYTES_MAX = 3_000 * KIB;
const WAL = { segmentBytes: 256 * KIB, bytesLimit: 8_192 * KIB, cacheBytes: 256 * KIB };
const CONFIG = { entryBytesMax: ENTRY_BYTES_MAX };

async function cluster(seed: number, options: Pick<SmallClusterSizes, 'wal'> = {}) {
  const sizes = { wal: WAL, messageBytesMax: MESSAGE_BYTES_MAX, ...options };
  const made = await smallCluster(seed, 1, CONFIG, undefined, undefined, sizes);
  const { time, brokers } = made;
  let nextId = 1;
  const propose = async (bytes: number): Promise<string> => {
    const leader = brokers.find((broker) => broker.driver?.get(GROUP)?.isReady)!;
    // What came before may have to leave the WAL first.
    await time.runUntilTrue(() => leader.driver!.get(GROUP)!.hasRoomFor(bytes), 30_000);
    const outcomes: ProposalOutcome[] = [];
    leader.driver!.get(GROUP)!.propose([encodeCommand(nextId++, bytes)], (outcome) => outcomes.push(outcome));
    await time.runUntilTrue(() => outcomes.length > 0, 30_000);
    const [outcome] = outcomes;
    return outcome?.kind === 'refused' ? outcome.reason : outcome!.kind;
  };
  const counts = () => brokers.map((broker) => broker.listOf(GROUP)?.items.length);
  return { ...made, propose, counts };
}

describe('Entries around the limits', () => {
  it('are replicated up to the maximum size, and rejected above it', async () => {
    const { time, random, brokers, propose, counts } = await cluster(1);
    const limits = [WAL.segmentBytes / 4, WAL.segmentBytes, MESSAGE_BYTES_MAX / 8, MESSAGE_BYTES_MAX, ENTRY_BYTES_MAX];
    const sizes = limits.flatMap((limit) => [limit - 200, limit - 1, limit, limit + 1]);
    const outcomes: string[] = [];
    for (const bytes of sizes) outcomes.push(await propose(bytes));
    expect(outcomes).toEqual(sizes.map((bytes) => (bytes > ENTRY_BYTES_MAX ? 'tooLarge' : 'applied')));
    await time.runFor(2_000);
    const taken = sizes.length - 1;
    expect(counts()).toEqual([taken, taken, taken]);
    for (const broker of brokers) broker.crash(random, true);
    for (const broker of brokers) broker.start();
    await time.runUntilTrue(() => counts().every((count) => count === taken), 60_000);
  });

  it('are committed by the next leader although they fill the WAL of each broker', async () => {
    const { time, random, network, brokers, counts } = await cluster(5, {
      wal: { ...WAL, bytesLimit: 4 * WAL.segmentBytes },
    });
    const leader = brokers.find((broker) => broker.driver?.get(GROUP)?.isReady)!;
    const followers = brokers.filter((broker) => broker !== leader);
    const lastIndex = leader.driver!.get(GROUP)!.lastIndex + 1;
    leader.driver!.get(GROUP)!.propose([encodeCommand(1, 1_000 * KIB)], () => undefined);
    // The leader needs receipts to send the whole entry, but must get no acknowledgement.
    await time.runUntilTrue(() => {
      const having = followers.filter(({ driver }) => driver!.get(GROUP)!.lastIndex === lastIndex);
      for (const follower of having) network.block(follower.brokerId, leader.brokerId);
      return having.length === followers.length;
    }, 5_000);
    await time.runFor(20);
    expect(leader.driver!.get(GROUP)!.commitIndex).toBeLessThan(lastIndex);
    for (const broker of brokers) broker.crash(random, false);
    network.heal();
    for (const broker of brokers) broker.start();
    await time.runUntilTrue(() => counts().every((count) => count === 1), 60_000);
  });
});

describe('Requests between brokers', () => {
  it('and their responses may be as large as an entry, and fail with a clear error above that', async () => {
    const { time, brokers } = await cluster(4);
    for (const { driver } of brokers) driver!.serve('double', async (_, payload) => Buffer.concat([payload, payload]));
    const ask = (to: number, bytes: number): Promise<number | string> =>
      time.settle(
        brokers[0]!.driver!.request(brokerId(to), 'double', Buffer.alloc(bytes, 1), 20_000).then(
          ({ length }) => length,
          (error: Error) => error.message,
        ),
        30_000,
      );
    for (const bytes of [10, 64 * KIB, 64 * KIB + 1, MESSAGE_BYTES_MAX / 2, 1_400 * KIB]) {
      expect(await ask(2, bytes)).toBe(2 * bytes);
    }
    expect(await ask(2, 2_000 * KIB)).toMatch(/no room for a response of \d+ bytes/);
    expect(await ask(2, 4_000 * KIB)).toMatch(/no room for a request of \d+ bytes/);
    expect(brokers.map(({ driver }) => driver!.metrics.linksLost)).toEqual([0, 0, 0]);
  });
});
