import { expect, it } from 'vitest';
import { BackedUpCluster } from '../../../../test/simulation/backup/backed-up-cluster.ts';
import { runBackupScenario, Scenario } from '../../../../test/simulation/backup/backup-scenario.ts';
import type { ModelPartition } from '../../../../test/simulation/backup/model-partition.ts';
import { runTakeOverScenario } from '../../../../test/simulation/backup/take-over-scenario.ts';
import { SimulatedTime } from '../../../../test/simulation/simulated-clock.ts';
import { HEALTHY_BUCKET, SimulatedBucket } from '../../../../test/simulation/simulated-object-store.ts';
import { SeededRandom } from '../../../std/seeded-random.ts';
import { isTiered } from '../../bucket/backup-keys.ts';
import { decodePoint } from '../../bucket/point.ts';
import { EXTENT_RULES } from './extent-rules.ts';
import { checkPoint } from './restorable-point.ts';
import { POINTS_KEPT } from './retained-points.ts';

const SEEDS = 12;
const HOUR_MS = 3_600_000;

it('every retained recovery point is intact under random cluster faults', async () => {
  const totals = { points: 0, even: 0, incomplete: 0, deleted: 0, tiered: 0, compacted: 0 };
  for (let seed = 1; seed <= SEEDS; seed++) {
    const { points, even, incomplete, deleted, tiered, compacted } = await runBackupScenario(seed);
    totals.points += points;
    totals.even += even;
    totals.incomplete += incomplete;
    totals.deleted += deleted;
    totals.tiered += tiered;
    totals.compacted += compacted;
  }
  // Check that the scenarios reached the interesting states.
  expect(totals.even).toBeGreaterThan(totals.points / 10);
  expect(totals.points - totals.even).toBeGreaterThan(0);
  expect(totals.incomplete).toBeGreaterThan(0);
  expect(totals.deleted).toBeGreaterThan(SEEDS);
  expect(totals.tiered).toBeGreaterThan(totals.points / 4);
  expect(totals.compacted).toBeGreaterThan(totals.points / 20);
});

it('they stay intact while their extents move into lists', async () => {
  const kinds = new Set<string>();
  for (const seed of [1, 2, 3]) for (const kind of (await runBackupScenario(seed, true)).lists) kinds.add(kind);
  expect(kinds.size).toBeGreaterThanOrEqual(4);
});

it('old records are uploaded even if every sweep takes longer than its interval', async () => {
  const scenario = new Scenario(1);
  scenario.bucket.faults.slowness = 40;
  await scenario.time.runFor(300_000);
  await scenario.checkNewest();
});

it('a new backup leader verifies the newest point before its first round', async () => {
  const { cluster, time } = new Scenario(1);
  await time.runFor(3_000);
  const successor = cluster.running.find((broker) => broker !== cluster.backupLeaders[0])!;
  cluster.backupLeaders = [successor, undefined];
  const commands = cluster.backups.get(successor)!.backup.commands();
  const verify = commands.find(({ command }) => command.name === 'verify')!;
  expect(await time.settle(verify.run('{}', ''))).toMatchObject({ kind: 'done', result: { flaws: [] } });
});

it('a verification ends the warning about a tiered object that was put back', async () => {
  const scenario = new Scenario(1);
  const { cluster, time, bucket, folder, logs } = scenario;
  const log = logs[0]!;
  log.append(5, time.wallMs());
  cluster.copy(log, log.now.end);
  await time.runFor(10_000);
  const { backup } = cluster.backups.get(cluster.backupLeaders[0]!)!;
  const verify = backup.commands().find(({ command }) => command.name === 'verify')!;
  const key = folder.keyOf([...(await scenario.points()).at(-1)!.objects.keys()].find(isTiered)!);
  for (const content of [undefined, bucket.contentOf(key)]) {
    bucket.change(key, content);
    await time.settle(verify.run('{}', ''));
    expect(backup.isDamaged).toBe(content === undefined);
  }
});

