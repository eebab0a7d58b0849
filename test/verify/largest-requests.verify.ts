/** For each array of each API, the largest request is answered or refused by a broker with a heap of 512 MB. */
import { readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { afterAll, expect, test } from 'vitest';
import { createClient } from '../../src/cli/connection-options.ts';
import { createTopic } from '../../src/client/topics.ts';
import type { AnyApi } from '../../src/kafka-protocol/api.ts';
import { COMMAND_BYTES_MAX, defineCommandApi, lakeApi } from '../../src/kafka-protocol/command-api.ts';
import { encodeRequest } from '../../src/kafka-protocol/headers.ts';
import { findCoordinatorApi } from '../../src/kafka-protocol/messages/find-coordinator.ts';
import { initProducerIdApi } from '../../src/kafka-protocol/messages/init-producer-id.ts';
import { offsetCommitApi } from '../../src/kafka-protocol/messages/offset-commit.ts';
import { produceApi } from '../../src/kafka-protocol/messages/produce.ts';
import { encodeRecordBatch } from '../../src/kafka-protocol/records.ts';
import { servedApis } from '../fakes/served-apis.ts';
import { type BrokerProcess, FROM_SOURCES, withFewThreads } from '../support/broker-process.ts';
import { ProcessCluster } from '../support/process-cluster.ts';
import { KNOWN, largestRequests } from './largest-request.ts';

const PARTITIONS = 100;
/** Far above what linear work takes, and below what quadratic work does. */
const CPU_SECONDS_MAX = 60;
const BATCH = encodeRecordBatch([{ timestamp: 1, value: Buffer.from('v') }]);
/** These leave the broker with other topics or groups than the next API expects. */
const CHANGING = new Set([
  'Metadata',
  'Produce',
  'DeleteTopics',
  'DeleteRecords',
  'DeleteGroups',
  'OffsetDelete',
  'OffsetCommit',
  'JoinGroup',
]);

interface Target {
  readonly broker: BrokerProcess;
  readonly port: number;
  readonly topicId: string;
  close(): Promise<void>;
}

let target: Target | undefined;

async function closeTarget(): Promise<void> {
  await target?.close();
  target = undefined;
}
afterAll(closeTarget);

/** With a topic, a group whose offsets have the largest metadata, and a transactional id. */
async function startTarget(): Promise<Target> {
  const properties = {
    'disk.reserve.bytes': 0,
    'group.initial.rebalance.delay.ms': 0,
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS',
  };
  const program = withFewThreads(FROM_SOURCES, { NODE_OPTIONS: '--max-old-space-size=512' });
  const cluster = await ProcessCluster.create({ nodes: 1, program });
  const broker = cluster.spawn(1, properties);
  await broker.serves();
  const client = createClient({ bootstrapServer: cluster.endpoints, timeout: 60 });
  await createTopic(client, KNOWN, { partitions: PARTITIONS });
  const codeOf = ({ errorCode }: { errorCode: number }): number => errorCode;
  await client.ask({
    api: produceApi,
    maxVersion: 12,
    body: { acks: -1, timeoutMs: 30_000, topicData: [{ name: KNOWN, partitionData: [{ index: 0, records: BATCH }] }] },
  });
  for (const keyType of [0, 1])
    await client.ask({ api: findCoordinatorApi, maxVersion: 3, body: { key: KNOWN, keyType }, codeOf });
  await client.ask({ api: initProducerIdApi, body: { transactionalId: KNOWN, transactionTimeoutMs: 60_000 }, codeOf });
  const partitions = Array.from({ length: PARTITIONS }, (_, partitionIndex) => ({
    partitionIndex,
    committedOffset: 0,
    committedMetadata: 'm'.repeat(4096),
  }));
  const committed = await client.ask({
    api: offsetCommitApi,
    maxVersion: 9,
    body: { groupId: KNOWN, topics: [{ name: KNOWN, partitions }] },
    codeOf: ({ topics }) => topics[0]?.partitions[0]?.errorCode,
  });
  expect(committed.topics[0]?.partitions[0]?.errorCode).toBe(0);
  const { topicId } = (await client.metadata([KNOWN])).topics[0]!;
  client.close();
  return { broker, port: cluster.port, topicId, close: () => cluster.close() };
}

/** The size of the response; undefined if the broker closes the connection. */
function send(port: number, api: AnyApi, version: number, body: object): Promise<number | undefined> {
  const request = Buffer.concat(encodeRequest(api, version, { correlationId: 1, clientId: 'large' }, body as never));
  const socket = connect(port, '127.0.0.1');
  socket.write(request);
  return new Promise<number | undefined>((resolve) => {
    socket.once('data', (bytes: Buffer) => resolve(bytes.readInt32BE()));
    socket.on('close', () => resolve(undefined)).on('error', () => {});
  }).finally(() => socket.destroy());
}

function cpuSeconds({ pid, exitCode }: BrokerProcess): number {
  if (exitCode !== undefined) return 0;
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(' ');
  return (Number(fields[13]) + Number(fields[14])) / 100;
}

async function expectSurvived(
  name: string,
  api: AnyApi,
  version: number,
  body: (topicId: string) => object,
): Promise<void> {
  target ??= await startTarget();
  const { broker, port, topicId } = target;
  const [before, logged] = [cpuSeconds(broker), broker.output.length];
  const watch = setInterval(() => cpuSeconds(broker) - before > CPU_SECONDS_MAX && broker.signal('SIGKILL'), 1_000);
  const size = await send(port, api, version, body(topicId));
  const isAlive = (await send(port, findCoordinatorApi, 0, { key: KNOWN })) !== undefined;
  clearInterval(watch);
  if (!isAlive) await closeTarget();
  const output = broker.output.slice(logged);
  expect
    .soft(isAlive, `${name}: ${/heap out of memory/.exec(output) ?? (output.slice(-1500) || 'it took too long')}`)
    .toBe(true);
  const outcome = size === undefined ? `closed: ${/"reason":"([^"]*)/.exec(output)?.[1]}` : `${size} bytes`;
  process.stdout.write(
    `${name}: ${isAlive ? `${outcome}, ${(cpuSeconds(broker) - before).toFixed(1)} CPU s` : 'DIED'}\n`,
  );
}

test.each(servedApis().map((api) => [api.name, api] as const))(
  '%s',
  async (name, api) => {
    for (const { version, path, filling, body } of largestRequests(api, BATCH)) {
      await expectSurvived(`${name} v${version} ${path} ${filling}`, api, version, body);
      if (name === 'Metadata' && filling === 'distinct') await closeTarget();
    }
    if (CHANGING.has(name)) await closeTarget();
  },
  1_800_000,
);

test.each([10_000, 10_001, 10_002, 10_003, 10_004])('Flotilla’s own API %i', async (key) => {
  const api = key === lakeApi.key ? lakeApi : defineCommandApi(key, `API ${key}`);
  for (const bytes of [COMMAND_BYTES_MAX - 100, 90 * 2 ** 20]) {
    const options = Buffer.from(`{"a":[${'[],'.repeat(bytes / 3)}[]]}`);
    await expectSurvived(`API ${key}, ${bytes} bytes`, api, 0, () => ({ command: 'status', topic: KNOWN, options }));
  }
});
