import { expect, it } from 'vitest';
import { BackedUpCluster } from '../../../../test/simulation/backup/backed-up-cluster.ts';
import { CLUSTER_ID, RECORD_BYTES, recordsOf } from '../../../../test/simulation/backup/model-partition.ts';
import { DirectStore } from '../../../../test/simulation/cluster/direct-store.ts';
import { SimulatedTime } from '../../../../test/simulation/simulated-clock.ts';
import { SimulatedBucket } from '../../../../test/simulation/simulated-object-store.ts';
import type { BackupStatus } from '../../../admin-api/backup.ts';
import { SeededRandom } from '../../../std/seeded-random.ts';
import { WORK_SIZES, type WorkBudget } from '../../../std/work-budgets.ts';
import { BackupFolder } from '../../bucket/backup-folder.ts';
import { isConsistent, type Point } from '../../bucket/point.ts';
import { backfillFindings, backupFindings } from '../backup-findings.ts';
import { missingBytes } from './backfill-progress.ts';
import type { Backup } from './backup.ts';
import { EXTENT_RULES } from './extent-rules.ts';
import { POINTS_KEPT } from './retained-points.ts';

const HOUR_MS = 3_600_000;
/** A kilobyte stands for a megabyte. Lists of extents would not shrink with it, so there are none. */
const RULES = {
  ...EXTENT_RULES,
  objectBytes: 64_000,
  fullBytes: 32_000,
  singleBytes: 4_000,
  packBytes: 32_000,
  listsPerRound: 0,
};
const LOG_BYTES = 640_000;
const BATCH_RECORDS = 100;
const BROKERS = [1, 2, 3];

/** Three brokers, each with a log that predates the backup. */
class Stage {
  readonly time = new SimulatedTime();
  readonly bucket = new SimulatedBucket(this.time);
  readonly folder = new BackupFolder(new DirectStore(this.bucket), 'prod/', CLUSTER_ID);
  readonly cluster: BackedUpCluster;
  readonly filled = new Set<WorkBudget>();
  readonly warnings: string[] = [];
  readonly objectSizes: number[] = [];
  bytesPerSecond: number;

  constructor(bytesPerSecond: number, backfillWaitMs = WORK_SIZES.backfillWaitMs) {
    this.bytesPerSecond = bytesPerSecond;
    this.cluster = new BackedUpCluster(this.time, new SeededRandom(1), this.bucket, {
      intervalMs: 30_000,
      rules: RULES,
      retention: { ...POINTS_KEPT, retentionMs: 24 * HOUR_MS },
      sweepMs: HOUR_MS,
      log: { debug() {}, info() {}, warn: (_, message) => void this.warnings.push(message), error() {} },
      budgets: { ...WORK_SIZES, backfillWaitMs, filled: (budget) => void this.filled.add(budget) },
      linkBytesPerSecond: () => this.bytesPerSecond,
    });
    this.bucket.onStored = (key, content) => {
      if (key.includes('/data/')) this.objectSizes.push(content.length);
    };
    for (const broker of BROKERS) {
      this.cluster.start(broker);
      this.cluster.create({ topicId: 'A'.repeat(22), partition: 2 * broker });
      const log = [...this.cluster.partitions.values()].at(-1)!;
      log.leader = broker;
      while (log.now.end * RECORD_BYTES < LOG_BYTES) log.append(BATCH_RECORDS, this.time.wallMs());
    }
  }

  get leader(): Backup {
    return this.cluster.backups.get(1)!.backup;
  }

  /** Each as `code broker`. */
  get findings(): string[] {
    return [...backfillFindings(this.leader)].map(({ code, broker }) => `${code} ${broker}`).sort();
  }

  get problems(): string[] {
    return [...backupFindings(this.leader)].map(({ code, problem }) => `${code}: ${problem}`);
  }

  /** Waits for a point with all records, and returns the uploaded bytes as a multiple of theirs. */
  async finish(): Promise<number> {
    // Twice the time that the link needs.
    const endMs = this.time.now + 120_000 + (2_000 * LOG_BYTES) / this.bytesPerSecond;
    const partitions = [...this.cluster.partitions.values()];
    while (!this.leader.hasWhole(partitions) && this.time.now < endMs) await this.time.runFor(10_000);
    const point = await this.#newest();
    expect(isConsistent(point)).toBe(true);
    expect(point.rows).toHaveLength(BROKERS.length);
    for (const { extents, logEndOffset } of point.rows) {
      const records = Buffer.concat(await Promise.all(extents.map((extent) => this.folder.readPlace(extent))));
      expect(records.equals(recordsOf(0, logEndOffset))).toBe(true);
    }
    return this.objectSizes.reduce((sum, size) => sum + size) / (BROKERS.length * LOG_BYTES);
  }

