/** ACLs and quotas as kafkajs sees them. A change takes effect immediately on every broker. */
import kafkajs, { type AclEntry } from 'kafkajs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { KafkaClient } from '../../src/client/kafka-client.ts';
import { alterClientQuotasApi } from '../../src/kafka-protocol/messages/alter-client-quotas.ts';
import { connectSocket } from '../../src/node/net/node-network.ts';
import { nodeClock, nodeTimers } from '../../src/node/node-time.ts';
import { InspectedCluster } from '../support/inspected-cluster.ts';
import { until } from '../support/until.ts';

const { AclOperationTypes, AclPermissionTypes, AclResourceTypes, Kafka, logLevel, ResourcePatternTypes } = kafkajs;
const PLAIN = 'org.apache.kafka.common.security.plain.PlainLoginModule required';

let cluster: InspectedCluster;

beforeAll(async () => {
  cluster = await InspectedCluster.start(3, {
    'listener.security.protocol.map': 'EXTERNAL:SASL_PLAINTEXT',
    'sasl.enabled.mechanisms': 'PLAIN',
    'listener.name.external.plain.sasl.jaas.config': `${PLAIN} user_alice="a" user_bob="b";`,
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS',
  });
});
afterAll(async () => {
  await cluster.close();
  expect(cluster.failures).toEqual([]);
});

const common = { clientId: 'compat', logLevel: logLevel.NOTHING, retry: { retries: 2, initialRetryTime: 50 } };
const superUser = () => new Kafka({ ...common, brokers: cluster.bootstrap });
const alice = () =>
  new Kafka({
    ...common,
    brokers: cluster.externalBootstrap,
    sasl: { mechanism: 'plain', username: 'alice', password: 'a' },
  });

function acl(changes: Partial<AclEntry>): AclEntry {
  return {
    resourceType: AclResourceTypes.TOPIC,
    resourceName: 'orders',
    resourcePatternType: ResourcePatternTypes.LITERAL,
    principal: 'User:alice',
    host: '*',
    operation: AclOperationTypes.READ,
    permissionType: AclPermissionTypes.ALLOW,
    ...changes,
  };
}

describe('a user', () => {
  test('has a permission as soon as its ACL is created, and until it is deleted', async () => {
    const [root, admin, producer] = [superUser().admin(), alice().admin(), alice().producer()];
    const consumer = alice().consumer({ groupId: 'g', maxWaitTimeInMs: 1_500 });
    await Promise.all([root, admin, producer, consumer].map((client) => client.connect()));
    await root.createTopics({ topics: [{ topic: 'orders' }, { topic: 'secret' }] });
    expect(await admin.listTopics()).toEqual([]);
    const send = (value: string) => producer.send({ topic: 'orders', messages: [{ value }] });
    await expect(send('refused')).rejects.toThrow(/not authorized/i);

    const group = { resourceType: AclResourceTypes.GROUP, resourceName: 'g' };
    const read = acl({});
    await root.createAcls({ acl: [read, acl({ operation: AclOperationTypes.WRITE }), acl(group)] });
    await send('one');
    expect(await admin.listTopics()).toEqual(['orders']);
    const values: string[] = [];
    await consumer.subscribe({ topic: 'orders', fromBeginning: true });
    await consumer.run({ eachMessage: async ({ message }) => void values.push(String(message.value)) });
    await until(() => values.length === 1);

    // The next fetch is already waiting, and must return without the record.
    const { filterResponses } = await root.deleteAcls({ filters: [read] });
    expect(filterResponses[0]?.matchingAcls).toHaveLength(1);
    await send('two');
    await new Promise((resolve) => setTimeout(resolve, 300));
    expect(values).toEqual(['one']);
    await Promise.all([root, admin, producer, consumer].map((client) => client.disconnect()));
  });

  test('is throttled above its quota', async () => {
    const client = new KafkaClient({
      bootstrap: [{ host: '127.0.0.1', port: cluster.kafkaPort(1) }],
      connect: connectSocket,
      timers: nodeTimers,
      clock: nodeClock,
      clientId: 'test',
      timeoutMs: 10_000,
    });
    const entity = [{ entityType: 'user', entityName: 'alice' }];
    const ops = [{ key: 'producer_byte_rate', value: 10_000, remove: false }];
    const body = { entries: [{ entity, ops }], validateOnly: false };
    const { entries } = await client.ask({ api: alterClientQuotasApi, body });
    expect(entries).toMatchObject([{ errorCode: 0 }]);
    const invalid = { ...body, entries: [{ entity, ops: [{ ...ops[0]!, value: Number.NaN }] }] };
    for (const broker of [1, 2, 3]) {
      const answer = await client.askBroker(broker, { api: alterClientQuotasApi, body: invalid });
      expect(answer.entries).toMatchObject([{ errorCode: 42 }]);
    }
    client.close();
    const producer = alice().producer();
    await producer.connect();
    const send = (bytes: number) => producer.send({ topic: 'orders', messages: [{ value: Buffer.alloc(bytes) }] });
    await send(115_000);
    const sinceMs = performance.now();
    await send(10);
    expect(performance.now() - sinceMs).toBeGreaterThan(1_000);
    await producer.disconnect();
  });
});

test('a transaction needs permissions for its id, its topics and its group', async () => {
  const root = superUser().admin();
  const producer = alice().producer({ transactionalId: 'billing-1', idempotent: true, maxInFlightRequests: 1 });
  const write = { operation: AclOperationTypes.WRITE };
  await root.connect();
  await root.createTopics({ topics: [{ topic: 'bills' }, { topic: 'prices' }] });
  await root.createAcls({ acl: [acl({ ...write, resourceName: 'bills' }), acl({ resourceName: 'prices' })] });
  await producer.connect();
  await expect(producer.transaction()).rejects.toThrow(/coordinator/);

  const ids = { resourceType: AclResourceTypes.TRANSACTIONAL_ID, resourcePatternType: ResourcePatternTypes.PREFIXED };
  await root.createAcls({ acl: [acl({ ...ids, resourceName: 'billing-', operation: AclOperationTypes.DESCRIBE })] });
  await expect(producer.transaction()).rejects.toThrow(/transactional id authorization/i);
  const allowed = acl({ ...ids, ...write, resourceName: 'billing-' });
  await root.createAcls({ acl: [allowed] });
  const transaction = await producer.transaction();
  const messages = [{ value: 'one' }];
  await transaction.send({ topic: 'bills', messages });
  await expect(transaction.send({ topic: 'prices', messages })).rejects.toThrow(/topic authorization/i);
  const topics = [{ topic: 'prices', partitions: [{ partition: 0, offset: '0' }] }];
  await expect(transaction.sendOffsets({ consumerGroupId: 'billing', topics })).rejects.toThrow(/group authorization/i);
  await root.deleteAcls({ filters: [allowed] });
  await expect(transaction.commit()).rejects.toThrow(/transactional id authorization/i);
  await Promise.all([root.disconnect(), producer.disconnect()]);
});
