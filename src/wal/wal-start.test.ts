/** Starts that meet shortened files or a full disk, or that are interrupted. */
import { describe, expect, it } from 'vitest';
import { makeEntries, R1, R2, STORE_ID, WalFixture } from '../../test/simulation/wal-fixture.ts';
import { RetryingDisk } from '../broker/replicas/retrying-disk.ts';
import { logIndex, term } from '../std/brands.ts';
import { SILENT_LOG } from '../std/log.ts';
import { Wal } from './wal.ts';

const hint = logIndex(0);

/** Writes `count` entries, one per flush, and then a vote. */
async function afterPowerLoss(count: number): Promise<WalFixture> {
  const fixture = new WalFixture({ idleMs: 1e9 });
  const wal = await fixture.open();
  wal.createReplica(R1, Uint8Array.of(1));
  for (let index = 1; index <= count; index++) {
    wal.appendEntries(R1, makeEntries(index, 1), hint);
    await fixture.flush(wal);
  }
  wal.setHardState(R1, { currentTerm: term(7), votedFor: R2 });
  await fixture.flush(wal);
  await fixture.time.runFor(50);
  fixture.powerLoss('lose');
  return fixture;
}

describe('A new WAL', () => {
  const options = { segmentBytes: 2 ** 20, firstSegmentBytes: 2 ** 16, bytesLimit: 2 ** 22 };

  it('opens with a small segment, and prepares a whole one later', async () => {
    const fixture = new WalFixture(options);
    await fixture.open();
    await fixture.time.runFor(1_000);
    expect(fixture.platter.usedBytes).toBe(2 ** 16);
    await fixture.time.runFor(1_000);
    expect(fixture.platter.usedBytes).toBe(2 ** 16 + 2 ** 20);
  });

  it('takes an entry that is larger than its first segment without waiting for that', async () => {
    const fixture = new WalFixture(options);
    const wal = await fixture.open();
    wal.createReplica(R1, Uint8Array.of(1));
    wal.appendEntries(R1, makeEntries(1, 1, { bytes: 100_000 }), hint);
    await fixture.flush(wal);
    fixture.powerLoss('lose');
    expect((await fixture.open()).recovered).toMatchObject([{ lastIndex: 1, damage: undefined }]);
  });
});

describe('A damaged WAL', () => {
  it.each([0, 1, 3])('is reported if its last segment is cut to %i blocks, between two flushes', async (blocks) => {
    const fixture = await afterPowerLoss(20);
    const file = await fixture.time.settle(fixture.platter.mount().openFile('wal/00000002.wal'));
    await fixture.time.settle(file.truncate(blocks * 4096).then(() => file.sync()));
    fixture.powerLoss('keep');
    expect((await fixture.open()).storeDamage).toMatch(/is truncated|lost all of its content/);
  });

  it('is still reported after a start that was killed before its first write', async () => {
    const fixture = await afterPowerLoss(20);
    fixture.platter.damage('wal/00000002.wal', 0, new Uint8Array(8192).fill(0xaa));
    let isHalted = false;
    fixture.platter.onOperation = ({ kind }) => {
      isHalted ||= kind === 'write';
      return isHalted ? { halt: true } : undefined;
    };
    fixture.opening().catch(() => undefined);
    await fixture.time.runUntilTrue(() => isHalted, 1_000);
    fixture.kill();
    fixture.platter.onOperation = () => undefined;
    expect((await fixture.open()).storeDamage).toContain('Segment 2 has no readable header');
    expect(fixture.platter.paths()).toContain('wal/damaged/0000000002.wal');
  });

  it('keeps a noted commit index although the entries that said the same are damaged', async () => {
    const fixture = new WalFixture({ idleMs: 1e9 });
    const wal = await fixture.open();
    wal.createReplica(R1, Uint8Array.of(1));
    wal.appendEntries(R1, makeEntries(1, 5), logIndex(4));
    await fixture.flush(wal);
    wal.appendEntries(R1, makeEntries(6, 1, { bytes: 1000 }), logIndex(5));
    await fixture.flush(wal);
    wal.noteCommitted(R1, logIndex(5));
    await fixture.flush(wal);
    fixture.powerLoss('lose');
    fixture.platter.flipBit('wal/00000001.wal', 3 * 4096 + 900, 1);
    expect((await fixture.open()).recovered).toMatchObject([{ lastIndex: 5, commitHint: 5 }]);
  });
});

describe('A WAL on a full disk', () => {
  it('starts after a kill at any flush, also if that start is killed at any write', async () => {
    const fixture = new WalFixture();
    const wal = await fixture.open();
    wal.createReplica(R1, Uint8Array.of(1));
    for (let index = 1; index <= 240; index++) {
      if (index === 200) fixture.platter.capacityBytes = fixture.platter.usedBytes;
      wal.appendEntries(R1, makeEntries(index, 1), hint);
      wal.setCheckpoint(R1, { index: logIndex(index), term: term(1), payload: Uint8Array.of(1) });
      await fixture.flush(wal);
      for (let writes = 0; index > 200 && writes < 4; writes++) {
        const killed = fixture.fork();
        let left = writes;
        killed.platter.onOperation = ({ kind }) => (kind === 'write' && left-- <= 0 ? { halt: true } : undefined);
        killed.opening().catch(() => undefined);
        await killed.time.runFor(100);
        killed.kill();
        killed.platter.onOperation = () => undefined;
        const again = await killed.open();
        expect(again.storeDamage).toBeUndefined();
        expect(again.recovered).toMatchObject([{ lastIndex: index, damage: undefined }]);
        killed.kill();
      }
    }
  });

  it('does not wait for space to keep a torn flush', async () => {
    const fixture = new WalFixture({ idleMs: 1e9 });
    const wal = await fixture.open();
    wal.createReplica(R1, Uint8Array.of(1));
    await fixture.flush(wal);
    await fixture.time.runFor(50);
    fixture.platter.onOperation = ({ kind }) => (kind === 'sync' ? { halt: true } : undefined);
    wal.appendEntries(R1, makeEntries(1, 3, { bytes: 2000 }), hint);
    wal.flush();
    await fixture.time.runFor(50);
    fixture.machine!.kill();
    fixture.platter.crashChoosing((_, sector) => sector % 2 === 0);
    let isRefused = false;
    fixture.platter.onOperation = ({ kind, path }) => {
      if (kind !== 'makeDirectory' || path !== 'wal/torn') return undefined;
      isRefused = true;
      return { error: 'ENOSPC' };
    };
    const machine = fixture.time.machine();
    const disk = new RetryingDisk(fixture.platter.mount(machine), machine, SILENT_LOG);
    const options = { disk, clock: machine, timers: machine, directory: 'wal', storeId: STORE_ID };
    const again = await fixture.time.settle(Wal.open({ ...options, segmentBytes: 65_536 }));
    expect(isRefused).toBe(true);
    expect(again.recovered).toMatchObject([{ lastIndex: 0, damage: undefined }]);
  });
});