it('a corrupt tiered object is reported by plain verifications and by the next leader, until it is repaired', async () => {
  const scenario = new Scenario(1);
  const { cluster, time, bucket, folder, logs } = scenario;
  const log = logs[0]!;
  log.append(5, time.wallMs());
  cluster.copy(log, log.now.end);
  await time.runFor(10_000);
  const backup = () => cluster.backups.get(cluster.backupLeaders[0]!)!.backup;
  const verify = (options: string) => {
    const served = backup()
      .commands()
      .find(({ command }) => command.name === 'verify')!;
    return time.settle(served.run(options, ''));
  };
  const key = folder.keyOf([...(await scenario.points()).at(-1)!.objects.keys()].find(isTiered)!);
  const intact = bucket.contentOf(key)!;
  bucket.change(
    key,
    intact.map((byte) => byte ^ 1),
  );
  await verify('{"next":0}');
  expect(await verify('{}')).toMatchObject({ result: { flaws: [{ problem: expect.stringContaining('corrupt') }] } });
  expect(backup().isDamaged).toBe(true);
  const point = (await scenario.points()).at(-1)!;
  await expect(time.settle(checkPoint({ folder, point }, () => {}))).rejects.toThrow('cannot be restored');

  cluster.backupLeaders = [cluster.running.find((broker) => broker !== cluster.backupLeaders[0])!, undefined];
  await time.runFor(10_000);
  expect(backup().isDamaged).toBe(true);
  bucket.change(key, intact);
  expect(await verify('{}')).toMatchObject({ result: { flaws: [] } });
  expect([backup().isDamaged, bucket.keys().filter((each) => each.includes('/damaged/'))]).toEqual([false, []]);
});

it('data deleted from the bucket is uploaded again, including that of compacted topics', async () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const hasLists = seed % 2 === 0;
    const scenario = new Scenario(seed, hasLists);
    scenario.isTiered = false;
    const { time, random, logs, bucket, folder } = scenario;
    scenario.create({ topicId: logs[0]!.topicId, partition: 1 });
    const [plain, compacted] = scenario.logs as [ModelPartition, ModelPartition];
    for (let step = 0; step < 40; step++) {
      for (const log of [plain, compacted]) log.append(random.between(1, 6), time.wallMs());
      compacted.compact({ to: compacted.now.end - 3, removeTo: compacted.now.end }, time.wallMs());
      await time.runFor(200);
    }
    await time.runFor(5_000);
    const { objects } = (await scenario.points()).at(-1)!;
    const lost = random.pick([...objects.keys()]);
    bucket.change(folder.keyOf(lost), undefined);
    await time.runFor(hasLists ? 40_000 : 15_000);
    const newest = (await scenario.points()).at(-1)!;
    expect([...newest.objects.keys()]).not.toContain(lost);
    await scenario.checkNewest();
    await scenario.check(newest);
  }
});

it('deleted keys of a compacted topic do not reappear, even after an object store outage', async () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const scenario = new Scenario(seed);
    const { time, random, logs, bucket } = scenario;
    scenario.create({ topicId: logs[0]!.topicId, partition: 1 });
    const log = scenario.logs[1]!;
    for (let step = 0; step < 80; step++) {
      log.append(random.between(1, 4), time.wallMs());
      if (random.chance(0.15)) log.compact({ to: log.now.end, removeTo: log.now.end }, time.wallMs());
      bucket.faults.unavailable = random.chance(0.05);
      await time.runFor(bucket.faults.unavailable ? 2_000 : 400);
      bucket.faults.unavailable = false;
      if (step % 8 === 0) await scenario.checkPoints();
    }
  }
});

