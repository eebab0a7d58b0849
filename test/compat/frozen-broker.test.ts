/** kafkajs with default settings and the socket factory of `flotilla/kafkajs`, against real broker processes. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type ISocketFactory, Kafka, type KafkaConfig, logLevel } from 'kafkajs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { createSocketFactory } from '../../src/kafkajs/sockets/socket-factory.ts';
import { ScriptCluster } from '../support/script-cluster.ts';

const SILENCE_MS = 1_500;
/** Without the factory a send waits at least this long. */
const KAFKAJS_REQUEST_TIMEOUT_MS = 30_000;
const IN_TURN = { concurrent: false };

describe.concurrent.each([
  ['plaintext', false],
  ['TLS and SASL', true],
])('the socket factory over %s', (_, isSecure) => {
  let cluster: ScriptCluster;
  let security: Partial<KafkaConfig> = {};

  beforeAll(async () => {
    cluster = await ScriptCluster.create();
    const properties = ['offsets.topic.num.partitions=1', 'group.initial.rebalance.delay.ms=2000'];
    await cluster.command('start', '--no-console', ...properties, ...(isSecure ? ['--secure'] : []));
    if (!isSecure) return;
    const read = (name: string): string => readFileSync(join(cluster.directory, 'secure', name), 'utf8');
    const password = JSON.parse(read('passwords.json')).alice;
    security = { ssl: { ca: [read('ca.pem')] }, sasl: { mechanism: 'scram-sha-512', username: 'alice', password } };
  });
  afterAll(() => cluster.close());

  function createClient(): { kafka: Kafka; errors: string[] } {
    const errors: string[] = [];
    const factory = createSocketFactory({ silenceMs: SILENCE_MS });
    const socketFactory: ISocketFactory = (target) =>
      factory(target).on('error', ({ message }) => errors.push(message));
    const kafka = new Kafka({ brokers: cluster.bootstrap, logLevel: logLevel.NOTHING, socketFactory, ...security });
    return { kafka, errors };
  }

  it('leaves a long JoinGroup and a long Fetch alone, and its probes cause no warnings', IN_TURN, async () => {
    const { kafka, errors } = createClient();
    const consumer = kafka.consumer({ groupId: 'waiting', maxWaitTimeInMs: 2_000 });
    const waited = new Set<string>();
    const bothWaited = new Promise<void>((resolve, reject) => {
      consumer.on(consumer.events.CRASH, ({ payload }) => reject(payload.error));
      consumer.on(consumer.events.REQUEST, ({ payload }) => {
        if (payload.duration > SILENCE_MS) waited.add(payload.apiName);
        if (waited.has('JoinGroup') && waited.has('Fetch')) resolve();
      });
    });
    await consumer.connect();
    await consumer.subscribe({ topic: 'empty' });
    await Promise.all([consumer.run({ eachMessage: async () => {} }), bothWaited]);
    expect(errors).toEqual([]);
    const logs = cluster.ids.map((id) => readFileSync(cluster.logFile(id), 'utf8'));
    expect(logs.join('').match(/.*"event":"client-dropped".*/g)).toBeNull();
    await consumer.disconnect();
  });

  it('takes a producer away from a frozen broker', IN_TURN, async ({ onTestFinished }) => {
    const { kafka, errors } = createClient();
    const producer = kafka.producer();
    let writesTo = '';
    producer.on(producer.events.REQUEST, ({ payload }) => {
      if (payload.apiName === 'Produce') writesTo = payload.broker;
    });
    await producer.connect();
    onTestFinished(() => producer.disconnect());
    const send = (value: string) => producer.send({ topic: 'orders', messages: [{ value }] });
    await send('before');
    const frozen = writesTo;
    await cluster.command('pause', `${Number(frozen.split(':')[1]) - cluster.port + 1}`);
    const startedMs = performance.now();
    const [stored] = await send('after');
    expect(performance.now() - startedMs).toBeLessThan(KAFKAJS_REQUEST_TIMEOUT_MS);
    expect(Number(stored!.baseOffset)).toBeGreaterThan(0);
    expect(writesTo).not.toBe(frozen);
    expect(errors).toContain(`Broker ${frozen} did not respond for ${SILENCE_MS} ms`);
  });
});
