/** Unmodified kafkajs and @platformatic/kafka authenticate with every mechanism on a listener that requires SASL. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  Admin,
  Consumer,
  MessagesStreamModes,
  Producer,
  stringDeserializers,
  stringSerializers,
} from '@platformatic/kafka';
import kafkajs, { type SASLOptions } from 'kafkajs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Connection } from '../../src/client/connection.ts';
import { logIn } from '../../src/client/log-in.ts';
import { connectSocket } from '../../src/node/net/node-network.ts';
import { nodeRandom } from '../../src/node/node-random.ts';
import { nodeTimers } from '../../src/node/node-time.ts';
import { Secret } from '../../src/std/secret.ts';
import { InspectedCluster } from '../support/inspected-cluster.ts';
import { runFlotilla } from '../support/run-flotilla.ts';
import { until } from '../support/until.ts';

const { Kafka, logLevel } = kafkajs;
const PASSWORD = 's3cret, = " ø';
const SESSION_MS = 2_000;
const MECHANISMS = ['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512'] as const;

let cluster: InspectedCluster;
const directory = mkdtempSync(join(tmpdir(), 'flotilla-sasl-'));

beforeAll(async () => {
  cluster = await InspectedCluster.start(3, {
    'listener.security.protocol.map': 'EXTERNAL:SASL_PLAINTEXT',
    'sasl.enabled.mechanisms': MECHANISMS.join(),
    'connections.max.reauth.ms': SESSION_MS,
    'listener.name.external.plain.sasl.jaas.config':
      'org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="s3cret, = \\" ø";',
    'sasl.bootstrap.credentials': MECHANISMS.slice(1)
      .map((mechanism) => `${mechanism}=[name=alice,password="s3cret, = \\" ø"]`)
      .join(),
  });
});
afterAll(async () => {
  rmSync(directory, { recursive: true, force: true });
  await cluster.close();
  expect(cluster.failures).toEqual([]);
});

const kafkajsOf = (mechanism: string, password = PASSWORD) =>
  new Kafka({
    clientId: 'compat',
    brokers: cluster.externalBootstrap,
    sasl: { mechanism: mechanism.toLowerCase(), username: 'alice', password } as SASLOptions,
    logLevel: logLevel.NOTHING,
    reauthenticationThreshold: SESSION_MS / 4,
    retry: { retries: 2, initialRetryTime: 50 },
  });

describe.each(MECHANISMS)('%s', (mechanism) => {
  test('kafkajs writes and reads in a group', async () => {
    const kafka = kafkajsOf(mechanism);
    const topic = `kafkajs-${mechanism}`;
    const [admin, producer, consumer] = [
      kafka.admin(),
      kafka.producer(),
      kafka.consumer({ groupId: topic, maxWaitTimeInMs: 200 }),
    ];
    await admin.connect();
    await admin.createTopics({ topics: [{ topic }] });
    await producer.connect();
    await producer.send({ topic, messages: [{ value: 'one' }, { value: 'two' }] });
    await consumer.connect();
    await consumer.subscribe({ topic, fromBeginning: true });
    const values: string[] = [];
    await consumer.run({ eachMessage: async ({ message }) => void values.push(String(message.value)) });
    await until(() => values.length === 2);
    expect(values).toEqual(['one', 'two']);
    await Promise.all([admin, producer, consumer].map((client) => client.disconnect()));
  });

  test('@platformatic/kafka writes and reads in a group', async () => {
    const sasl = { mechanism, username: 'alice', password: PASSWORD };
    const base = { clientId: 'compat', bootstrapBrokers: cluster.externalBootstrap, sasl };
    const topic = `platformatic-${mechanism}`;
    const admin = new Admin(base);
    await admin.createTopics({ topics: [topic] });
    const producer = new Producer({ ...base, serializers: stringSerializers });
    await producer.send({ messages: [{ topic, key: 'k', value: 'one' }] });
    const consumer = new Consumer({ ...base, groupId: topic, deserializers: stringDeserializers });
    const mode = MessagesStreamModes.COMMITTED;
    const stream = await consumer.consume({ topics: [topic], mode, fallbackMode: 'earliest' });
    const values: unknown[] = [];
    stream.on('data', ({ value }) => values.push(value));
    await until(() => values.length === 1);
    expect(values).toEqual(['one']);
    await Promise.all([admin.close(), producer.close(), consumer.close(true)]);
  });

  test('rejects a wrong password', async () => {
    await expect(kafkajsOf(mechanism, 'wrong').admin().connect()).rejects.toThrow(/Authentication failed/);
  });
});

test('clients reauthenticate on their connections before the session expires', async () => {
  const topic = 'long';
  const sasl = { mechanism: 'SCRAM-SHA-256', username: 'alice', password: PASSWORD } as const;
  const platformatic = new Producer({
    clientId: 'compat',
    bootstrapBrokers: cluster.externalBootstrap,
    sasl,
    serializers: stringSerializers,
    autocreateTopics: true,
  });
  const producer = kafkajsOf('PLAIN').producer({ retry: { retries: 0 } });
  await producer.connect();
  const endMs = Date.now() + 2 * SESSION_MS;
  let sent = 0;
  while (Date.now() < endMs) {
    await Promise.all([
      producer.send({ topic, messages: [{ value: 'x' }] }),
      platformatic.send({ messages: [{ topic, value: 'x' }] }),
    ]);
    sent++;
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
  expect(sent).toBeGreaterThan(5);
  expect(await cluster.total('sessions_expired_total')).toBe(0);
  await Promise.all([producer.disconnect(), platformatic.close()]);
});

describe('users of the cluster', () => {
  const file = (name: string, text: string): string => {
    const path = join(directory, name);
    writeFileSync(path, text);
    return path;
  };
  const clientProperties = (user: string, password: string, mechanism = 'SCRAM-SHA-512'): string =>
    file(
      user,
      `security.protocol=SASL_PLAINTEXT
sasl.mechanism=${mechanism}
sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="${user}" password="${password}";`,
    );
  const flotilla = (config: string, ...args: string[]) =>
    runFlotilla({ bootstrap: cluster.externalBootstrap }, ...args, '--command-config', config, '--timeout', '10');

  test('are created, changed and deleted by an authenticated command line', async () => {
    const alice = clientProperties('alice', 's3cret, = \\\\" \\u00f8');
    const password = file('password', 'bobs\n');
    await flotilla(alice, 'users', 'create', 'bob', '--password-file', password);
    await expect(flotilla(alice, 'users', 'create', 'bob', '--password-file', password)).rejects.toThrow('exists');
    const { output } = await flotilla(alice, 'users', 'list', '--json');
    expect(JSON.parse(output)).toContainEqual({ user: 'bob', mechanism: 'SCRAM-SHA-512', iterations: 4096 });
    const bob = clientProperties('bob', 'bobs');
    await flotilla(bob, 'topics', 'list');
    await flotilla(alice, 'users', 'alter', 'bob', '--password-file', file('password', 'new'));
    await expect(flotilla(bob, 'topics', 'list')).rejects.toThrow(/^Authentication as bob: SASL_AUTHENTICATION_FAILED/);
    await flotilla(alice, 'users', 'delete', 'bob');
    await expect(flotilla(alice, 'users', 'delete', 'bob')).rejects.toThrow('User bob: RESOURCE_NOT_FOUND');
  });

  test('with both mechanisms are changed and deleted by one command', async () => {
    const alice = clientProperties('alice', 's3cret, = \\\\" \\u00f8');
    const password = (text: string) => ['--password-file', file('password', text)];
    await flotilla(alice, 'users', 'create', 'carol', ...password('old'));
    await flotilla(alice, 'users', 'alter', 'carol', '--mechanism', 'SCRAM-SHA-256', ...password('old'));
    await flotilla(alice, 'users', 'alter', 'carol', ...password('new'));
    for (const mechanism of ['SCRAM-SHA-256', 'SCRAM-SHA-512']) {
      await flotilla(clientProperties('carol', 'new', mechanism), 'topics', 'list');
    }
    await flotilla(alice, 'users', 'delete', 'carol');
    expect((await flotilla(alice, 'users', 'list')).output).not.toContain('carol');
  });

  test('lose their connections to every broker when they are deleted', async () => {
    const alice = clientProperties('alice', 's3cret, = \\\\" \\u00f8');
    await flotilla(alice, 'users', 'create', 'eve', '--password-file', file('password', 'eves'));
    const connections = await Promise.all(
      cluster.externalBootstrap.map((address) => connectAs(address, 'eve', 'eves')),
    );
    await flotilla(alice, 'users', 'delete', 'eve');
    expect(connections.map(({ isOpen }) => isOpen)).toEqual([false, false, false]);
  });
});

async function connectAs(address: string, user: string, password: string): Promise<Connection> {
  const [host = '', port] = address.split(':');
  const socket = await connectSocket({ host, port: Number(port) }, 5_000);
  const connection = new Connection(socket, { timers: nodeTimers, clientId: 'test' });
  const credentials = { mechanism: 'SCRAM-SHA-512', user, password: new Secret(password) };
  await logIn(connection, credentials, { random: nodeRandom, timeoutMs: 5_000 });
  return connection;
}
