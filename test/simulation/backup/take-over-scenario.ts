/**
 * Two clusters race to take over from a third one that is still alive. The winner eventually deletes the old backup.
 * The old cluster must write nothing until it is reopened, possibly during that deletion.
 */
import { deepEqual, equal, ok } from 'node:assert/strict';
import { BackupFolder } from '../../../src/modules/bucket/backup-folder.ts';
import { becomeOwner, TakenOverError } from '../../../src/modules/bucket/ownership.ts';
import { callCommand } from '../../fakes/call-command.ts';
import { HEALTHY_BUCKET, LATE_MS } from '../simulated-object-store.ts';
import { BackedUpCluster } from './backed-up-cluster.ts';
import { Scenario, SETTINGS } from './backup-scenario.ts';
import { CLUSTER_ID } from './model-partition.ts';

const HEIRS = ['Zmlyc3QgaGVpcg', 'c2Vjb25kIGhlaXI'];
const BROKERS = [1, 2, 3];
/** Long enough for a running backup round to finish. */
const NOTICED_MS = 5_000;
const FROZEN_MS_MAX = 10_000;
const REMOVED_MS = SETTINGS.retention.retentionMs + 20_000;

export interface TakenOver {
  /** The old cluster was reopened before its backup was fully deleted. */
  readonly isReopenedEarly: boolean;
}

export async function runTakeOverScenario(seed: number): Promise<TakenOver> {
  const scenario = new Scenario(seed);
  try {
    return await run(scenario);
  } catch (error) {
    const { time } = scenario;
    throw new Error(`Seed ${seed} at ${Math.round(time.now)} ms: ${(error as Error).message}`, { cause: error });
  }
}

async function run(scenario: Scenario): Promise<TakenOver> {
  const { time, random, cluster, bucket } = scenario;
  // Tiered objects would be deleted with the backup.
  scenario.isTiered = false;
  await live(scenario, 200);
  scenario.heal();
  await time.runFor(LATE_MS + 5_000);

  const isDown = random.chance(0.5);
  if (isDown) for (const broker of BROKERS) cluster.kill(broker);
  bucket.faults.lostAnswers = 0.4;
  bucket.faults.failedWrites = 0.2;
  const owners = await time.settle(Promise.all(HEIRS.map((heir) => takeOver(scenario, heir))));
  equal(owners[0], owners[1], 'Two clusters took over');
  Object.assign(bucket.faults, HEALTHY_BUCKET);
  const heir = new BackedUpCluster(time, random.fork(), bucket, SETTINGS, owners[0]);
  const predecessor = {
    clusterId: CLUSTER_ID,
    owner: { number: 1, clusterId: heir.clusterId, sinceMs: 0 },
    isRemoved: false,
  };
  heir.predecessors.push(predecessor);
  for (const broker of BROKERS) heir.start(broker);
  heir.create({ topicId: 'heirAAAAAAAAAAAAAAAAAA', partition: 0 });
  if (isDown) {
    for (const broker of BROKERS) cluster.start(broker);
    for (const partition of cluster.partitions.values()) partition.leader = random.pick(BROKERS);
  } else await time.runFor(NOTICED_MS);
  const before = snapshot(scenario);
  await write(heir, scenario, 10_000);
  deepEqual([...snapshot(scenario)], [...before], 'The old cluster touches the backup');

  // The successor freezes in the middle of the deletion, and resumes after the old cluster is reopened.
  let isDue = false;
  const stands = random.chance(0.7);
  bucket.onCall = (operation, key) => {
    if (!stands || operation !== 'remove' || !key.startsWith(`prod/${CLUSTER_ID}/`) || !random.chance(0.5)) return;
    const backupLeader = heir.backupLeaders[0]!;
    if (isDue || !heir.running.includes(backupLeader)) return;
    isDue = true;
    heir.freeze(backupLeader, random.next() * FROZEN_MS_MAX);
  };
  await write(heir, scenario, (stands ? 2 : random.next() * 1.5) * REMOVED_MS, () => isDue);
  const left = [...snapshot(scenario).keys()].filter((key) => !key.includes('/owners/'));
  // A very late write of a recovery point whose objects are gone.
  const [lastKey, last] = [...before].findLast(([key]) => key.includes('/points/'))!;
  if (left.length === 0) bucket.change(lastKey, last);
  await time.settle(reopen(scenario));
  // The old cluster uploads again what goes missing, so the checks at the end would hardly notice.
  let hadNewPoint = false;
  for (let waitedMs = 0; isDue && waitedMs <= FROZEN_MS_MAX; waitedMs += 100) {
    await write(heir, scenario, 100);
    const hasNewPoint = [...snapshot(scenario).keys()].some((key) => key.includes('/points/') && !before.has(key));
    ok(hasNewPoint || !hadNewPoint, 'The recovery points of a cluster that was reopened are removed');
    hadNewPoint = hasNewPoint;
  }
  await live(scenario, 200);
  bucket.onCall = () => undefined;
  scenario.heal();
  await time.runFor(LATE_MS + 5_000);
  for (let i = 0; i < 30; i++) {
    scenario.logs[0]!.append(1, time.wallMs());
    await time.runFor(SETTINGS.intervalMs);
  }
  await time.runFor(10_000);
  await scenario.checkPoints();
  await scenario.checkNewest();
  ok(!cluster.backups.get(cluster.backupLeaders[0]!)!.backup.isTakenOver, 'The old cluster did not resume');
  return { isReopenedEarly: left.length > 0 };
}

async function live(scenario: Scenario, steps: number): Promise<void> {
  const { time, random } = scenario;
  for (let step = 0; step < steps; step++) {
    await time.runFor(random.next() * 80);
    scenario.act();
  }
}

/** Both clusters get records. */
async function write(
  heir: BackedUpCluster,
  { time, logs, random }: Scenario,
  durationMs: number,
  isOver = () => false,
): Promise<void> {
  const untilMs = time.now + durationMs;
  while (time.now < untilMs && !isOver()) {
    for (const log of [...logs, ...heir.partitions.values()]) if (random.chance(0.3)) log.append(1, time.wallMs());
    await time.runFor(300);
  }
}

/** Retries until the owner is known, and returns it. */
async function takeOver({ time, random, bucket }: Scenario, clusterId: string): Promise<string> {
  const machine = time.machine();
  const folder = new BackupFolder(bucket.connect(machine), 'prod/', CLUSTER_ID);
  const environment = { timers: machine, random: random.fork() };
  for (;;) {
    try {
      return (await becomeOwner(folder, environment, { clusterId, sinceMs: time.wallMs() }, () => false)).clusterId;
    } catch (error) {
      if (error instanceof TakenOverError) return error.owner.clusterId;
    }
  }
}

async function reopen({ cluster, time }: Scenario): Promise<void> {
  for (;;) {
    const answer = await callCommand(cluster.backups.get(cluster.backupLeaders[0]!)?.backup, 'reopen', '{}');
    if (answer?.kind === 'done') return;
    await new Promise<void>((resolve) => void time.after(100, resolve));
  }
}

function snapshot({ bucket }: Scenario): Map<string, Uint8Array> {
  const keys = bucket.keys().filter((key) => key.startsWith(`prod/${CLUSTER_ID}/`));
  return new Map(keys.map((key) => [key, bucket.contentOf(key)!]));
}
