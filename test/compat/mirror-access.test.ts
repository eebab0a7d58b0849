/** What a mirror does with ACLs and users. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { MirroredAcls } from '../../src/client/mirror/mirrored-acls.ts';
import { InspectedCluster } from '../support/inspected-cluster.ts';
import { Side } from '../support/mirror-pair.ts';

const AUTHORIZER = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'allow.everyone.if.no.acl.found': true,
};

async function start() {
  const cluster = await InspectedCluster.start(1, AUTHORIZER);
  onTestFinished(() => cluster.close());
  return new Side(cluster);
}

test('ACLs follow the source, and one that was revoked here stays revoked', async () => {
  const [source, target] = await Promise.all([start(), start()]);
  const rule = (user: string) => `--user ${user} --operation read --topic orders`;
  const users = async () =>
    JSON.parse(await target.flotilla('acls list --json'))
      .map(({ principal }: { principal: string }) => principal)
      .sort();
  for (const user of ['ada', 'bob', 'eve']) await source.flotilla(`acls add ${rule(user)}`);
  await target.flotilla(`acls add ${rule('own')}`);
  const file = join(source.cluster.dataDirectory(1), '../password');
  writeFileSync(file, 'a long secret');
  await source.flotilla(`users create ada --password-file ${file}`);
  const acls = new MirroredAcls({ source: source.client(), target: target.client() });
  expect(await acls.refresh()).toEqual([
    expect.stringMatching(/^Only this cluster.*User:own/),
    expect.stringContaining('password of user ada'),
  ]);
  expect(await users()).toEqual(['User:ada', 'User:bob', 'User:eve', 'User:own']);
  await source.flotilla(`acls remove ${rule('bob')}`);
  await target.flotilla(`acls remove ${rule('eve')}`);
  await acls.refresh();
  expect(await users()).toEqual(['User:ada', 'User:own']);
});