it.each([
  ['unavailable', { unavailable: true }, 'Work resumes automatically'],
  ['full', { full: true }, 'Enlarge it'],
  ['rejecting the credentials', { denied: true }, 'Check the credentials'],
])('logs advice once while the object store is %s, and logs the recovery', async (_, fault, advice) => {
  const time = new SimulatedTime();
  const bucket = new SimulatedBucket(time);
  const lines: string[] = [];
  const say = (facts: object, message: string): void => void lines.push(`${message} ${JSON.stringify(facts)}`);
  const cluster = new BackedUpCluster(time, new SeededRandom(1), bucket, {
    intervalMs: 1_000,
    rules: EXTENT_RULES,
    retention: { ...POINTS_KEPT, retentionMs: 24 * HOUR_MS },
    sweepMs: HOUR_MS,
    log: { debug() {}, info: say, warn: say, error: say },
  });
  for (const broker of [1, 2]) cluster.start(broker);
  cluster.create({ topicId: `${'A'.repeat(21)}A`, partition: 0 });
  const write = async (): Promise<void> => {
    for (let left = 60; left > 0; left--) {
      for (const partition of cluster.partitions.values()) partition.append(1, time.wallMs());
      await time.runFor(1_000);
    }
  };
  await write();
  expect(lines).toEqual([]);
  Object.assign(bucket.faults, fault);
  await write();
  expect(lines).toEqual([expect.stringContaining(advice)]);
  expect(cluster.backups.get(1)!.backup.recoveryPointAgeMs()).toBeGreaterThan(50_000);
  Object.assign(bucket.faults, HEALTHY_BUCKET);
  await write();
  expect(lines.slice(1)).toEqual([expect.stringContaining('is complete again')]);
});

it('only one of two clusters can take over, and the old cluster writes nothing until it is reopened', async () => {
  let early = 0;
  for (let seed = 1; seed <= SEEDS; seed++) if ((await runTakeOverScenario(seed)).isReopenedEarly) early++;
  expect(early).toBeGreaterThan(0);
  expect(early).toBeLessThan(SEEDS);
});

it('does not report a topic as backed up just because the backup leader changed', async () => {
  const time = new SimulatedTime();
  const bucket = new SimulatedBucket(time);
  const cluster = new BackedUpCluster(time, new SeededRandom(1), bucket, {
    intervalMs: HOUR_MS,
    rules: EXTENT_RULES,
    retention: { ...POINTS_KEPT, retentionMs: 24 * HOUR_MS },
    sweepMs: HOUR_MS,
  });
  for (const broker of [1, 2]) cluster.start(broker);
  const [topicId, other] = ['A', 'B'].map((letter) => `${letter.repeat(21)}A`) as [string, string];
  for (const id of [topicId, other]) cluster.create({ topicId: id, partition: 0 });
  cluster.partitions.get(`${topicId}-0`)!.leader = undefined;
  await time.runFor(20_000);
  cluster.partitions.get(`${other}-0`)!.append(1, time.wallMs());
  bucket.onStored = () => {
    cluster.backupLeaders = [2, undefined];
  };
  expect(await time.settle(cluster.deleteTopic(topicId))).toBe(false);
});

it('never calls a point complete that lacks a topic whose backup was turned on during its round', async () => {
  for (let delayMs = 0; delayMs < 100; delayMs += 4) {
    const time = new SimulatedTime();
    const bucket = new SimulatedBucket(time, { latencyMs: () => 1 });
    const cluster = new BackedUpCluster(time, new SeededRandom(1), bucket, {
      intervalMs: HOUR_MS,
      rules: EXTENT_RULES,
      retention: { ...POINTS_KEPT, retentionMs: 24 * HOUR_MS },
      sweepMs: HOUR_MS,
    });
    cluster.start(1);
    for (const letter of 'AB') cluster.create({ topicId: `${letter.repeat(21)}A`, partition: 0 });
    const [late] = [...cluster.partitions.values()] as [ModelPartition];
    late.isExcluded = true;
    late.append(3, time.wallMs());
    await time.runFor(5_000);
    const { backup } = cluster.backups.get(1)!;
    const now = backup.commands().find(({ command }) => command.name === 'now')!;
    // The metadata of a point lists the topics that are in the backup.
    bucket.onStored = (key, content) => {
      if (!key.includes('/points/')) return;
      const { metadata, rows, gaps } = decodePoint(content);
      const isIncluded = Buffer.from(metadata).includes(`+${late.topicId}`);
      expect([...rows, ...gaps].some(({ topicId }) => topicId === late.topicId)).toBe(isIncluded);
    };
    time.after(delayMs, () => {
      late.isExcluded = false;
    });
    await time.settle(now.run('{}', ''));
  }
});
