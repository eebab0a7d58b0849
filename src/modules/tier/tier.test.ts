import { describe, expect, it } from 'vitest';
import { FakeTierablePartition } from '../../../test/fakes/fake-tierable-partition.ts';
import { SimulatedTime } from '../../../test/simulation/simulated-clock.ts';
import { SimulatedBucket } from '../../../test/simulation/simulated-object-store.ts';
import { testBatch } from '../../../test/support/partition-fixture.ts';
import { PartitionDamageError } from '../../broker/partition/log/partition-damage-error.ts';
import { TIER, tieredKey } from '../../broker/partition/tier/tiered-extent.ts';
import type { Log } from '../../std/log.ts';
import { Pace } from '../../std/pace.ts';
import { SeededRandom } from '../../std/seeded-random.ts';
import { firstTermOf } from '../../std/term-era.ts';
import { Tier } from './tier.ts';
import { TIER_RULES } from './tier-rules.ts';

const PREFIX = 'prod/cluster/';
const HOUR_MS = 3_600_000;
const OBJECT_BYTES = 3_000;
const RULES = {
  ...TIER_RULES,
  objectBytes: OBJECT_BYTES,
  indexIntervalBytes: 500,
  chunkBytes: 1_000,
  deletedTopicsMs: HOUR_MS,
  auditMs: HOUR_MS,
  droppedMs: 60_000,
  failedUploadsMs: 600_000,
};

class Fixture {
  readonly time = new SimulatedTime();
  readonly random: SeededRandom;
  readonly bucket: SimulatedBucket;
  readonly lines: string[] = [];
  readonly partitions: FakeTierablePartition[];
  readonly tier: Tier;
  topicIds: ReadonlySet<string> | undefined;
  wasTakenOver = false;
  othersFind = true;
  /** Keys and topic ids that the backup needs. */
  readonly needed = new Set<string>();

  constructor({ seed = 1, partitions = 1, copyBytesPerSecond = Number.MAX_SAFE_INTEGER } = {}) {
    this.random = new SeededRandom(seed);
    this.bucket = new SimulatedBucket(this.time, { seed });
    this.partitions = Array.from({ length: partitions }, (_, at) => new FakeTierablePartition(`topic-${at}`));
    const environment = { clock: this.time, timers: this.time, random: this.random };
    const say = (_: object, message: string): void => void this.lines.push(message);
    const log: Log = { debug: () => undefined, info: say, warn: say, error: say };
    this.tier = new Tier({
      store: this.bucket.connect(),
      prefix: PREFIX,
      environment,
      log,
      rules: RULES,
      copyPace: new Pace(environment, copyBytesPerSecond),
      fetchBytesPerSecond: Number.MAX_SAFE_INTEGER,
      cacheBytes: 10_000,
      intervalMs: 30_000,
      wasTakenOver: async () => this.wasTakenOver,
      needs: {
        look: async () => ({
          unneeded: async (_, dropped) => dropped.filter(({ key }) => !this.needed.has(key)),
          isTopicNeeded: async (topicId) => this.needed.has(topicId),
        }),
      },
    });
  }

  start(): void {
    this.tier.start({
      partitions: () => this.partitions,
      topicIds: () => Promise.resolve(this.topicIds),
      othersFind: async () => this.othersFind,
    });
  }

  fill(partition: FakeTierablePartition, batches = 50): void {
    partition.append(Array.from({ length: batches }, () => testBatch({ valueBytes: this.random.below(400) })));
  }

  /** Resolves to the first partition, filled and copied to the bucket. */
  async startAndUpload(): Promise<FakeTierablePartition> {
    const log = this.partitions[0]!;
    this.fill(log);
    this.start();
    await this.time.runFor(120_000);
    return log;
  }

  /** The keys that the partitions refer to. */
  named(): string[] {
    return this.partitions
      .flatMap((log) => [...log.extents, ...log.dropped].map((extent) => PREFIX + tieredKey(log, extent)))
      .sort();
  }

