/** Real clients on a listener with TLS, beside one without. */
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { request } from 'node:https';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Consumer, MessagesStreamModes, ProduceAcks, Producer } from '@platformatic/kafka';
import kafkajs from 'kafkajs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { issueCertificate } from '../../src/local/issue-certificate.ts';
import { InspectedCluster } from '../support/inspected-cluster.ts';

const DAY_MS = 86_400_000;
const span = { validFromMs: Date.now() - DAY_MS, validToMs: Date.now() + 30 * DAY_MS };
const ca = await issueCertificate({ subject: [['CN', 'CA']], ...span });
const broker = await issueCertificate({ subject: [['CN', 'broker']], hosts: ['localhost'], issuer: ca, ...span });
const alice = await issueCertificate({ subject: [['CN', 'alice']], issuer: ca, ...span });
const tls = { ca: ca.certificate, key: alice.key, cert: alice.certificate };

let directory: string;
let cluster: InspectedCluster;

beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), 'flotilla-keys-'));
  writeFileSync(join(directory, 'broker.pem'), broker.key + broker.certificate);
  writeFileSync(join(directory, 'ca.pem'), ca.certificate);
  cluster = await InspectedCluster.create(1, {
    'listener.security.protocol.map': 'EXTERNAL:SSL',
    'listener.name.external.ssl.keystore.location': join(directory, 'broker.pem'),
    'listener.name.external.ssl.truststore.location': join(directory, 'ca.pem'),
    'listener.name.external.ssl.client.auth': 'required',
    'connections.unauthenticated.max': 20,
    'connection.authentication.timeout.ms': 60_000,
    'http.security.protocol': 'SSL',
    'http.token': '0123456789abcdef',
    'listener.name.http.ssl.keystore.location': join(directory, 'broker.pem'),
  });
  await cluster.startBroker(1);
});
afterAll(async () => {
  await cluster.close();
  rmSync(directory, { recursive: true });
});

test('@platformatic/kafka reads what kafkajs writes over TLS, and both discover all brokers', async () => {
  const kafka = new kafkajs.Kafka({ brokers: cluster.externalBootstrap, ssl: tls, logLevel: kafkajs.logLevel.NOTHING });
  const admin = kafka.admin();
  await admin.connect();
  await admin.createTopics({ topics: [{ topic: 'over-tls', numPartitions: 2 }], waitForLeaders: true });
  await admin.disconnect();
  const producer = kafka.producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner });
  await producer.connect();
  const values = Array.from({ length: 60 }, (_, index) => `${index} `.repeat(20_000));
  for (const value of values) await producer.send({ topic: 'over-tls', messages: [{ value }] });
  await producer.disconnect();

  const consumer = new Consumer({ clientId: 'c', groupId: 'g', bootstrapBrokers: cluster.externalBootstrap, tls });
  const stream = await consumer.consume({
    topics: ['over-tls'],
    mode: MessagesStreamModes.EARLIEST,
    maxWaitTime: 100,
  });
  const read = new Set<string>();
  for await (const message of stream) {
    read.add(message.value.toString());
    if (read.size === values.length) break;
  }
  expect(read).toEqual(new Set(values));
  await consumer.close(true);
  expect(cluster.failures).toEqual([]);
});

test('@platformatic/kafka writes over TLS, but not without a client certificate', async () => {
  const options = { clientId: 'p', bootstrapBrokers: cluster.externalBootstrap, retries: 0 };
  const producer = new Producer({ ...options, tls });
  const message = { topic: 'over-tls', value: Buffer.from('x'), partition: 0 };
  const { offsets } = await producer.send({ messages: [message], acks: ProduceAcks.ALL });
  expect(offsets?.[0]?.offset).toBeGreaterThan(0n);
  await producer.close();
  const stranger = new Producer({ ...options, tls: { ca: ca.certificate } });
  await expect(stranger.send({ messages: [message], acks: ProduceAcks.ALL })).rejects.toThrow();
  await stranger.close();
  expect(cluster.lines.filter((line) => line.includes('The client sent no certificate')).length).toBeGreaterThan(0);
});

test('the HTTP port uses TLS, and serves only health checks without a token', async () => {
  const ask = (path: string, headers = {}): Promise<{ status: number | undefined; text: string }> =>
    new Promise((resolve, reject) => {
      const options = { host: 'localhost', port: cluster.httpPort(1), path, headers, ca: ca.certificate };
      request(options, (response) => {
        let text = '';
        response.on('data', (chunk) => {
          text += chunk;
        });
        response.on('end', () => resolve({ status: response.statusCode, text }));
      })
        .on('error', reject)
        .end();
    });
  expect((await ask('/healthz')).status).toBe(200);
  expect(await ask('/metrics')).toEqual({ status: 401, text: '/metrics needs the bearer token (http.token)\n' });
  const { status, text } = await ask('/metrics', { authorization: 'Bearer 0123456789abcdef' });
  expect(status).toBe(200);
  expect(text).toMatch(/flotilla_certificate_expiry_seconds\{listener="EXTERNAL"\} 2[56]\d{5}/);
  expect(text).toMatch(/flotilla_tls_handshakes_total\{outcome="failed"\} [1-9]/);
});

// Other systems have one loopback address only.
test('clients can connect despite many silent connections', async ({ skip }) => {
  skip(process.platform !== 'linux', 'It needs the loopback address 127.0.0.2');
  const crowd = Array.from({ length: 100 }, () => {
    const port = Number(cluster.externalBootstrap[0]!.split(':')[1]);
    return connect({ host: '127.0.0.1', port, localAddress: '127.0.0.2' }).on('error', () => {});
  });
  await Promise.all(crowd.map((socket) => once(socket, 'connect')));
  const retry = { retries: 0 };
  const options = { brokers: cluster.externalBootstrap, ssl: tls, logLevel: kafkajs.logLevel.NOTHING, retry };
  const admin = new kafkajs.Kafka({ ...options, connectionTimeout: 10_000 }).admin();
  await admin.connect();
  expect(await admin.listTopics()).toContain('over-tls');
  await admin.disconnect();
  // Only a few silent connections may have been closed to make room.
  expect(crowd.filter(({ closed }) => closed).length).toBeLessThan(10);
  for (const socket of crowd) socket.destroy();
});
