/**
 * Two brokers acknowledge records while the third is down. One of the two then gets an empty WAL volume or an older
 * copy of it. If it started, it would elect the third, which lacks the records.
 */
import { IdentityError } from '../../../src/raft/identity/identity-error.ts';
import type { SimulatedNode } from '../cluster/simulated-node.ts';
import { Violation } from '../raft-oracle.ts';
import type { SimulatedDisk } from '../simulated-disk.ts';
import { StoryCluster } from './story-cluster.ts';

const TOPIC = 'orders';
const STEP_MS = 60_000;
/** Longer than a broker takes to record the position of its WAL. */
const RECORDED_MS = 12_000;

export async function replacedWal(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const { random, time } = cluster;
  const [holder, absent, victim] = cluster.nodes as [SimulatedNode, SimulatedNode, SimulatedNode];
  const append = (): Promise<void> => cluster.append(TOPIC, random.bytes(100), STEP_MS, 'A record is not acknowledged');
  await cluster.form();
  await cluster.createTopic(TOPIC);
  await append();
  await time.runFor(1_000);
  const older = victim.disk.clone();
  absent.crash(random, false);
  const change = (['empty', 'older than the start', 'older than the last seconds'] as const)[seed % 3];
  if (change === 'older than the start') {
    victim.crash(random, false);
    victim.start();
  }
  for (let i = 0; i < 10; i++) await append();
  if (change === 'older than the last seconds') await time.runFor(RECORDED_MS);
  for (const node of [holder, victim]) node.crash(random, false);
  replaceWal(victim.disk, change === 'empty' ? undefined : older);

  let refusals = 0;
  cluster.onFailed = (node, error) => {
    if (node !== victim || !(error instanceof IdentityError)) return false;
    refusals++;
    node.crash(random, false);
    return true;
  };
  absent.start();
  // A supervisor starts it again and again: no attempt may make the WAL look right.
  for (let attempt = 1; attempt <= 5; attempt++) {
    victim.start();
    await cluster.until(() => refusals === attempt || victim.state === 'running', STEP_MS, 'A start does not end');
    if (refusals < attempt) throw new Violation(`A broker starts with a WAL that is ${change}`);
  }
  victim.wipe(random);
  for (const node of [holder, victim]) node.start();
  await append();
}

function replaceWal(disk: SimulatedDisk, older: SimulatedDisk | undefined): void {
  for (const path of disk.paths().filter((each) => each.endsWith('.wal'))) {
    if (older?.paths().includes(path) === true) disk.swapWith(older, path);
    else disk.loseFile(path);
  }
  disk.createFile('wal/lost+found');
}
