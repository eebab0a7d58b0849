import { beforeEach, describe, expect, test } from 'vitest';
import { SimulatedTime } from '../../../test/simulation/simulated-clock.ts';
import { type Disk, DiskError } from '../../std/disk.ts';
import { SILENT_LOG } from '../../std/log.ts';
import { SpaceWatcher } from './space-watcher.ts';

const MARK = 800;
const RESERVE = 100;

class FakeSpace {
  freeBytes = 10_000;
  hasReserve = false;
  failsWith: string | undefined;
  readonly disk = {
    space: () => Promise.resolve({ freeBytes: this.freeBytes, totalBytes: 20_000 }),
    sizeOf: () => Promise.resolve(this.hasReserve ? RESERVE : undefined),
    removeFile: () => {
      this.hasReserve = false;
      return Promise.resolve();
    },
    openFile: () =>
      Promise.resolve({
        write: () => {
          if (this.failsWith !== undefined) return Promise.reject(new DiskError('write', 'reserve', this.failsWith));
          this.hasReserve = true;
          return Promise.resolve();
        },
        sync: () => Promise.resolve(),
        close: () => Promise.resolve(),
      }),
  } as unknown as Disk;
}

let space: FakeSpace;
let time: SimulatedTime;
let changes: boolean[];
let failures: unknown[];
let watcher: SpaceWatcher;
let isWriteWaiting: boolean;

beforeEach(() => {
  space = new FakeSpace();
  time = new SimulatedTime();
  changes = [];
  failures = [];
  isWriteWaiting = false;
  watcher = new SpaceWatcher({
    disk: space.disk,
    timers: time,
    log: SILENT_LOG,
    freeMinBytes: MARK,
    reserveBytes: RESERVE,
    intervalMs: 10,
    isWriteWaiting: () => isWriteWaiting,
    onChange: (refuses) => changes.push(refuses),
    onFailure: (error) => failures.push(error),
  });
});

async function looks(freeBytes: number): Promise<void> {
  space.freeBytes = freeBytes;
  await time.runFor(10);
}

/** Runs the first checks, which create no reserve. */
async function startUp(): Promise<void> {
  await watcher.start();
  await time.runFor(30);
}

describe('SpaceWatcher', () => {
  test('rejects Produce below the threshold, and resumes a margin above it', async () => {
    await watcher.start();
    await looks(MARK);
    expect(changes).toEqual([]);
    await looks(MARK - 1);
    expect([changes, watcher.refusesProduce]).toEqual([[true], true]);
    await looks(MARK + 50);
    expect(changes).toEqual([true]);
    await looks(MARK + 100);
    expect([changes, watcher.refusesProduce]).toEqual([[true, false], false]);
    expect([watcher.freeBytes, watcher.totalBytes]).toEqual([MARK + 100, 20_000]);
  });

  test('treats a blocked write as a full disk, whatever the file system reports', async () => {
    await watcher.start();
    isWriteWaiting = true;
    await looks(10_000);
    expect(changes).toEqual([true]);
    isWriteWaiting = false;
    await looks(10_000);
    expect(changes).toEqual([true, false]);
  });

  test('creates the reserve after the start, releases it when the disk is full, and recreates it', async () => {
    await startUp();
    expect(space.hasReserve).toBe(false);
    await looks(10_000);
    expect(space.hasReserve).toBe(true);
    await looks(RESERVE - 1);
    expect(space.hasReserve).toBe(false);
    await looks(MARK + 100 + 2 * RESERVE);
    expect(space.hasReserve).toBe(false);
    await looks(10_000);
    expect(space.hasReserve).toBe(true);
  });

  test('releases the reserve first when it starts on a full disk', async () => {
    space.hasReserve = true;
    space.freeBytes = 0;
    await watcher.start();
    expect([space.hasReserve, changes]).toEqual([false, [true]]);
  });

  test.each(['ENOSPC', 'EDQUOT'])('tolerates %s while creating the reserve, but reports other errors', async (code) => {
    await startUp();
    space.failsWith = code;
    await looks(10_000);
    expect([space.hasReserve, failures]).toEqual([false, []]);
    space.failsWith = 'EIO';
    await looks(10_000);
    expect(failures).toMatchObject([{ code: 'EIO' }]);
  });

  test('tolerates a disk that has no inode left for the reserve', async () => {
    await startUp();
    space.disk.openFile = () => Promise.reject(new DiskError('open', 'reserve', 'ENOSPC'));
    await looks(10_000);
    expect(failures).toEqual([]);
  });

  test('stops', async () => {
    await watcher.start();
    watcher.stop();
    await looks(0);
    expect(changes).toEqual([]);
  });
});
