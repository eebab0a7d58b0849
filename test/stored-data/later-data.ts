/** What versions after the first store: tiered and compacted topics, users, ACLs, quotas and transactions. */

import { setTimeout as sleep } from 'node:timers/promises';
import kafkajs, { type Kafka } from 'kafkajs';
import { ANY, OPERATION, PATTERN_TYPE, PERMISSION, RESOURCE_TYPE } from '../../src/kafka-protocol/acl-codes.ts';
import { alterClientQuotasApi } from '../../src/kafka-protocol/messages/alter-client-quotas.ts';
import { createAclsApi } from '../../src/kafka-protocol/messages/create-acls.ts';
import { describeAclsApi } from '../../src/kafka-protocol/messages/describe-acls.ts';
import { describeClientQuotasApi } from '../../src/kafka-protocol/messages/describe-client-quotas.ts';
import { describeUserScramCredentialsApi } from '../../src/kafka-protocol/messages/describe-user-scram-credentials.ts';
import { incrementalAlterConfigsApi } from '../../src/kafka-protocol/messages/incremental-alter-configs.ts';
import { writeCancelledJobs } from './cancelled-jobs.ts';
import { writeConsumerGroup } from './consumer-group-data.ts';
import { writeDelayedJobs } from './delayed-job-data.ts';
import { writeKeptJobs } from './kept-jobs.ts';
import { ask, sendIdempotent } from './known-data.ts';
import { writeLetters } from './letter-data.ts';
import { writeMirrors } from './mirror-data.ts';
import { writeQueue } from './queue-data.ts';
import { writeRememberedTick } from './schedule-data.ts';
import { writeSchemas } from './schema-data.ts';
import { writeLeases, writeShareGroup } from './share-group-data.ts';
import { writeVetoedTransaction } from './vetoed-transaction.ts';

/** The feature level that introduced each kind of data. */
export const SINCE = {
  bucket: 5,
  security: 6,
  compaction: 6,
  transactions: 8,
  digests: 9,
  kafkaConfigs: 10,
  recovery: 10,
  typedTables: 11,
  eviction: 10,
  hosts: 12,
  consumerGroups: 13,
  schemas: 14,
  schemaChoices: 15,
  checkpointCopy: 15,
  shareGroups: 15,
  futureTimestamps: 16,
  commitVetoes: 16,
  leases: 16,
  extentLists: 16,
  retentionPause: 16,
  deletionsFile: 16,
  delayedJobs: 16,
  abortBlocks: 17,
  keptJobs: 18,
  cancelledJobs: 18,
  copiedLetters: 18,
  previousTicks: 18,
  mirrors: 18,
  jobIds: 17,
  inertClusterConfigs: 17,
};
export const USER = { mechanism: 'scram-sha-512', username: 'alice', password: 'stored' } as const;
export const AUTHORIZER = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:ANONYMOUS',
};

const PRODUCER = { createPartitioner: kafkajs.Partitioners.DefaultPartitioner };
const SMALL_SEGMENTS = { 'segment.bytes': '16384' };

/** Called before and after a restart, so that each kind is both in checkpoints and in the WAL. */
export async function writeLater(
  kafka: Kafka,
  port: number,
  { level, part }: { level: number; part: 'first' | 'last' },
): Promise<void> {
  if (level >= SINCE.bucket) {
    await fill(kafka, 'tiered', { ...SMALL_SEGMENTS, 'remote.storage.enable': 'true', 'local.retention.ms': '1' });
  }
  if (level >= SINCE.extentLists) await writeListed(kafka, part);
  if (level >= SINCE.compaction) await fill(kafka, 'compacted', { ...SMALL_SEGMENTS, 'cleanup.policy': 'compact' });
  if (level >= SINCE.kafkaConfigs) {
    const configs = { 'cleanup.policy': 'compact', 'max.compaction.lag.ms': '100', 'compression.type': 'lz4' };
    await fill(kafka, 'compacted-gzip', configs, kafkajs.CompressionTypes.GZIP);
    await fill(kafka, 'kept', { 'cleanup.policy': '', 'segment.jitter.ms': '5' });
  }
  // With this many producers a partition prepares to evict them.
  if (level >= SINCE.eviction) for (let count = 0; count < 20; count++) await sendIdempotent(port, 'kept');
  if (level >= SINCE.security) await restrict(port, part);
  if (level >= SINCE.transactions) await transact(kafka, part);
  if (level >= SINCE.abortBlocks) await abortMany(kafka);
  if (level >= SINCE.commitVetoes) await writeVetoedTransaction(port, `vetoed-${part}`);
  if (level >= SINCE.consumerGroups) await writeConsumerGroup(port, part);
  if (level >= SINCE.shareGroups) await writeShareGroup(port, part);
  if (level >= SINCE.leases) await writeLeases(port, part);
  if (level >= SINCE.delayedJobs) await writeDelayedJobs(port, part);
  if (level >= SINCE.jobIds) await writeQueue(port, part);
  if (level >= SINCE.keptJobs) await writeKeptJobs(port, part);
  if (level >= SINCE.cancelledJobs) await writeCancelledJobs(port, part);
  if (level >= SINCE.copiedLetters) await writeLetters(port, part);
  if (level >= SINCE.previousTicks && part === 'last') await writeRememberedTick(port);
  if (level >= SINCE.inertClusterConfigs) await setInertConfig(port, part);
  if (level >= SINCE.schemas) await writeSchemas(port, part);
  if (level >= SINCE.mirrors) await writeMirrors(port, part);
}

