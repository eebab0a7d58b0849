/** A read may fail because its replica was removed meanwhile. Other groups must get its slot. */
import { expect, it } from 'vitest';
import { smallCluster } from '../../../test/simulation/small-cluster.ts';
import { groupId } from '../../std/brands.ts';

const GROUPS = 90;

it.each(['leader', 'follower'])('a %s keeps working after many such reads', async (role) => {
  const { time, brokers } = await smallCluster(1, GROUPS);
  const drivers = brokers.map((broker) => broker.driver!);
  const ids = Array.from({ length: GROUPS }, (_, index) => groupId(index + 1));
  const groupsOn = (driver: (typeof drivers)[0]) =>
    ids.map((id) => driver.get(id)!).filter((group) => group.role === role);
  const driver = drivers.toSorted((some, other) => groupsOn(other).length - groupsOn(some).length)[0]!;
  const [kept, ...removed] = groupsOn(driver);
  const write = (group: typeof kept) => {
    const leader = drivers.map((each) => each.get(group!.groupId)!).find(({ isReady }) => isReady)!;
    leader.propose([Buffer.alloc(8, 1)], () => {});
  };
  const { storage } = driver;
  const { readEntries } = storage;
  const reads: ((error: Error) => void)[] = [];
  storage.readEntries = () => new Promise((_, reject) => reads.push(reject));
  for (const group of removed) write(group);
  await time.runFor(200);
  expect(reads.length).toBeGreaterThanOrEqual(16);

  await time.settle(Promise.all(removed.map((group) => driver.remove(group.groupId, group.replicaId))));
  storage.readEntries = readEntries;
  for (const reject of reads) reject(new Error('The replica is gone'));
  const before = kept!.appliedIndex;
  write(kept);
  await time.runFor(500);
  expect(kept!.appliedIndex).toBe(before + 1);
});
