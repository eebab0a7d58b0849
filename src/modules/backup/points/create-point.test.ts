import { describe, expect, it } from 'vitest';
import { SimulatedTime } from '../../../../test/simulation/simulated-clock.ts';
import { SimulatedBucket } from '../../../../test/simulation/simulated-object-store.ts';
import { contentNaming, pointNaming } from '../../../../test/support/point-naming.ts';
import { SeededRandom } from '../../../std/seeded-random.ts';
import { BackupFolder } from '../../bucket/backup-folder.ts';
import { pointKey } from '../../bucket/backup-keys.ts';
import { createPoint } from './create-point.ts';

const RECENT_MS = 60_000;
const POINT = pointNaming(2, ['data/000000000001/log-a']);

function setup() {
  const time = new SimulatedTime();
  const machine = time.machine();
  const bucket = new SimulatedBucket(time);
  const folder = new BackupFolder(bucket.connect(machine), '', 'one');
  const environment = { clock: machine, timers: machine, random: new SeededRandom(1) };
  const write = (number: number): void => bucket.change(folder.keyOf(pointKey(number)), contentNaming(number));
  write(1);
  return {
    time,
    machine,
    bucket,
    write,
    create: () => time.settle(createPoint(folder, POINT, { environment, recentMs: RECENT_MS })),
    points: () => bucket.keys().map((key) => Number(key.slice(-1))),
    /** Another backup leader has created later points and deleted point 2. */
    resume: () => write(3),
  };
}

describe('createPoint()', () => {
  it('does not recreate an expired recovery point', async () => {
    const { create, resume, points } = setup();
    resume();
    expect(await create()).toBe(false);
    expect(points()).toEqual([1, 3]);
  });

  it('does not trust a listing from before a long pause', async () => {
    const { time, machine, bucket, create, resume, points } = setup();
    bucket.onCall = (operation) => {
      if (operation !== 'list' || time.now > RECENT_MS) return;
      machine.pause();
      time.after(RECENT_MS, resume);
      time.after(2 * RECENT_MS, () => machine.resume());
    };
    expect(await create()).toBe(false);
    expect(points()).toEqual([1, 3]);
  });

  it('tells its own recovery point from that of another broker after a lost response', async () => {
    const own = setup();
    own.bucket.faults.lostAnswers = 1;
    own.time.after(300, () => Object.assign(own.bucket.faults, { lostAnswers: 0 }));
    expect(await own.create()).toBe(true);
    expect(own.points()).toEqual([1, 2]);
    const other = setup();
    other.write(2);
    expect(await other.create()).toBe(false);
  });
});
