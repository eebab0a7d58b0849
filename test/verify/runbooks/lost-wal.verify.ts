import { describe, expect, test } from 'vitest';
import { manual } from '../../support/manual.ts';
import { SOON } from './machine.ts';
import { LAYOUTS, Site } from './site.ts';

const LOSE_WAL = 'rm -rf /var/lib/flotilla/wal /var/lib/flotilla-wal';
const DRY_RUN = manual('recovery.md#lost-wal-volumes', 'without-wal');
const STEPS = manual(
  'recovery.md#lost-wal-volumes',
  'stop',
  'without-wal',
  '--execute',
  'start',
  'recover',
  '--execute',
).split('\n');
const [ON_EACH, ONCE] = [STEPS.slice(0, 4).join('\n'), STEPS.slice(4).join('\n')];

describe.each(LAYOUTS)('with $name', ({ properties, isHost }) => {
  test('brokers that were stopped under load lose nothing with their WALs', async () => {
    const site = await Site.start(properties);
    expect(await site.run(DRY_RUN, 1)).toContain('in use');
    await site.orders.during(async () => {
      await site.onAll('systemctl stop flotilla');
      expect(await site.run(DRY_RUN, 1)).toContain('no WAL is missing');
      await site.onAll(LOSE_WAL);
      expect(await site.machines[0].refusal()).toContain('--without-wal');
      for (const output of await site.onAll(ON_EACH)) expect(output).toMatch(/orders-0 +offsets 0 to \d+ +nothing/);
      await expect
        .poll(() => site.run('flotilla recover || true'), SOON)
        .toMatch(/orders-0 +continues from broker \d+ +nothing/);
      await expect.poll(() => site.run('flotilla recover'), SOON).not.toContain('waits for');
      await site.run(ONCE);
      await site.ready();
    });
  });

  test.runIf(isHost)('brokers that lost power keep the records that had reached their files', async () => {
    const site = await Site.start(properties);
    // The manual promises the records that are older than this.
    await site.run('sleep 35');
    for (const machine of site.machines) machine.powerOff();
    await site.onAll(LOSE_WAL);
    for (const output of await site.onAll(ON_EACH)) expect(output).toMatch(/orders-0 +offsets 0 to \d+ +offsets from/);
    await site.orders.during(async () => {
      await expect.poll(() => site.run('flotilla recover'), SOON).not.toContain('waits for');
      await site.run(ONCE);
      await site.ready();
    });
  });

  test.runIf(isHost)('brokers whose WAL volumes were restored from old snapshots give those up', async () => {
    const site = await Site.start(properties);
    await site.onAll('systemctl stop flotilla; cp -a /var/lib/flotilla-wal snapshot; systemctl start flotilla');
    await site.ready();
    await site.orders.write();
    await site.onAll(`systemctl stop flotilla; ${LOSE_WAL}; mv snapshot /var/lib/flotilla-wal`);
    expect(await site.machines[0].refusal()).toContain('older');
    const flag = manual('recovery.md#lost-wal-volumes', '--set-wal-aside');
    await site.onAll(ON_EACH.replaceAll('--without-wal', `${flag} $&`));
    await site.orders.during(async () => {
      await expect.poll(() => site.run('flotilla recover'), SOON).not.toContain('waits for');
      await site.run(ONCE);
      await site.ready();
    });
  });

  test('the records of bare partition files go into a new cluster', async () => {
    const site = await Site.start(properties);
    await site.onAll(`systemctl stop flotilla; ${LOSE_WAL}; find /var/lib/flotilla -name 'checkpoints*' -delete`);
    expect(await site.run(DRY_RUN, 1)).toContain('--from-files');
    for (const { id, root } of site.machines) await site.run(`mv ${root}/var/lib/flotilla /var/lib/old-flotilla-${id}`);
    await site.onAll('systemctl start flotilla');
    await site.ready();
    await site.run(manual('recovery.md#only-the-partition-files-are-left', 'from-files', '--execute'));
    await site.orders.expectAll();
  });
});
