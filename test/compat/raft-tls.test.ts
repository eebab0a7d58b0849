/** Enables TLS between the brokers of a running cluster, and changes which certificates are trusted. */

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import kafkajs from 'kafkajs';
import { expect, onTestFinished, test } from 'vitest';
import { parseBrokerConfig } from '../../src/broker/config/parse-broker-config.ts';
import { type Issued, issueCertificate, issueRevocationList } from '../../src/local/issue-certificate.ts';
import { checkKeys } from '../../src/server/node/check-keys.ts';
import { InspectedCluster } from '../support/inspected-cluster.ts';
import { until } from '../support/until.ts';

const DAY_MS = 86_400_000;
const span = { validFromMs: Date.now() - DAY_MS, validToMs: Date.now() + 30 * DAY_MS };

test('every produce succeeds while brokers are restarted one by one: accept, dial, required', async () => {
  const ca = await issueCertificate({ subject: [['CN', 'CA']], ...span });
  const broker = await issueCertificate({ subject: [['CN', 'broker']], hosts: ['127.0.0.1'], issuer: ca, ...span });
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-keys-'));
  writeFileSync(join(directory, 'broker.pem'), broker.key + broker.certificate);
  writeFileSync(join(directory, 'ca.pem'), ca.certificate);
  const cluster = await InspectedCluster.start(3, {
    'listener.name.raft.ssl.keystore.location': join(directory, 'broker.pem'),
    'listener.name.raft.ssl.truststore.location': join(directory, 'ca.pem'),
  });
  const kafka = new kafkajs.Kafka({
    brokers: cluster.bootstrap,
    logLevel: kafkajs.logLevel.NOTHING,
    retry: { initialRetryTime: 50, maxRetryTime: 200, retries: 100 },
  });
  const admin = kafka.admin();
  await admin.connect();
  await admin.createTopics({ topics: [{ topic: 'moving', numPartitions: 3 }], waitForLeaders: true });
  const producer = kafka.producer({ idempotent: true, maxInFlightRequests: 1 });
  await producer.connect();
  let sent = 0;
  let isMoving = true;
  const sending = (async () => {
    while (isMoving) {
      await producer.send({ topic: 'moving', messages: [{ partition: sent % 3, value: `${sent}` }] });
      sent++;
    }
  })();

  expect(await cluster.total('raft_plaintext_links')).toBe(6);
  for (const mode of ['accept', 'dial', 'required']) {
    for (const id of cluster.ids) {
      await cluster.stopBroker(id);
      await cluster.startBroker(id, { 'raft.tls.mode': mode });
      await cluster.untilReady(id);
    }
    if (mode === 'dial') await until(async () => (await cluster.total('raft_plaintext_links')) === 0);
  }
  isMoving = false;
  await sending;
  await producer.disconnect();
  const offsets = await admin.fetchTopicOffsets('moving');
  expect(offsets.reduce((sum, { high }) => sum + Number(high), 0)).toBe(sent);
  await admin.disconnect();
  expect(cluster.failures).toEqual([]);
  await cluster.close();
  rmSync(directory, { recursive: true });
}, 120_000);

