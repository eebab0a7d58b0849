import { expect, it } from 'vitest';
import {
  CompactedBackup,
  INTERVAL_MS,
  isRefresh,
  KEEP_MS,
  KEYS,
  overgrown,
} from '../../../../test/simulation/backup/compacted-backup.ts';
import { compacted } from '../../../../test/simulation/backup/compacted-records.ts';
import { RECORD_BYTES } from '../../../../test/simulation/backup/model-partition.ts';
import { sizeOfRecords } from '../../bucket/point.ts';
import { backfillFindings } from '../backup-findings.ts';

it('the newest point of a topic that is overwritten 40 times follows its size', async () => {
  const stage = new CompactedBackup();
  stage.log.compactionMs = 5_000;
  for (let round = 0; round < 40; round++) {
    await stage.append(KEYS);
    stage.compact();
    // Twice the log before its compaction, and three rounds of writes: to notice, to wait for the files, to refresh.
    expect(sizeOfRecords(await stage.row())).toBeLessThanOrEqual(7 * KEYS * RECORD_BYTES);
  }
  await stage.time.runFor(3 * INTERVAL_MS);
  expect(sizeOfRecords(await stage.row())).toBeLessThanOrEqual(2 * KEYS * RECORD_BYTES);
  await stage.expectPointsToRestore();
});

it('an erased value leaves the bucket of an idle cluster within twice backup.keep.deleted.ms', async () => {
  const stage = new CompactedBackup();
  await stage.append(30);
  await stage.append(30);
  stage.compact();
  const left = compacted(0, 60, stage.log.now.compaction);
  const erased = [...Array(30).keys()].find((offset) => offset > 0 && !left.includes(offset))!;
  await stage.time.runFor(KEEP_MS);
  expect(stage.hasRecord(erased), 'kept points still have it').toBe(true);
  await stage.expectPointsToRestore();
  await stage.time.runFor(KEEP_MS);
  expect(stage.hasRecord(erased)).toBe(false);
  await stage.expectPointsToRestore();
});

it('a refresh follows the raise of the feature level, and continues through restarts of the backup leader', async () => {
  const stage = await overgrown();
  const requested: number[] = [];
  let isAllowed = true;
  stage.cluster.changeRequest = (request) => {
    if (!isRefresh(request)) return request;
    if (!isAllowed) throw new Error('The link is down');
    isAllowed = requested.push(request.from!) % 10 !== 0;
    return request;
  };
  for (let restarts = 0; restarts < 8; restarts++) {
    await stage.time.runFor(3 * INTERVAL_MS);
    stage.cluster.kill(1);
    stage.cluster.start(1);
    for (const partition of stage.cluster.partitions.values()) partition.leader = 1;
    isAllowed = true;
  }
  expect(sizeOfRecords(await stage.row())).toBeLessThan(2 * KEYS * RECORD_BYTES);
  expect(requested.length).toBeGreaterThan(30);
  expect(requested.length).toBeLessThanOrEqual(40);
  await stage.expectPointsToRestore();
});

it('doctor shows a refresh, and warns if it stands still', async () => {
  const stage = await overgrown();
  stage.cluster.changeRequest = (request, kind) => {
    if (kind === 'backfill') throw new Error('The link is down');
    return request;
  };
  const findings = () => [...backfillFindings(stage.cluster.backups.get(1)!.backup)];
  await stage.time.runFor(3 * INTERVAL_MS);
  expect(findings()).toMatchObject([
    { code: 'work-running', problem: expect.stringContaining('refreshing the backup') },
  ]);
  await stage.time.runFor(4 * INTERVAL_MS);
  expect(findings()).toMatchObject([{ code: 'work-stuck' }]);
  stage.cluster.changeRequest = (request) => request;
  await stage.time.runFor(4 * INTERVAL_MS);
  expect(findings()).toEqual([]);
});
