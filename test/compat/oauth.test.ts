/** Real clients authenticate with tokens from an identity provider. */

import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Admin } from '@platformatic/kafka';
import { exportJWK, generateKeyPair, SignJWT } from 'jose';
import kafkajs from 'kafkajs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { issueCertificate } from '../../src/local/issue-certificate.ts';
import { readKeySet } from '../../src/node/http/read-key-set.ts';
import { InspectedCluster } from '../support/inspected-cluster.ts';
import { registryHttp } from '../support/registry-http.ts';

let directory: string;
let cluster: InspectedCluster;
let provider: Server;
let keys: Awaited<ReturnType<typeof generateKeyPair>>;

beforeAll(async () => {
  keys = await generateKeyPair('RS256');
  directory = mkdtempSync(join(tmpdir(), 'flotilla-keys-'));
  // The provider's certificate is signed by a private CA.
  const span = { validFromMs: 0, validToMs: Date.now() + 3_600_000 };
  const issuer = await issueCertificate({ subject: [['CN', 'Company']], ...span });
  const { key, certificate: cert } = await issueCertificate({
    subject: [['CN', 'id']],
    hosts: ['127.0.0.1'],
    issuer,
    ...span,
  });
  const keySet = JSON.stringify({ keys: [await exportJWK(keys.publicKey)] });
  provider = createServer({ key, cert }, (_, response) => response.end(keySet));
  await once(provider.listen(0, '127.0.0.1'), 'listening');
  const trustStore = join(directory, 'ca.pem');
  writeFileSync(trustStore, issuer.certificate);
  cluster = await InspectedCluster.start(1, {
    'listener.security.protocol.map': 'EXTERNAL:SASL_PLAINTEXT',
    'sasl.enabled.mechanisms': 'OAUTHBEARER',
    'sasl.oauthbearer.jwks.endpoint.url': `https://127.0.0.1:${(provider.address() as AddressInfo).port}/keys`,
    'listener.name.external.oauthbearer.sasl.jaas.config': `org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required ssl.truststore.location="${trustStore}" ssl.truststore.type="PEM";`,
    'sasl.oauthbearer.expected.issuer': 'https://id.example',
    'sasl.oauthbearer.expected.audience': 'kafka',
    'schema.registry.authentication.required': true,
  });
});
afterAll(async () => {
  await cluster.close();
  provider.close();
  rmSync(directory, { recursive: true });
  expect(cluster.failures).toEqual([]);
});

const tokenFor = (audience: string): Promise<string> =>
  new SignJWT({ sub: 'alice' })
    .setProtectedHeader({ alg: 'RS256' })
    .setIssuer('https://id.example')
    .setAudience(audience)
    .setIssuedAt()
    .setExpirationTime('1h')
    .sign(keys.privateKey);

test.each(['kafka', 'mail'])('kafkajs and @platformatic/kafka with a token for %s', async (audience) => {
  const admin = new kafkajs.Kafka({
    brokers: cluster.externalBootstrap,
    sasl: { mechanism: 'oauthbearer', oauthBearerProvider: async () => ({ value: await tokenFor(audience) }) },
    logLevel: kafkajs.logLevel.NOTHING,
    retry: { retries: 0 },
  }).admin();
  const other = new Admin({
    clientId: 'p',
    bootstrapBrokers: cluster.externalBootstrap,
    retries: 0,
    sasl: { mechanism: 'OAUTHBEARER', token: await tokenFor(audience) },
  });
  const [topics, others] = await Promise.allSettled([
    admin.connect().then(() => admin.listTopics()),
    other.listTopics(),
  ]);
  const isAccepted = audience === 'kafka';
  expect([topics.status, others.status]).toEqual(Array(2).fill(isAccepted ? 'fulfilled' : 'rejected'));
  if (topics.status === 'rejected') expect(String(topics.reason)).toMatch(/Authentication failed/);
  await Promise.all([admin.disconnect(), other.close()]);
});

test('keys may be in a file', async () => {
  writeFileSync(join(directory, 'keys.json'), '{}');
  expect(Buffer.from(await readKeySet(`file://${directory}/keys.json`)).toString()).toBe('{}');
});

test('the schema registry takes the same tokens', async () => {
  const subjectsWith = async (audience: string) =>
    registryHttp(cluster.registryUrls()[0]!, { authorization: `Bearer ${await tokenFor(audience)}` }).get('/subjects');
  expect([await subjectsWith('kafka'), await subjectsWith('other')]).toEqual([[], { error: 401 }]);
});
