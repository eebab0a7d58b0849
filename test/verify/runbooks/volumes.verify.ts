import { mkdtempSync, rmSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { manual } from '../../support/manual.ts';
import { PROPERTIES, SOON } from './machine.ts';
import { Site, TWO_BROKERS, WAL_VOLUME } from './site.ts';

const MOVE_WAL = manual('deployment.md#move-the-wal', 'stop', 'move-wal', 'start', 'readyz');

test.each([
  ['one broker', ''],
  ['two brokers', TWO_BROKERS],
])('the WAL moves to a volume, to another and back, with %s per host', async (_, properties) => {
  const site = await Site.start(properties);
  const [first, second, third] = site.machines;
  expect(await site.run(manual('deployment.md#with-systemd', 'curl'))).toBe('ready\n');
  await site.orders.during(async () => {
    await first.run('cp -a /var/lib/flotilla/wal old-wal');
    await site.roll(WAL_VOLUME);

    await first.run('systemctl stop flotilla; cp -a old-wal/. /var/lib/flotilla/wal; systemctl start flotilla');
    await expect.poll(() => first.journal, SOON).toContain(first.localize(`flotilla storage move-wal ${PROPERTIES}`));
    await first.run(manual('recovery.md#two-volumes', 'stop', 'move-wal', 'start'));
    await site.ready();

    first.unset('wal.dir');
    second.unset('wal.dir');
    third.configure('wal.dir=/var/lib/other-volume');
    expect(await first.run(`flotilla check ${PROPERTIES}`, 2)).toContain('storage move-wal');
    expect(await first.run(manual('deployment.md#move-the-wal', 'move-wal'), 1)).toContain('in use');
    for (const machine of site.machines) await machine.run(`${MOVE_WAL}\nrm -r /var/lib/flotilla-wal`);
  });
});

test('a WAL on tmpfs is reported until it has moved', async () => {
  const memory = mkdtempSync('/dev/shm/flotilla-');
  onTestFinished(() => rmSync(memory, { recursive: true }));
  const site = await Site.start();
  const [first] = site.machines;
  await site.orders.during(async () => {
    first.configure(WAL_VOLUME);
    await first.run(`ln -s ${memory} /var/lib/flotilla-wal; systemctl restart flotilla`);
    await site.ready();
    const reports = [
      first.journal,
      await site.run(`flotilla check ${PROPERTIES}`),
      await site.run('flotilla doctor', 1),
    ];
    for (const report of reports) expect(report).toContain('tmpfs');
    first.unset('wal.dir');
    await first.run(MOVE_WAL);
    expect(await site.run('flotilla doctor || true')).not.toContain('tmpfs');
  });
});

test('flotilla check gives no last resort for a relative path that it may have resolved wrongly', async () => {
  const site = await Site.start('wal.dir=wal');
  const report = await site.run(`cd /etc/flotilla; flotilla check ${PROPERTIES}`, 2);
  expect(report).toContain('Relative paths start at');
  expect(report).not.toMatch(/set-aside|recover/);
  expect(await site.run(`cp ${PROPERTIES} .; cd etc; flotilla check ../broker.properties`)).toContain('is valid');
});
