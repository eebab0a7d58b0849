/** ACLs and quotas act on a client at its gateway as they do at the leader, and a quota is charged once. */
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { alterClientQuotasApi } from '../../../../src/kafka-protocol/messages/alter-client-quotas.ts';
import { createAclsApi } from '../../../../src/kafka-protocol/messages/create-acls.ts';
import type { SimulatedNode } from '../../cluster/simulated-node.ts';
import { Violation } from '../../raft-oracle.ts';
import { StoryCluster } from '../story-cluster.ts';
import { expectCode, WireClient } from './wire-client.ts';

const TOPIC = 'guarded';
const SETTLED_MS = 1_000;
const OPERATIONS = { reader: 3, writer: 4, deleter: 6, describer: 8 };
const ALLOW = 3;
const QUOTA = 1_000;
/** Ten seconds of a quota may be used at once: one such record fits, and two do not. */
const RECORD = 'x'.repeat(7 * QUOTA);
const { NONE, TOPIC_AUTHORIZATION_FAILED } = ErrorCode;

export async function guardedGateway(seed: number): Promise<void> {
  const properties = { 'auto.leader.rebalance.enable': 'false' };
  const cluster = new StoryCluster(seed, undefined, properties, undefined, { isStrict: false, quota: undefined });
  await cluster.form();
  await cluster.createTopic(TOPIC);
  await cluster.join();
  const leader = cluster.leaderOf(TOPIC)!;
  const gateway = cluster.random.pick(cluster.nodes.filter((node) => node !== leader));
  await checkRights(cluster, gateway);
  await checkQuotas(cluster, gateway, leader);
}

async function checkRights(cluster: StoryCluster, gateway: SimulatedNode): Promise<void> {
  const admin = new WireClient(cluster, gateway);
  const creations = Object.entries(OPERATIONS).map(([user, operation]) => ({
    resourceType: 2,
    resourceName: TOPIC,
    principal: `User:${user}`,
    host: '*',
    operation,
    permissionType: ALLOW,
  }));
  const { results } = await admin.request(createAclsApi, 2, { creations });
  for (const result of results) expectCode('CreateAcls', result, NONE);
  await cluster.time.runFor(SETTLED_MS);
  for (const user of [...Object.keys(OPERATIONS), 'stranger']) {
    const client = new WireClient(cluster, gateway, { user });
    const codeIf = (isAllowed: boolean): number => (isAllowed ? NONE : TOPIC_AUTHORIZATION_FAILED);
    expectCode(`Produce of a ${user}`, await client.produce(TOPIC, user), codeIf(user === 'writer'));
    expectCode(`Fetch of a ${user}`, await client.fetch(TOPIC), codeIf(user === 'reader'));
    expectCode(`ListOffsets of a ${user}`, await client.listEnd(TOPIC), codeIf(user !== 'stranger'));
    expectCode(`DeleteRecords of a ${user}`, await client.deleteRecords(TOPIC, 0), codeIf(user === 'deleter'));
  }
  const { offset } = await admin.listEnd(TOPIC);
  if (offset !== 1) throw new Violation(`The topic has ${offset} records, and one was allowed`);
}

async function checkQuotas(cluster: StoryCluster, gateway: SimulatedNode, leader: SimulatedNode): Promise<void> {
  const ops = ['producer_byte_rate', 'consumer_byte_rate'].map((key) => ({ key, value: QUOTA, remove: false }));
  const entries = ['writer', 'reader'].map((entityName) => ({ entity: [{ entityType: 'user', entityName }], ops }));
  const altered = await new WireClient(cluster, leader).request(alterClientQuotasApi, 1, {
    entries,
    validateOnly: false,
  });
  for (const entry of altered.entries) expectCode('AlterClientQuotas', entry, NONE);
  await cluster.time.runFor(SETTLED_MS);
  const steps = [
    { node: gateway, isThrottled: false, what: 'within its quota' },
    { node: gateway, isThrottled: true, what: 'above its quota' },
    { node: leader, isThrottled: false, what: 'at the leader, where it has used nothing,' },
  ];
  for (const { node, isThrottled, what } of steps) {
    const produced = await new WireClient(cluster, node, { user: 'writer' }).produce(TOPIC, RECORD);
    expectCode(`A producer ${what}`, produced, NONE);
    const fetched = await new WireClient(cluster, node, { user: 'reader' }).fetch(TOPIC, produced.baseOffset);
    for (const [who, { throttleTimeMs }] of Object.entries({ producer: produced, consumer: fetched })) {
      if (throttleTimeMs > 0 !== isThrottled) throw new Violation(`A ${who} ${what} waits ${throttleTimeMs} ms`);
    }
  }
}
