/** Snapshot transfers repeat while they reduce the lag, and do not wait for less urgent ones or for another leader's. */
import { expect, onTestFinished, test, vi } from 'vitest';
import type { Member } from '../../src/raft/core/types.ts';
import { decodePeerMessage } from '../../src/raft/driver/links/peer-codec.ts';
import type { RaftGroup } from '../../src/raft/raft-group.ts';
import { CHANNEL } from '../../src/raft/transport.ts';
import { groupId, METADATA_GROUP_ID, replicaId } from '../../src/std/brands.ts';
import { SILENT_LOG } from '../../src/std/log.ts';
import { SeededRandom } from '../../src/std/seeded-random.ts';
import { encodeCommand } from './list-state-machine.ts';
import { ObservedPartition } from './observed-partition.ts';
import { smallCluster } from './small-cluster.ts';

const GROUP = groupId(1);
const LARGE_BYTES = 200_000;
const SMALL_BYTES = 100;

/** Writes so much that a stopped follower needs a snapshot. Returns the number of entries in each group. */
async function outgrowWal(
  { time, brokers }: Pick<Awaited<ReturnType<typeof smallCluster>>, 'time' | 'brokers'>,
  groups: readonly RaftGroup[],
  entriesPerRound: number,
): Promise<number> {
  const rounds = 24;
  let id = 0;
  for (let round = 0; round < rounds; round++) {
    for (const group of groups) {
      for (let left = entriesPerRound; left > 0; left--) group.propose([encodeCommand(++id, LARGE_BYTES)], () => {});
    }
    await time.runFor(200);
    for (const { driver } of brokers) for (const { groupId } of groups) driver?.checkpoint(groupId);
    await time.runFor(100);
  }
  return rounds * entriesPerRound;
}

/** The transfer of `endless` never ends, and that of `later` fails until it has begun. Returns whether it has. */
function stallBefore(endless: RaftGroup, later: RaftGroup): () => boolean {
  let hasBegun = false;
  endless.stateMachine.openCatchUp = () => {
    hasBegun = true;
    return new Promise(() => {});
  };
  const open = later.stateMachine.openCatchUp.bind(later.stateMachine);
  later.stateMachine.openCatchUp = (position) => (hasBegun ? open(position) : Promise.resolve(undefined));
  return () => hasBegun;
}

test.each([
  { meanwhile: [100], catchUps: 1 },
  { meanwhile: [600, 200, 20], catchUps: 3 },
  { meanwhile: [300, 200], catchUps: 2 },
])('needs $catchUps snapshots if $meanwhile entries arrive during the transfers', async ({ meanwhile, catchUps }) => {
  // With one piece in flight, a transfer takes several round trips, during which entries are committed.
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

test.each([
  ['a voter does not wait for the snapshot transfer of a learner', true],
  ['a group that rejects writes does not wait for the snapshot transfer of one that accepts them', false],
])('%s', async (_, isLearner) => {
  const limits = { catchUpsSendingMax: 1, catchUpsReceivingMax: 1 };
  const { time, brokers } = await smallCluster(3, 4, limits, 'partition');
  const leader = brokers.find((broker) => broker.driver?.get(GROUP)?.isReady)!;
  const follower = brokers.find((broker) => broker !== leader)!;
  const [moving, lacking] = [...leader.driver!.all()].filter(({ isReady }) => isReady);
  const isFollower = ({ brokerId }: Member): boolean => brokerId === follower.brokerId;
  const { voters } = moving!.membership;
  const others = voters.filter((voter) => !isFollower(voter));
  if (isLearner) expect(await time.settle(moving!.changeVoters(others, voters.filter(isFollower)))).toBe(true);
  await time.runFor(500);
  follower.crash(new SeededRandom(1), false);
  const written = await outgrowWal({ time, brokers }, [moving!, lacking!], 3);

  const hasBegun = stallBefore(moving!, lacking!);
  const installs = vi.spyOn(ObservedPartition.prototype, 'installCatchUp');
  onTestFinished(() => installs.mockRestore());
  follower.start();
  if (!isLearner) {
    await time.runUntilTrue(() => follower.driver?.get(lacking!.groupId) !== undefined, 5_000);
    for (const { driver } of brokers)
      Object.defineProperty(driver!.get(lacking!.groupId)!.stateMachine, 'inSyncMin', { value: 3 });
  }
  await time.runUntilTrue(() => follower.listOf(lacking!.groupId)?.items.length === written, 20_000);
  await time.runFor(100);
  expect(hasBegun()).toBe(true);
  expect(installs.mock.contexts.filter((list) => list === follower.listOf(lacking!.groupId))).toHaveLength(1);
  expect(follower.listOf(moving!.groupId)!.items).toEqual([]);
});

test.each([
  { what: 'the metadata', id: METADATA_GROUP_ID, whose: 'its leader' },
  { what: 'a partition', id: groupId(2), whose: 'another leader' },
])('$what does not wait for an endless snapshot transfer of $whose', async ({ id, whose }) => {
  const { time, brokers } = await smallCluster(3, 1, { catchUpsSendingMax: 1, catchUpsReceivingMax: 1 }, 'partition');
  const busy = brokers.find((broker) => broker.driver?.get(GROUP)?.isReady)!;
  const [follower, other] = brokers.filter((broker) => broker !== busy);
  const leader = whose === 'its leader' ? busy : other!;
  const endless = busy.driver!.get(GROUP)!;
  const voters = endless.membership.voters.map((voter) => ({ ...voter, replicaId: replicaId(voter.replicaId + 10) }));
  const membership = { voters, votersOutgoing: [], learners: [] };
  for (const { driver, brokerId } of brokers) {
    const own = voters.find((voter) => voter.brokerId === brokerId)!;
    driver!.create({ groupId: id, replicaId: own.replicaId, membership, descriptor: new Uint8Array(0) });
  }
  const waiting = leader.driver!.get(id)!;
  waiting.campaign();
  await time.runUntilTrue(() => waiting.isReady, 5_000);
  await time.runFor(500);
  follower!.crash(new SeededRandom(1), false);
  const written = await outgrowWal({ time, brokers }, [endless, waiting], 3);

  const hasBegun = stallBefore(endless, waiting);
  follower!.start();
  await time.runUntilTrue(() => follower!.listOf(id)?.items.length === written, 20_000);
  expect(hasBegun()).toBe(true);
  expect(follower!.listOf(GROUP)!.items).toEqual([]);
});

test('a snapshot transfer that waits for its turn causes no warning', async () => {
  const { time, brokers, untilReady } = await smallCluster(3, 4, { catchUpsReceivingMax: 1 }, 'partition');
  const [follower, ...others] = brokers;
  follower!.crash(new SeededRandom(1), false);
  await untilReady(others, time.now);
  const groups = others.flatMap(({ driver }) => [...driver!.all()].filter(({ isReady }) => isReady));
  const written = await outgrowWal({ time, brokers }, groups, 1);

  const [info, warn] = [vi.spyOn(SILENT_LOG, 'info'), vi.spyOn(SILENT_LOG, 'warn')];
  onTestFinished(() => void vi.restoreAllMocks());
  follower!.start();
  const hasCaughtUp = () => groups.every(({ groupId }) => follower!.listOf(groupId)?.items.length === written);
  await time.runUntilTrue(hasCaughtUp, 60_000);
  expect(warn.mock.calls).toEqual([]);
  expect(info.mock.calls.map(([, message]) => message)).toContain('A snapshot transfer was postponed');
});