  /** Reads the whole log as a consumer would. */
  async expectWhole(log: FakeTierablePartition): Promise<void> {
    const bytes: Uint8Array[] = [];
    for (const extent of log.extents) {
      for (let offset = extent.base; offset < extent.next;) {
        const limit = { maxBytes: 2_000, atLeastOne: true };
        const read = (await this.time.settle(this.tier.cold.read(log, extent, offset, limit)))!;
        bytes.push(...read.pieces);
        offset = read.nextOffset;
      }
    }
    const expected = log.batches.slice(
      log.batches.findIndex((batch) => Buffer.from(batch).readBigInt64BE() >= log.extents[0]!.base),
    );
    expect(Buffer.concat(bytes).equals(Buffer.concat(expected))).toBe(true);
  }
}

describe('Tier', () => {
  it('uploads everything and leaves no orphans under random bucket faults and leader changes', async () => {
    for (let seed = 1; seed <= 15; seed++) {
      const fixture = new Fixture({ seed, partitions: 4 });
      const { time, random, bucket, partitions } = fixture;
      const faults = [
        { lostAnswers: 0.5 },
        { failedWrites: 0.5 },
        { lateWrites: 0.5 },
        { unavailable: true },
        { denied: true },
        {},
      ];
      for (const log of partitions) {
        log.outcome = async () => random.pick(['applied', 'applied', 'refused', 'lost'] as const);
      }
      fixture.start();
      for (let round = 0; round < 40; round++) {
        const healthy = { lostAnswers: 0, failedWrites: 0, lateWrites: 0, unavailable: false, denied: false };
        Object.assign(bucket.faults, healthy, random.pick(faults));
        const log = random.pick(partitions);
        if (random.chance(0.3)) log.ledTerm = log.ledTerm === undefined ? round + 2 : undefined;
        if (log.ledTerm !== undefined) fixture.fill(log, 5);
        if (random.chance(0.2) && log.end > log.logStart) log.moveStart(random.between(log.logStart + 1, log.end));
        await time.runFor(random.below(60_000));
      }
      Object.assign(bucket.faults, {
        lostAnswers: 0,
        failedWrites: 0,
        lateWrites: 0,
        unavailable: false,
        denied: false,
      });
      for (const log of partitions) {
        log.outcome = async () => 'applied';
        await time.runFor(60_000);
        log.ledTerm = 100;
        fixture.fill(log, 5);
      }
      await time.runFor(HOUR_MS);
      for (const log of partitions) {
        expect(log.untiered()).toBeUndefined();
        expect(log.dropped).toEqual([]);
        await fixture.expectWhole(log);
      }
      expect(bucket.keys()).toEqual(fixture.named());
      expect(fixture.tier.memoryPools().find(({ name }) => name === 'copies')?.usedBytes).toBe(0);
    }
  });

  it('logs a bucket outage once, and resumes automatically', async () => {
    const fixture = new Fixture({ partitions: 20 });
    const { time, bucket, partitions, lines, tier } = fixture;
    for (const log of partitions) fixture.fill(log);
    bucket.faults.unavailable = true;
    fixture.start();
    await time.runFor(300_000);
    expect(lines).toEqual([
      "Cannot upload tiered records to the bucket. They stay on the brokers' disks. Work resumes automatically once the object store responds",
    ]);
    expect(tier.copyStalledMs).toBeGreaterThan(200_000);
    bucket.faults.unavailable = false;
    await time.runFor(120_000);
    expect(partitions.every((each) => each.untiered() === undefined)).toBe(true);
    expect(lines.slice(1)).toEqual(['Uploads of tiered records have resumed']);
    expect(tier.copyStalledMs).toBe(0);
  });

  it('logs advice when the bucket is full, and loses nothing', async () => {
    const fixture = new Fixture({ partitions: 3 });
    const { time, bucket, partitions, lines, tier } = fixture;
    for (const log of partitions) fixture.fill(log);
    fixture.start();
    await time.runFor(31_000);
    bucket.faults.full = true;
    for (const log of partitions) fixture.fill(log);
    await time.runFor(300_000);
    expect([tier.isBucketFull, lines]).toEqual([
      true,
      [expect.stringContaining('Enlarge it, or shorten the retention')],
    ]);
    for (const log of partitions) {
      // Existing objects stay readable.
      expect(
        await time.settle(tier.cold.read(log, log.extents[0]!, 0, { maxBytes: 1, atLeastOne: true })),
      ).toBeDefined();
    }
    bucket.faults.full = false;
    await time.runFor(120_000);
    expect([tier.isBucketFull, lines.length]).toEqual([false, 2]);
    for (const log of partitions) await fixture.expectWhole(log);
    expect(partitions.every((each) => each.untiered() === undefined)).toBe(true);
  });

  it('reports rejected credentials, and resumes once they work', async () => {
    const fixture = new Fixture({ partitions: 3 });
    const { time, bucket, partitions, lines, tier } = fixture;
    for (const log of partitions) fixture.fill(log);
    bucket.faults.denied = true;
    fixture.start();
    await time.runFor(300_000);
    expect(lines).toEqual([
      expect.stringContaining('Check the credentials (s3.*, gcs.* or adls.*) and their permissions'),
    ]);
    expect(tier.copyStalledMs).toBeGreaterThan(200_000);
    bucket.faults.denied = false;
    await time.runFor(120_000);
    expect([tier.copyStalledMs, lines.length]).toEqual([0, 2]);
    for (const log of partitions) await fixture.expectWhole(log);
  });

  it.each([
    ['everything', () => true],
    ['objects with records', (key: string) => key.includes(TIER)],
  ])('does not rely on a bucket that accepts %s without storing it', async (_, swallows) => {
    const fixture = new Fixture();
    const { time, bucket, lines, tier } = fixture;
    const log = fixture.partitions[0]!;
    fixture.fill(log);
    bucket.swallows = swallows;
    fixture.start();
    await time.runFor(300_000);
    expect(log.extents).toEqual([]);
    expect(lines).toEqual([expect.stringContaining("They stay on the brokers' disks")]);
    expect(tier.copyStalledMs).toBeGreaterThan(200_000);
    bucket.swallows = () => false;
    await time.runFor(120_000);
    expect(log.untiered()).toBeUndefined();
    await fixture.expectWhole(log);
  });

  it('copies nothing before the bucket has passed the probe', async () => {
    const fixture = new Fixture();
    const { time, bucket } = fixture;
    fixture.fill(fixture.partitions[0]!);
    bucket.swallows = (key) => key.includes('probe');
    fixture.start();
    await time.runFor(300_000);
    expect(bucket.keys()).toEqual([]);
  });

  it('limits the dropped objects of every partition while deletes are denied', async () => {
    const fixture = new Fixture({ partitions: 2 });
    const [quiet, busy] = fixture.partitions;
    fixture.fill(quiet!);
    busy!.append(Array.from({ length: 1_100 }, () => testBatch({ valueBytes: OBJECT_BYTES })));
    fixture.start();
    await fixture.time.runFor(HOUR_MS);
    fixture.bucket.faults.denied = true;
    for (const log of fixture.partitions) log.moveStart(log.end);
    expect(busy!.dropped.length).toBeGreaterThan(1_000);
    await fixture.time.runFor(300_000);
    expect([quiet!.dropped.length > 0, busy!.dropped.length]).toEqual([true, 0]);
  });

  it('logs a missing or corrupt object once, and counts the failed reads', async () => {
    const { tier, lines, time } = new Fixture();
    const gone = new PartitionDamageError('tier/a/0/1', 'the object is gone');
    for (const damage of [gone, gone, new PartitionDamageError('tier/a/0/2', 'checksum')]) {
      tier.foundDamage('topic-0', damage);
    }
    expect([lines.length, tier.damagedReads]).toEqual([2, 3]);
    expect(lines[0]).toContain('Restore it from an older version or a copy');
    expect([...tier.unreadable]).toEqual([['topic-0', expect.stringContaining('checksum')]]);
    await time.runFor(HOUR_MS);
    expect(tier.unreadable.size).toBe(0);
    tier.foundDamage('topic-0', gone);
    expect(lines).toHaveLength(3);
  });

  it('uploads nothing to a location that lacks the objects of earlier leaders', async () => {
    const fixture = new Fixture();
    const { time, bucket, lines } = fixture;
    const log = fixture.partitions[0]!;
    fixture.fill(log);
    fixture.start();
    await time.runFor(60_000);
    expect(log.untiered()).toBeUndefined();
    const objects = bucket.keys().map((key) => [key, bucket.contentOf(key)!] as const);

    for (const [key] of objects) bucket.change(key, undefined);
    log.ledTerm = 2;
    fixture.fill(log);
    await time.runFor(300_000);
    expect(bucket.keys()).toEqual([]);
    expect(lines.toSorted()).toEqual([
      expect.stringContaining('is missing and cannot be uploaded again'),
      expect.stringContaining('All brokers need the same remote.storage.url'),
    ]);

    for (const [key, content] of objects) bucket.change(key, content);
    await time.runFor(60_000);
    expect(log.untiered()).toBeUndefined();
    await fixture.expectWhole(log);
  });

  it('uploads a missing object again within an hour, and reports one whose records are no longer on disk', async () => {
    const fixture = new Fixture();
    const { time, bucket, tier } = fixture;
    const log = await fixture.startAndUpload();
    const [released, local] = log.extents.map((extent) => PREFIX + tieredKey(log, extent));
    const contents = [released, local].map((key) => bucket.contentOf(key!));
    log.localStartOffset = log.extents[0]!.next;
    for (const key of [released, local]) bucket.change(key!, undefined);
    await time.runFor(HOUR_MS);
    expect([bucket.contentOf(released!), bucket.contentOf(local!)]).toEqual([undefined, contents[1]]);
    expect(tier.missingObjects()).toMatchObject([{ topic: 'orders', partition: 3, next: log.extents[0]!.next }]);
    bucket.change(released!, contents[0]);
    await time.runFor(60_000);
    expect(tier.missingObjects()).toEqual([]);
  });

  it('confirms extents only up to the first that is missing, and fills an emptied folder only after a take-over', async () => {
    const fixture = new Fixture();
    const { time, bucket, tier } = fixture;
    const log = await fixture.startAndUpload();
    const confirm = () => time.settle(tier.confirm(log, log.extents));
    bucket.change(PREFIX + tieredKey(log, log.extents[1]!), undefined);
    expect(await confirm()).toBe(log.extents[0]!.next);
    expect(await confirm()).toBe(log.end);
    for (const key of bucket.keys()) bucket.change(key, undefined);
    expect([await confirm(), await confirm(), bucket.keys()]).toEqual([0, 0, []]);
    fixture.wasTakenOver = true;
    expect([await confirm(), await confirm()]).toEqual([0, log.end]);
    await fixture.expectWhole(log);
  });

  it('confirms nothing in a location that no other broker shares', async () => {
    const fixture = Object.assign(new Fixture(), { othersFind: false });
    const log = await fixture.startAndUpload();
    expect(await fixture.time.settle(fixture.tier.confirm(log, log.extents))).toBe(0);
    await fixture.time.runFor(2 * HOUR_MS);
    expect(fixture.lines).toEqual([expect.stringContaining("Other brokers cannot find this broker's tiered objects")]);
    expect(fixture.tier.copyStalledMs).toBeGreaterThan(HOUR_MS);
  });

  it('respects its memory and rate limits', async () => {
    const fixture = new Fixture({ partitions: 30, copyBytesPerSecond: 10_000 });
    const { time, bucket, partitions, tier } = fixture;
    for (const log of partitions) fixture.fill(log);
    const totalBytes = partitions.reduce((sum, log) => sum + log.untiered()!.sizeBytes, 0);
    let usedBytesMax = 0;
    bucket.onCall = () => {
      usedBytesMax = Math.max(usedBytesMax, tier.memoryPools().find(({ name }) => name === 'copies')!.usedBytes);
    };
    fixture.start();
    const beganAtMs = time.now;
    await time.runUntilTrue(() => partitions.every((each) => each.untiered() === undefined));
    expect(time.now - beganAtMs).toBeGreaterThan(totalBytes / 10 - 2_000);
    expect(time.now - beganAtMs).toBeLessThan(totalBytes / 10 + 10_000);
    expect(usedBytesMax).toBeGreaterThan(OBJECT_BYTES);
    expect(usedBytesMax).toBeLessThanOrEqual(2 * OBJECT_BYTES);
  });

  it('keeps dropped objects until the backup no longer needs them', async () => {
    const fixture = new Fixture();
    const { time, bucket, needed } = fixture;
    const log = await fixture.startAndUpload();
    log.moveStart(log.end);
    const [first, second] = log.dropped.map((extent) => tieredKey(log, extent));
    needed.add(second!);
    await time.runFor(120_000);
    expect([log.dropped.length, bucket.keys()]).toEqual([1, [PREFIX + second]]);
    expect(first).not.toBe(second);
    needed.clear();
    await time.runFor(120_000);
    expect([log.dropped, bucket.keys()]).toEqual([[], []]);
  });

  it('leaves the objects that a recovery lost until the backup no longer needs them', async () => {
    const fixture = new Fixture();
    const { time, bucket, needed } = fixture;
    const log = await fixture.startAndUpload();
    const kept = tieredKey(log, log.extents[1]!);
    needed.add(kept);
    Object.assign(log, { extents: [], logStart: log.end, ledTerm: firstTermOf(1) });
    await time.runFor(HOUR_MS);
    expect(bucket.keys()).toEqual([PREFIX + kept]);
    needed.clear();
    await time.runFor(120_000);
    expect(bucket.keys()).toEqual([]);
  });

  it('looks for the uploads of earlier leaders whenever the partition may have some', async () => {
    const fixture = new Fixture();
    const { time, bucket } = fixture;
    const log = Object.assign(fixture.partitions[0]!, { ledTerm: 2, mayHaveObjects: false });
    bucket.change(PREFIX + tieredKey(log, { base: 0, term: 1, nonce: 'ab'.repeat(8) }), new Uint8Array(1));
    fixture.start();
    await time.runFor(HOUR_MS);
    expect(bucket.keys()).toHaveLength(1);
    log.mayHaveObjects = true;
    await time.runFor(120_000);
    expect(bucket.keys()).toEqual([]);
  });

  it('deletes the objects of a deleted topic after an hour, and only on the controller', async () => {
    const fixture = new Fixture({ partitions: 2 });
    const { time, bucket, partitions } = fixture;
    for (const log of partitions) fixture.fill(log);
    bucket.change(`${PREFIX}data/1`, new Uint8Array(1));
    fixture.start();
    await time.runFor(5 * HOUR_MS);
    const keys = bucket.keys();
    partitions.pop();
    await time.runFor(5 * HOUR_MS);
    expect(bucket.keys()).toEqual(keys);

    fixture.topicIds = new Set(['topic-0']);
    fixture.needed.add('topic-1');
    await time.runFor(5 * HOUR_MS);
    expect(bucket.keys()).toEqual(keys);
    fixture.needed.clear();
    // The hour starts over.
    fixture.topicIds = new Set(['topic-0', 'topic-1']);
    await time.runFor(1.5 * HOUR_MS);
    fixture.topicIds = new Set(['topic-0']);
    await time.runFor(1.5 * HOUR_MS);
    expect(bucket.keys()).toEqual(keys);
    await time.runFor(HOUR_MS);
    expect(bucket.keys()).toEqual(keys.filter((key) => !key.startsWith(`${PREFIX}${TIER}topic-1/`)));
    expect(bucket.keys().length).toBeLessThan(keys.length);
  });
});

it('uploads each extent once when several partitions commit in the same turn', async () => {
  const fixture = new Fixture({ partitions: 2 });
  const committing: (() => void)[] = [];
  for (const partition of fixture.partitions) {
    fixture.fill(partition, 1);
    partition.outcome = () => new Promise((resolve) => committing.push(() => resolve('applied')));
  }
  fixture.start();
  for (let round = 0; round < 3; round++) {
    // This includes a poll, which must skip the partitions that wait for their commits.
    await fixture.time.runFor(35_000);
    expect(committing).toHaveLength(2);
    for (const partition of fixture.partitions) fixture.fill(partition, 1);
    for (const commit of committing.splice(0)) commit();
  }
});