test.each([
  [1, 'its certificate is revoked'],
  [3, 'its certificate is revoked'],
  [2, 'its CA leaves the trust store'],
])('broker %i loses its links when %s, and the others keep theirs', async (outcast, how) => {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-keys-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const write = (name: string, text: string): string => {
    writeFileSync(join(directory, name), text);
    return join(directory, name);
  };
  const ca = await issueCertificate({ subject: [['CN', 'CA']], ...span });
  const otherCa = await issueCertificate({ subject: [['CN', 'other CA']], ...span });
  const listOf = (issuer: Issued, revoked: Issued[]) =>
    issueRevocationList(issuer, revoked, { updatedMs: span.validFromMs, expiresMs: span.validToMs });
  const [trustStore, lists] = [
    ca.certificate + otherCa.certificate,
    (await listOf(ca, [])) + (await listOf(otherCa, [])),
  ];
  const cluster = await InspectedCluster.create(3, { 'raft.tls.mode': 'required' });
  onTestFinished(() => cluster.close());
  const keys = await Promise.all(
    cluster.ids.map((id) =>
      issueCertificate({
        subject: [['CN', 'broker']],
        hosts: ['127.0.0.1'],
        issuer: id === outcast ? otherCa : ca,
        ...span,
      }),
    ),
  );
  await Promise.all(
    cluster.ids.map((id) => {
      // The holder of a stolen key would ignore its revocation.
      const whose = id === outcast ? 'outcast' : 'others';
      return cluster.startBroker(id, {
        'listener.name.raft.ssl.keystore.location': write(`${id}.pem`, keys[id - 1]!.key + keys[id - 1]!.certificate),
        'listener.name.raft.ssl.truststore.location': write(`${whose}.pem`, trustStore),
        'listener.name.raft.ssl.crl.location': write(`${whose}.crl`, lists),
      });
    }),
  );
  const linksOf = (id: number) => [...cluster.driver(id).peers.values()].filter(({ link }) => link !== undefined);
  await until(() => cluster.ids.every((id) => linksOf(id).length === 2));
  const [one, another] = cluster.ids.filter((id) => id !== outcast) as [number, number];
  const { link } = linksOf(one).find(({ brokerId }) => brokerId === another)!;

  if (how.includes('revoked'))
    write('others.crl', (await listOf(ca, [])) + (await listOf(otherCa, [keys[outcast - 1]!])));
  else write('others.pem', ca.certificate);
  await cluster.checkPeerCertificates();
  await until(() => linksOf(outcast).length === 0 && linksOf(one).length === 1 && linksOf(another).length === 1);
  expect(linksOf(one)[0]!.link).toBe(link);
  expect(cluster.failures).toEqual([]);
});

test('brokers link with a trust store that has only their intermediate CA', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-keys-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const root = await issueCertificate({ subject: [['CN', 'root']], ...span });
  const issuer = await issueCertificate({ subject: [['CN', 'issuing']], issuer: root, isCa: true, ...span });
  const { key, certificate } = await issueCertificate({
    subject: [['CN', 'broker']],
    hosts: ['127.0.0.1'],
    issuer,
    ...span,
  });
  writeFileSync(join(directory, 'broker.pem'), key + certificate);
  writeFileSync(join(directory, 'ca.pem'), issuer.certificate);
  const cluster = await InspectedCluster.start(3, {
    'raft.tls.mode': 'required',
    'listener.name.raft.ssl.keystore.location': join(directory, 'broker.pem'),
    'listener.name.raft.ssl.truststore.location': join(directory, 'ca.pem'),
  });
  onTestFinished(() => cluster.close());
  await until(() => [...cluster.driver(1).peers.values()].filter(({ link }) => link?.isEncrypted).length === 2);
});

test('a server-only certificate is rejected before the broker starts', async () => {
  const issuer = await issueCertificate({ subject: [['CN', 'CA']], ...span });
  const { key, certificate } = await issueCertificate({
    subject: [['CN', 'broker']],
    issuer,
    isServerOnly: true,
    ...span,
  });
  const lines = Object.entries({
    'node.id': '1',
    'log.dirs': '/data',
    'controller.quorum.voters': '1@a:9192,2@b:9192,3@c:9192',
    'raft.tls.mode': 'required',
    'ssl.keystore.key': key,
    'ssl.keystore.certificate.chain': certificate,
    'ssl.truststore.certificates': issuer.certificate,
  }).map(([name, value]) => `${name}=${value.replaceAll('\n', '\\n')}`);
  await expect(checkKeys(parseBrokerConfig(lines.join('\n')).config, 'file')).rejects.toThrow('lacks clientAuth');
});
