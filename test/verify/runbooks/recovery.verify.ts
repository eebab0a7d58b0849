import { describe, expect, test, vi } from 'vitest';
import { manual, manualProperties } from '../../support/manual.ts';
import { SOON } from './machine.ts';
import { LAYOUTS, Site } from './site.ts';

const SET_ASIDE = manual('recovery.md#replace-a-data-directory', 'set-aside');
const REPLACE = manual('recovery.md#replace-a-data-directory', 'stop', 'set-aside', 'start', 'readyz');

/** The last records need machine 1 for their majority, so it has all that was acknowledged. */
async function loseMajority({ machines: [, second, third], orders }: Site): Promise<void> {
  await third.loseDisks();
  await orders.write();
  await second.loseDisks();
}

describe.each(LAYOUTS)('with $name', ({ properties, isHost }) => {
  test('every data directory is replaced in turn, but none while it may have the only copy', async () => {
    const site = await Site.start(properties);
    const [first, second, third] = site.machines;
    await site.orders.during(async () => {
      expect(await first.run(SET_ASIDE, 1)).toContain('in use');
      await site.run('flotilla topics create single --partitions 1; flotilla partitions move single 0 --to 1');
      await first.run('systemctl stop flotilla');
      expect(await first.run(`${SET_ASIDE} --timeout 5`, 1)).toMatch(/single.*Nothing was moved/s);
      await third.run('systemctl stop flotilla');
      expect(await third.run(`${SET_ASIDE} --timeout 5`, 1)).toContain('Nothing was moved');
      await site.onAll('systemctl start flotilla');
      await site.ready();
      await site.run('flotilla partitions move single 0 --to 1,2');

      await first.run(REPLACE);
      await second.run(REPLACE.replace('flotilla-2', 'flotilla-1'));
      await third.loseDisks();
      await third.run('systemctl start flotilla');
      await site.ready();
    });
  });

  test('a lost machine is replaced at another address', async () => {
    const site = await Site.start(properties);
    await site.orders.during(async () => {
      await site.machines[2].loseDisks();
      const spare = await site.add(4);
      spare.configure('node.id=3');
      await spare.run('systemctl start flotilla');
      const ids: string[] = [];
      for (const port of isHost ? [9292, 9293] : [9292]) {
        const shown = async () => /replaced\.directory\.id=(\S+)/.exec(await spare.http('/readyz', port))![1]!;
        ids.push(await vi.waitFor(shown, SOON));
      }
      spare.configure(manual('recovery.md#replace-a-data-directory', 'replaced.directory.id').replace('…', ids.join()));
      await spare.run('systemctl restart flotilla');
      await spare.ready();
    });
  });

  test('segment files that a majority lacks are copied from the third replica', async () => {
    const site = await Site.start(properties);
    const [first, second, third] = site.machines;
    const folder = "$(find /var/lib/flotilla -name 'orders-0.*')";
    await site.onAll('systemctl stop flotilla');
    await second.run(`rm ${folder}/*.log`);
    await third.run(`truncate --size 100 ${folder}/*.log`);
    await site.onAll('systemctl start flotilla');
    await expect.poll(() => site.run('flotilla doctor --json || true'), SOON).toContain('barred-replicas');
    await site.orders.during(async () => {
      await first.run('systemctl stop flotilla');
      for (const { root } of [second, third]) await first.run(`mkdir ${root}/var/tmp; cp -r ${folder} ${root}/var/tmp`);
      await first.run('systemctl start flotilla');
      for (const machine of [second, third])
        await machine.run(manual('recovery.md#segment-files-missing-on-a-majority', 'stop', 'copy-segments', 'start'));
      await site.ready();
    });
  });

  test('all brokers start from snapshots of different ages', async () => {
    const site = await Site.start(properties);
    const accept = manual('recovery.md#restoring-all-brokers-from-volume-snapshots', 'accept-snapshot');
    const [first, ...others] = site.machines;
    await first.run('kill -STOP -- -$(cat pid); cp -a /var/lib snapshot; kill -CONT -- -$(cat pid)');
    await site.orders.write();
    await first.run('systemctl stop flotilla; rm -r /var/lib; mv snapshot /var/lib');
    expect(await first.run(accept, 1)).toContain('is running');
    await Promise.all(others.map((machine) => machine.run('systemctl stop flotilla')));
    await site.orders.during(async () => {
      await site.onAll(accept);
      await site.onAll('systemctl start flotilla');
      await site.ready();
    });
  });

  test('the survivor of a lost majority goes back into service', async () => {
    const site = await Site.start(properties);
    await loseMajority(site);
    const byIds = manual('recovery.md#runbook', 'recover --lost');
    const recover = isHost ? byIds.replace(/--lost.*/, '--host machine-2 --host machine-3') : byIds;
    await expect.poll(() => site.run(`${recover} || true`), SOON).toMatch(/orders-0 +continues from broker/);
    await site.orders.during(async () => {
      await site.run(`${recover} --execute`);
      await site.onAll('systemctl start flotilla');
      await site.ready();
    });
  });

  test('a survivor that serves no clients recovers the metadata by a property', async () => {
    const authorizer = manualProperties('security.md#authorization').replace('admin', 'ANONYMOUS');
    const site = await Site.start(properties + authorizer);
    const [survivor] = site.machines;
    await loseMajority(site);
    await survivor.run('systemctl restart flotilla');
    const property = manual('recovery.md#if-the-surviving-broker-serves-no-clients', 'directory.ids');
    const advised = new RegExp(`"node":1,.*(${property}=[\\w,-]+)`);
    survivor.configure(await vi.waitFor(() => advised.exec(survivor.journal)![1]!, SOON));
    await site.orders.during(async () => {
      await survivor.run('systemctl restart flotilla; flotilla recover --execute --timeout 60');
      await site.onAll('systemctl start flotilla');
      await site.ready();
    });
  });
});
