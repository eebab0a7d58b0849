/** Logins at the schema registry, and the topic ACLs that govern its subjects. */
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { get } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { issueCertificate } from '../../src/local/issue-certificate.ts';
import { InspectedCluster } from '../support/inspected-cluster.ts';
import { registryHttp } from '../support/registry-http.ts';
import { runFlotilla } from '../support/run-flotilla.ts';
import { avroRecord } from '../support/schema-helpers.ts';

const PLAIN = 'org.apache.kafka.common.security.plain.PlainLoginModule required';
const DENIED = { error: 40301 };

let cluster: InspectedCluster;
const as = (login: string) => registryHttp(cluster.registryUrls()[0]!, { authorization: `Basic ${btoa(login)}` });
const allow = (operation: string, topic: string) =>
  runFlotilla(cluster, 'acls', 'add', '--user', 'alice', '--operation', operation, '--topic', topic);

beforeAll(async () => {
  cluster = await InspectedCluster.start(1, {
    'listener.security.protocol.map': 'EXTERNAL:SASL_PLAINTEXT',
    'sasl.enabled.mechanisms': 'PLAIN',
    'listener.name.external.plain.sasl.jaas.config': `${PLAIN} user_alice="a" user_root="r";`,
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS;User:root',
    'schema.registry.authentication.required': true,
  });
});
afterAll(() => cluster.close());

test('a request needs the password of a Kafka user', async () => {
  expect(await registryHttp(cluster.registryUrls()[0]!).get('/subjects')).toEqual({ error: 401 });
  expect(await as('alice:wrong').get('/subjects')).toEqual({ error: 401 });
  expect(await as('alice:a').get('/subjects')).toEqual([]);
});

test("a subject has the ACLs of its topic, and a denial does not name another topic's subject", async () => {
  const [root, alice] = [as('root:r'), as('alice:a')];
  const { id: secret } = await root.register('secret-value', avroRecord('Secret', {}));
  expect(await alice.register('orders-value', '"int"')).toEqual(DENIED);
  await allow('WRITE', 'orders');
  const { id } = await alice.register('orders-value', '"int"');
  expect(await alice.get(`/schemas/ids/${id}`)).toMatchObject({ schema: '"int"' });
  expect(await alice.get('/subjects')).toEqual(['orders-value']);
  expect(await alice.get('/schemas')).toMatchObject([{ id }]);
  const { status, json } = await alice.reply('GET', `/schemas/ids/${secret}`);
  expect([status, json.message.includes('secret')]).toEqual([403, false]);
  const references = [{ name: 'Secret', subject: 'secret-value', version: 1 }];
  expect(await alice.register('orders-key', avroRecord('Key', { a: 'Secret' }), { references })).toEqual(DENIED);
  await root.register('orders-key', avroRecord('Key', { a: 'Secret' }), { references });
  expect(await alice.get('/subjects/secret-value/versions/1')).toMatchObject({ id: secret });
});

test('deleting, changing a level and importing each need more than WRITE', async () => {
  const alice = as('alice:a');
  const changes = () =>
    Promise.all([
      alice.call('PUT', '/config/orders-value', { compatibility: 'NONE' }),
      alice.call('DELETE', '/subjects/orders-value'),
      alice.call('PUT', '/config', { compatibility: 'NONE' }),
      alice.call('POST', '/flotilla/import', { versions: [], nextId: 9 }),
    ]);
  expect(await changes()).toEqual([DENIED, DENIED, DENIED, DENIED]);
  await allow('ALL', 'orders');
  expect(await changes()).toEqual([{ compatibility: 'NONE' }, [1], DENIED, DENIED]);
  expect(cluster.audited).toContainEqual(expect.objectContaining({ principal: 'User:alice', action: 'delete' }));
});

test('over TLS, a client certificate names the user', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-keys-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const span = { validFromMs: 0, validToMs: Date.now() + 3_600_000 };
  const issuer = await issueCertificate({ subject: [['CN', 'Company']], ...span });
  const issue = (name: string) => issueCertificate({ subject: [['CN', name]], hosts: ['127.0.0.1'], issuer, ...span });
  const broker = await issue('broker');
  writeFileSync(join(directory, 'broker.pem'), broker.key + broker.certificate);
  writeFileSync(join(directory, 'ca.pem'), issuer.certificate);
  const secured = await InspectedCluster.start(1, {
    'schema.registry.security.protocol': 'SSL',
    'ssl.keystore.location': join(directory, 'broker.pem'),
    'ssl.truststore.location': join(directory, 'ca.pem'),
    'listener.name.schema_registry.ssl.client.auth': 'required',
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:CN=root',
  });
  onTestFinished(() => secured.close());
  const statusAs = async (name?: string) => {
    const own = name === undefined ? undefined : await issue(name);
    const options = { ca: issuer.certificate, key: own?.key, cert: own?.certificate, agent: false };
    const [response] = await once(get(`${secured.registryUrls()[0]}/subjects/a/versions`, options), 'response');
    return response.resume().statusCode;
  };
  expect([await statusAs('root'), await statusAs('alice'), await statusAs()]).toEqual([404, 403, 401]);
});
