import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { manual, manualProperties } from '../../support/manual.ts';
import { SOON } from './machine.ts';
import { LAYOUTS, Site } from './site.ts';

test.each(LAYOUTS)('a running cluster with $name gets TLS, users, ACLs and quotas', async ({ properties }) => {
  const site = await Site.start(properties);
  const [first] = site.machines;
  const certs = manual('security.md#security', 'cluster.sh certs');
  await site.run(`mkdir next; ${certs}; cd next; ${certs}; cd ..; cat certs/ca.pem next/certs/ca.pem >ca.pem`);
  for (const machine of site.machines) {
    await machine.run(
      `cd ${first.root}; cp ca.pem /etc/flotilla; cp certs/broker-${machine.id}.pem /etc/flotilla/broker.pem`,
    );
    machine.configure(manualProperties('security.md#between-brokers'));
  }
  await site.orders.during(async () => {
    for (const mode of manual('security.md#between-brokers', 'mode=accept', 'mode=dial', 'mode=required').split('\n')) {
      await site.roll(mode);
      if (mode.endsWith('dial')) expect(await first.http('/metrics')).toMatch(/^flotilla_raft_plaintext_links 0$/m);
    }
  });

  // The second broker of a host takes port 9093 for the first listener.
  const listeners = manualProperties('security.md#listeners').replaceAll('9093', '9095');
  const login = manualProperties('security.md#scram').replace('…', 'secret');
  writeFileSync(join(first.root, 'admin.properties'), `${login}bootstrap.servers=${first.address}:9095\n`);
  const asAdmin = (script: string): Promise<string> =>
    site.run(`unset FLOTILLA_BOOTSTRAP_SERVER; export FLOTILLA_COMMAND_CONFIG=admin.properties\n${script}`);
  await site.orders.during(async () => {
    await site.run('echo secret >password');
    for (const machine of site.machines) machine.configure(listeners);
    // The ledger writes to the listener without authentication.
    const authorizer = manualProperties('security.md#authorization').replace('User:admin', '$&;User:ANONYMOUS');
    const sasl = manualProperties('security.md#authentication')
      .replace('…', 'secret')
      .replace('mechanisms=', '$&PLAIN,');
    await site.roll(sasl + manualProperties('security.md#plain') + authorizer);
    await asAdmin(`${manual('security.md#scram', 'users create')} --password-file password`);
    await asAdmin(manual('security.md#authorization', 'add --user alice', 'add --user billing'));
    const produce =
      'sed s/admin/alice/ admin.properties >alice; echo a | flotilla produce orders --command-config alice';
    await site.run(produce);
    const plain = "-e 's/SCRAM-SHA-512/PLAIN/; s/scram.Scram/plain.Plain/; s/secret/her password/' -e";
    await site.run(produce.replace('sed', `sed ${plain}`));
    await asAdmin(manual('security.md#authorization', 'acls remove'));
    await site.run(produce, 1);
    expect(await site.run(manual('security.md#quotas', 'kafka-configs.sh'))).toContain('Completed');

    for (const machine of site.machines)
      await machine.run(
        `cp ${first.root}/next/certs/broker-${machine.id}.pem /etc/flotilla/broker.pem; systemctl reload flotilla`,
      );
    await site.run('cp next/certs/ca.pem ca.pem');
    await expect.poll(() => asAdmin('flotilla users list || true'), SOON).toContain('alice');
  });
});
