import { describe, expect, test } from 'vitest';
import { manual, manualProperties } from '../../support/manual.ts';
import { SOON } from './machine.ts';
import { LAYOUTS, Site } from './site.ts';

describe.each(LAYOUTS)('with $name', ({ properties }) => {
  test('a topic and the whole cluster are restored, and the old cluster is reopened', async () => {
    const site = await Site.start(properties + manualProperties('backup.md#backup'));
    const payments = site.ledger('payments');
    await payments.create();
    await site.orders.during(async () => {
      await site.run(manual('backup.md#backup', 'backup now', 'backup status', 'backup verify'));
      await site.run(manual('backup.md#restore-a-topic', 'topics delete', 'backup topics', 'restore --topic'));
      await site.run(
        manual('backup.md#confirm-the-retention', 'confirm-retention', 'topics alter', 'confirm-retention payments'),
      );
      await payments.expectAll();
    });
    await site.run(manual('backup.md#backup', 'backup now'));
    for (const machine of site.machines) machine.powerOff();
    await site.onAll('mv /var/lib old-disks; systemctl start flotilla');
    await site.ready();
    await site.run(manual('backup.md#restore-a-cluster', 'restore --from'));
    await site.orders.during(() => site.run(manual('backup.md#the-old-cluster-is-gone-for-good', 'backup take-over')));
    await payments.expectAll();

    for (const machine of site.machines) machine.powerOff();
    await site.onAll('rm -r /var/lib; mv old-disks /var/lib; systemctl start flotilla');
    await site.ready();
    await site.run('echo rejected | flotilla produce payments', 1);
    await payments.during(() => site.run(manual('backup.md#the-old-cluster-is-gone-for-good', 'backup reopen')));
  });

  test('a topic is tiered, gets lost objects back, moves to another bucket, and stops tiering', async () => {
    const quick = 'remote.log.manager.task.interval.ms=500\nlog.retention.check.interval.ms=500\n';
    const site = await Site.start(properties + quick + manualProperties('tiered-storage.md#tiered-storage'));
    const events = site.ledger('events');
    await site.run(manual('tiered-storage.md#tiered-storage', 'topics create'));
    await events.write();

    const localFiles = (): Promise<string> => site.run("find .. -path '*/events-[012].*/*.log' -size +0 || true");
    // A graceful stop writes the records to their files.
    await site.run('systemctl restart flotilla');
    expect(await localFiles()).not.toBe('');
    await site.run('flotilla topics alter events local.retention.ms=1000');
    await expect.poll(localFiles, SOON).toBe('');
    await site.run(manual('tiered-storage.md#tiered-storage', 'remote.log.copy.disable'));
    await site.run('mkdir ../lost; mv ../my-bucket/flotilla/* ../lost');
    await site.run('flotilla consume events --timeout 5', 1);
    await site.run('cp -a ../lost/* ../my-bucket/flotilla');
    await events.expectAll();
    await events.during(async () => {
      await site.run('flotilla backup now; cp -a ../my-bucket ../other-bucket');
      await site.roll('remote.storage.url=s3://other-bucket/flotilla');
      await site.run('rm -r ../my-bucket');
    });
    await site.orders.during(() => site.run(manual('tiered-storage.md#tiered-storage', 'delete.on.disable')));
  });
});
