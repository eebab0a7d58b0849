import { expect, it } from 'vitest';
import type { BackupStatus } from '../../admin-api/backup.ts';
import { untilUploaded } from './until-uploaded.ts';

it.each([
  ['until the upload ends', {}, 600_000, 90_000],
  ['until its time is over', {}, 30_000, 30_000],
  ['briefly while a partition lags', { behind: [{}] }, 600_000, 10_000],
  ['briefly while the backup fails', { problem: {} }, 600_000, 10_000],
])('backup now waits for older records %s', async (_, facts, endMs, expectedMs) => {
  let nowMs = 0;
  const poll = async (): Promise<BackupStatus> => {
    nowMs += 1_000;
    return { behind: [], uploading: nowMs < 90_000 ? 1 : 0, ...facts } as never;
  };
  await untilUploaded(poll, { monotonicMs: () => nowMs }, endMs);
  expect(nowMs).toBe(expectedMs);
});
