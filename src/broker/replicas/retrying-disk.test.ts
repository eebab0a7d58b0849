import { beforeEach, describe, expect, test } from 'vitest';
import { SimulatedTime } from '../../../test/simulation/simulated-clock.ts';
import { SimulatedDisk } from '../../../test/simulation/simulated-disk.ts';
import { SILENT_LOG } from '../../std/log.ts';
import { RetryingDisk } from './retrying-disk.ts';

let time: SimulatedTime;
let platter: SimulatedDisk;
let disk: RetryingDisk;

beforeEach(() => {
  time = new SimulatedTime();
  platter = new SimulatedDisk(time, { seed: 1 });
  const machine = time.machine({});
  disk = new RetryingDisk(platter.mount(machine), machine, SILENT_LOG);
});

describe('RetryingDisk', () => {
  test('retries a write until there is space, including an overwrite', async () => {
    const file = await time.settle(disk.openFile('a', { create: true }));
    await time.settle(file.write(0, [Buffer.from('before')]));
    platter.onOperation = ({ kind }) => (kind === 'write' ? { error: 'ENOSPC' } : undefined);
    let isWritten = false;
    const written = file.write(0, [Buffer.from('after!')]).then(() => {
      isWritten = true;
    });
    await time.runFor(10_000);
    expect([isWritten, disk.isWaiting]).toEqual([false, true]);
    platter.onOperation = () => undefined;
    await time.settle(written);
    expect(disk.isWaiting).toBe(false);
    expect(Buffer.from(platter.readBytes('a')).toString()).toBe('after!');
  });

  test('does not wait with failsWithoutSpace, during shutdown, or on an I/O error', async () => {
    const file = await time.settle(disk.openFile('a', { create: true }));
    const other = await time.settle(disk.openFile('b', { create: true, failsWithoutSpace: true }));
    platter.capacityBytes = 0;
    await expect(time.settle(other.write(0, [Buffer.from('x')]))).rejects.toThrow('ENOSPC');
    const written = expect(file.write(0, [Buffer.from('x')])).rejects.toThrow('ENOSPC');
    await time.runFor(1_000);
    disk.giveUp();
    await time.settle(written);
    platter.onOperation = () => ({ error: 'EIO' });
    await expect(time.settle(file.write(0, [Buffer.from('x')]))).rejects.toThrow('EIO');
  });

  test('never retries a sync', async () => {
    const file = await time.settle(disk.openFile('a', { create: true }));
    platter.onOperation = ({ kind }) => (kind === 'sync' ? { error: 'ENOSPC' } : undefined);
    await expect(time.settle(file.sync())).rejects.toThrow('ENOSPC');
  });

  test('waits for a free file descriptor', async () => {
    platter.onOperation = () => ({ error: 'EMFILE' });
    const opened = disk.openFile('a', { create: true });
    const listed = disk.list('.');
    await time.runFor(1_000);
    platter.onOperation = () => undefined;
    await time.settle(Promise.all([opened, listed]));
    expect(platter.paths()).toEqual(['a']);
  });
});