export async function fill(
  kafka: Kafka,
  topic: string,
  configs: Record<string, string>,
  compression = kafkajs.CompressionTypes.None,
): Promise<void> {
  const [admin, producer] = [kafka.admin(), kafka.producer(PRODUCER)];
  await Promise.all([admin.connect(), producer.connect()]);
  const configEntries = Object.entries(configs).map(([name, value]) => ({ name, value }));
  await admin.createTopics({ topics: [{ topic, configEntries }] });
  for (let number = 0; number < 12; number++) {
    const messages = [
      { key: `key ${number % 9}`, value: number === 9 ? null : `${number}`.padEnd(2_000, '.') },
      { key: 'newest', value: `${number}` },
    ];
    await producer.send({ topic, messages, compression });
  }
  await Promise.all([admin.disconnect(), producer.disconnect()]);
}

/** Tiers enough objects for a list. In the last part the log start enters that list, so that it is written again. */
async function writeListed(kafka: Kafka, part: 'first' | 'last'): Promise<void> {
  const topic = 'listed';
  const configs = { 'segment.bytes': '100', 'remote.storage.enable': 'true', 'local.retention.ms': '1' };
  const [admin, producer] = [kafka.admin(), kafka.producer(PRODUCER)];
  await Promise.all([admin.connect(), producer.connect()]);
  const configEntries = Object.entries(configs).map(([name, value]) => ({ name, value }));
  await admin.createTopics({ topics: [{ topic, configEntries }] });
  if (part === 'last') await admin.deleteTopicRecords({ topic, partitions: [{ partition: 0, offset: '3' }] });
  for (let number = 0; number < 40; number++) {
    await producer.send({ topic, messages: [{ value: `${part} ${number}`, partition: 0 }] });
    // Records that arrive within one interval of tiering would share an object.
    await sleep(150);
  }
  await Promise.all([admin.disconnect(), producer.disconnect()]);
}

async function setInertConfig(port: number, part: 'first' | 'last'): Promise<void> {
  const configs = [
    { name: part === 'first' ? 'num.io.threads' : 'log.cleaner.threads', configOperation: 0, value: '3' },
  ];
  const resources = [{ resourceType: kafkajs.ConfigResourceTypes.BROKER, resourceName: '', configs }];
  await ask(port, incrementalAlterConfigsApi, 0, { resources, validateOnly: false });
}

async function restrict(port: number, name: string): Promise<void> {
  const acl = {
    resourceType: RESOURCE_TYPE.topic,
    resourceName: name,
    principal: `User:${USER.username}`,
    operation: OPERATION.read,
  };
  const creations = [
    { ...acl, resourcePatternType: PATTERN_TYPE.prefixed, host: '*', permissionType: PERMISSION.allow },
    { ...acl, resourcePatternType: PATTERN_TYPE.literal, host: '10.0.0.0/8', permissionType: PERMISSION.deny },
  ];
  await ask(port, createAclsApi, 2, { creations });
  const entity = [
    { entityType: 'user', entityName: null },
    { entityType: 'client-id', entityName: name },
  ];
  const ops = [{ key: 'request_percentage', value: 12.5, remove: false }];
  await ask(port, alterClientQuotasApi, 1, { entries: [{ entity, ops }], validateOnly: false });
}

/** One transaction is committed, one aborted, and one stays open. */
async function transact(kafka: Kafka, transactionalId: string): Promise<void> {
  const topic = 'transactions';
  const producer = kafka.producer({ ...PRODUCER, transactionalId, transactionTimeout: 900_000 });
  await producer.connect();
  for (const [offset, end] of (['commit', 'abort', undefined] as const).entries()) {
    const transaction = await producer.transaction();
    await transaction.send({ topic, messages: [{ value: `${transactionalId} ${end ?? 'open'}` }] });
    const topics = [{ topic, partitions: [{ partition: 0, offset: `${offset}` }] }];
    await transaction.sendOffsets({ consumerGroupId: 'readers', topics });
    if (end !== undefined) await transaction[end]();
  }
  await producer.disconnect();
}

/** Enough aborted transactions for a marker to carry a block of them. */
async function abortMany(kafka: Kafka): Promise<void> {
  const topic = 'aborts';
  const producer = kafka.producer({ ...PRODUCER, transactionalId: topic });
  await producer.connect();
  for (let number = 0; number < 270; number++) {
    const end = number % 50 === 0 ? 'commit' : 'abort';
    const transaction = await producer.transaction();
    await transaction.send({ topic, messages: [{ value: `${end} ${number}` }] });
    await transaction[end]();
  }
  await producer.disconnect();
  // Readers stop at the last offset, which must not be a marker.
  await fill(kafka, topic, {});
}

/** Restarts the producers, which aborts their open transactions. */
export async function endTransactions(kafka: Kafka): Promise<void> {
  for (const transactionalId of ['first', 'last', 'vetoed-first', 'vetoed-last']) {
    const producer = kafka.producer({ ...PRODUCER, transactionalId, retry: { retries: 20 } });
    await producer.connect();
    await producer.transaction();
    await producer.disconnect();
  }
  const producer = kafka.producer(PRODUCER);
  await producer.connect();
  await producer.send({ topic: 'transactions', messages: [{ value: 'the end', timestamp: '1765000000000' }] });
  await producer.disconnect();
}

/** Users, ACLs and quotas, one per line. */
export async function readSecurity(port: number): Promise<string[]> {
  const { results } = await ask(port, describeUserScramCredentialsApi, 0, { users: null });
  const { entries } = await ask(port, describeClientQuotasApi, 1, { components: [], strict: false });
  const { resources } = await ask(port, describeAclsApi, 2, {
    resourceTypeFilter: ANY,
    resourceNameFilter: null,
    patternTypeFilter: ANY,
    principalFilter: null,
    hostFilter: null,
    operation: ANY,
    permissionType: ANY,
  });
  return [...results, ...(entries ?? []), ...resources].map((each) => JSON.stringify(each)).sort();
}
