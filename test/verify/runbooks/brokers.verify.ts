import { describe, expect, test } from 'vitest';
import { manual } from '../../support/manual.ts';
import { SOON } from './machine.ts';
import { LAYOUTS, Site } from './site.ts';

describe.each(LAYOUTS)('with $name', ({ properties, isHost }) => {
  test('a machine is added, drained, removed, added again and lost', async () => {
    const site = await Site.start(`${properties}auto.replace.after.ms=10000`);
    const fourth = await site.add(4);
    const ofMachine = (command: string): string => (isHost ? command.replace(/ 4$/gm, ' --host machine-4') : command);
    const join = async (): Promise<void> => {
      await fourth.run('systemctl start flotilla');
      await fourth.ready();
      await site.run(manual('brokers.md#reassign-partitions', 'flotilla rebalance', 'partitions move'));
    };
    await site.orders.during(async () => {
      await site.run(manual('brokers.md#replication-throttle', 'throttle 50'));
      await join();
      await site.run(manual('brokers.md#replication-throttle', 'throttle off'));
      await site.run(ofMachine(manual('brokers.md#remove-a-broker', 'flotilla drain', 'flotilla undrain')));
      await site.run(manual('brokers.md#reassign-partitions', 'partitions move'));
      const decommission = fourth.start(ofMachine(manual('brokers.md#remove-a-broker', 'decommission')));
      await expect.poll(decommission.output, SOON).toContain('Stop it now');
      await fourth.run('systemctl stop flotilla');
      await decommission.ends();
    });
    await site.orders.during(async () => {
      expect(await fourth.refusal()).toContain('storage set-aside');
      await fourth.run(manual('recovery.md#replace-a-data-directory', 'set-aside'));
      await join();
      await fourth.loseDisks();
      await site.run(`until ${ofMachine(manual('brokers.md#replace-a-dead-broker', 'unregister'))}; do sleep 3; done`);
    });
  });

  // `npm run side-by-side` changes the version.
  test('the brokers are restarted as for an upgrade and a rollback', async () => {
    const site = await Site.start(properties);
    await site.orders.during(async () => {
      const upgrade = manual('upgrades.md#restart-the-brokers', 'flotilla upgrade');
      expect((await site.run(`${upgrade} --all`)).match(/ is ready/g)).toHaveLength(isHost ? 6 : 3);
      await site.run(`${manual('upgrades.md#roll-back', 'upgrade --all')} ${upgrade.replace('flotilla upgrade', '')}`);
      await site.run(manual('upgrades.md#raise-the-feature-level', 'cluster raise'));
    });
  });
});