  async #newest(): Promise<Point> {
    return (await this.folder.readPoint((await this.folder.pointNumbers()).at(-1)!))!;
  }
}

it.each([500, 250, 100])('the backfill ends over a link of %i kB/s, and uploads little twice', async (speed) => {
  const stage = new Stage(speed);
  expect(await stage.finish()).toBeLessThan(1.3);
  expect(stage.filled).toContain('backfillWaitMs');
});

it('objects grow to their full size over a fast link', async () => {
  const stage = new Stage(100_000);
  expect(await stage.finish()).toBeLessThan(1.01);
  expect(stage.objectSizes.filter((size) => size === RULES.objectBytes).length).toBeGreaterThan(8 * BROKERS.length);
  expect(stage.filled).not.toContain('backfillWaitMs');
});

it('objects shrink when the link becomes slow', async () => {
  const stage = new Stage(10_000);
  await stage.time.runFor(28_000);
  stage.bytesPerSecond = 300;
  expect(await stage.finish()).toBeLessThan(1.3);
});

it('the backfill ends although the smallest object takes longer than the wait', async () => {
  expect(await new Stage(2_000, 50).finish()).toBeLessThan(1.3);
});

it('doctor and the status show how far the backfill has come', async () => {
  const stage = new Stage(500);
  await stage.time.runFor(600_000);
  expect(stage.findings).toEqual(['work-running 1', 'work-running 2', 'work-running 3']);
  expect([...backfillFindings(stage.leader)][0]!.cause).toMatch(/^A+-2 is at 2\d\d.* of 6\d\d/);
  const status = stage.leader.commands().find(({ command }) => command.name === 'status')!;
  const { result } = (await stage.time.settle(status.run('{}', ''))) as { result: BackupStatus };
  expect(result.incomplete).toHaveLength(BROKERS.length);
  for (const { from, to, bytes } of result.incomplete) expect(bytes).toBe((to - from) * RECORD_BYTES);
  await stage.finish();
  expect(stage.findings).toEqual([]);
  expect(stage.warnings).toEqual([]);
});

it('a partition that waits for its turn is not stuck', async () => {
  const stage = new Stage(500);
  for (const log of stage.cluster.partitions.values()) log.leader = 2;
  await stage.time.runFor(1_500_000);
  expect(stage.findings).toEqual(['work-running 2']);
});

it('a backfill that keeps failing is stuck, and is logged every ten minutes', async () => {
  const stage = new Stage(2_000);
  stage.cluster.changeRequest = (request, kind, to) => {
    if (kind === 'backfill' && to === 2) throw new Error('Offset 7 cannot be read');
    return request;
  };
  await stage.time.runFor(900_000);
  expect(stage.findings).toEqual(['work-stuck 2']);
  expect(stage.warnings).toEqual(['Failed to upload old records', 'Failed to upload old records']);
  stage.cluster.changeRequest = (request) => request;
  await stage.time.runFor(60_000);
  expect(stage.findings).toEqual(['work-running 2']);
});

it('a backfill whose objects are discarded again and again is stuck until it gets further', async () => {
  const stage = new Stage(500);
  await stage.time.runFor(300_000);
  const now = stage.leader.commands().find(({ command }) => command.name === 'now')!;
  for (let left = 20; left > 0; left--) {
    await stage.time.settle(now.run('{}', ''));
    await stage.time.runFor(5_000);
  }
  expect([...backfillFindings(stage.leader)][0]).toMatchObject({ cause: expect.stringContaining('started over') });
  await stage.time.runFor(100_000);
  expect(stage.findings).toEqual(['work-running 1', 'work-running 2', 'work-running 3']);
});

it('estimates the missing records of a partition without a local replica from the uploaded ones', () => {
  const row = { logStartOffset: 100, logEndOffset: 1_000, extents: [{ base: 900, next: 1_000, sizeBytes: 5_000 }] };
  expect(missingBytes(row as never, () => undefined)).toBe(40_000);
});

it('doctor gives the first recovery point five minutes', async () => {
  const stage = new Stage(150);
  for (let seconds = 0; seconds < 300; seconds += 10) {
    expect(stage.problems).toEqual([]);
    await stage.time.runFor(10_000);
  }
  await stage.time.runFor(10_000);
  expect(stage.problems).toEqual(['backup-old: The first recovery point is overdue']);
});

it('doctor does not wait for the first recovery point if the bucket is unavailable', async () => {
  const stage = new Stage(500);
  stage.bucket.faults.unavailable = true;
  await stage.time.runFor(60_000);
  expect(stage.problems).toEqual(['backup-old: The age of the backup is unknown']);
});
