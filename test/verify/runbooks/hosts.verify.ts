import { expect, test } from 'vitest';
import { manual, manualProperties } from '../../support/manual.ts';
import { PROPERTIES, SOON } from './machine.ts';
import { Site, WAL_VOLUME } from './site.ts';

test.each([
  ['one directory', ''],
  ['wal.dir', WAL_VOLUME],
])('a host with %s gains brokers, drops one and replaces the data of another', async (_, properties) => {
  const site = await Site.start(properties);
  const [first] = site.machines;
  await site.orders.during(async () => {
    await site.roll(manualProperties('hosts.md#set-it-up'));
    await site.run('flotilla partitions move orders 0 --to 2001,2,3; flotilla partitions move orders 1 --to 1001,2,3');
    const decommission = first.start(manual('hosts.md#run-fewer-brokers', 'decommission 2001'));
    await expect.poll(decommission.output, SOON).toContain('Stop it now');
    await first.run('systemctl stop flotilla');
    await decommission.ends();
    first.configure(manual('hosts.md#run-fewer-brokers', 'brokers.per.host=2'));
    expect(await first.refusal()).toContain('set-aside FILE --broker 2001');
    await first.run(manual('hosts.md#run-fewer-brokers', 'set-aside', 'start'));
    await site.ready();
  });
  await site.orders.during(async () => {
    await first.run('echo a=b >>/var/lib/flotilla/broker-1001/meta.properties; systemctl restart flotilla');
    await expect.poll(() => first.journal, SOON).toContain(first.localize(`set-aside ${PROPERTIES} --broker 1001`));
    await expect.poll(() => first.http('/readyz'), SOON).toBe('ready\n');
    await expect.poll(() => first.http('/readyz/host'), SOON).toBe('Broker 1001 is not ready. It is not running\n');
    await first.run(manual('hosts.md#replace-lost-data', 'set-aside', 'reload'));
    await site.ready();
  });
});
