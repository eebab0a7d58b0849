/** Brokers behind real proxies, and grpcurl at the Raft port. A program that is not installed is skipped by name. */
import { execFile } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { produceApi } from '../../../src/kafka-protocol/messages/produce.ts';
import { encodeRecordBatch } from '../../../src/kafka-protocol/records.ts';
import { build } from '../../support/build.ts';
import { readCommitted } from '../../support/clients/committed-records.ts';
import { createTopic, openConnection, requestLeaders } from '../../support/clients/raw-client.ts';
import { Router } from '../../support/clients/router.ts';
import type { ProcessCluster } from '../../support/process-cluster.ts';
import { isInstalled } from '../install-programs.ts';
import { type ProxiedCluster, startProxiedCluster } from './proxied-cluster.ts';
import { PROXY_KINDS } from './proxy-kinds.ts';

const TOPIC = 'proxied';
const PARTITIONS = [0, 1, 2];
const FAILOVER_MS_MAX = 1_000;
/** Longer than the 60 s after which proxies end a silent direction of a call by default. */
const IDLE_MS = 70_000;

const run = promisify(execFile);

beforeAll(() => build());

/** Writes numbered records, and remembers the acknowledged ones. */
class Writer {
  readonly #cluster: ProcessCluster;
  readonly #router: Router;
  readonly #acknowledged = PARTITIONS.map((): string[] => []);

  constructor(cluster: ProcessCluster) {
    this.#cluster = cluster;
    this.#router = new Router({ bootstrap: cluster.endpoints, requestTimeoutMs: 10_000, deliveryTimeoutMs: 30_000 });
    onTestFinished(() => this.#router.close());
  }

  async write(partition: number, bytes = 10): Promise<void> {
    const keys = this.#acknowledged[partition]!;
    const key = `${keys.length}`;
    const records = encodeRecordBatch([
      { timestamp: Date.now(), key: Buffer.from(key), value: Buffer.alloc(bytes, 'v') },
    ]);
    await this.#router.ask(
      { topic: TOPIC, partition },
      {
        api: produceApi,
        version: 7,
        body: {
          acks: -1,
          timeoutMs: 10_000,
          topicData: [{ name: TOPIC, partitionData: [{ index: partition, records }] }],
        },
        codeOf: ({ responses }) => responses[0]!.partitionResponses[0]!.errorCode,
      },
    );
    keys.push(key);
  }

  async leaderOf(partition: number): Promise<number> {
    const { endpoints, ids } = this.#cluster;
    const connection = await openConnection(endpoints[0]!, 10_000);
    const { leaders } = await requestLeaders(connection, TOPIC).finally(() => connection.close());
    return ids[endpoints.findIndex(({ port }) => port === leaders.get(partition)?.port)]!;
  }

  /** A retry may have stored a record twice. */
  async expectAllStored(): Promise<void> {
    for (const partition of PARTITIONS) {
      const { records } = await readCommitted(this.#router, { topic: TOPIC, partition });
      expect([...new Set(records.map(([, key]) => key))]).toEqual(this.#acknowledged[partition]);
    }
  }
}

describe.each(PROXY_KINDS)('behind $name', (kind) => {
  test('a cluster forms, replicates 60 MB without losing a link, and fails over within a second', async ({ skip }) => {
    skip(!isInstalled(kind.program), `${kind.program} is not installed`);
    const cluster = await startProxiedCluster(kind);
    const { brokers } = cluster;
    await createTopic(brokers.endpoints[0]!, { name: TOPIC, partitions: PARTITIONS.length, replicationFactor: 3 });
    const writer = new Writer(brokers);
    const linksLost = await cluster.linksLost();
    for (let round = 0; round < 40; round++) await Promise.all(PARTITIONS.map((each) => writer.write(each, 500_000)));
    expect(await cluster.linksLost()).toBe(linksLost);

    const pausesMs: number[] = [];
    for (const partition of PARTITIONS) {
      await writer.write(partition);
      const leader = await writer.leaderOf(partition);
      const killedMs = performance.now();
      await brokers.broker(leader).end('SIGKILL');
      await writer.write(partition);
      pausesMs.push(Math.round(performance.now() - killedMs));
      brokers.spawn(leader);
      await brokers.untilReady();
    }
    console.log(`${kind.name}: ${pausesMs.join(', ')} ms from the kill of a leader to the next acknowledgement`);
    expect(Math.max(...pausesMs)).toBeLessThan(FAILOVER_MS_MAX);
    await writer.expectAllStored();
  });

  test('grpcurl lists, describes and checks health, directly and through the proxy', async ({ skip }) => {
    for (const program of [kind.program, 'grpcurl']) skip(!isInstalled(program), `${program} is not installed`);
    const cluster = await startProxiedCluster(kind);
    const grpcurl = async (port: 'front' | 'back', ...words: string[]): Promise<string> =>
      (await run('grpcurl', [...cluster.grpcurlTarget(1, port), ...words])).stdout;
    const health = async (port: 'front' | 'back'): Promise<unknown> =>
      JSON.parse(await grpcurl(port, 'grpc.health.v1.Health/Check'));
    for (const port of ['back', 'front'] as const) {
      expect(await grpcurl(port, 'list')).toContain('flotilla.peer.v1.Peer\ngrpc.health.v1.Health\n');
      expect(await grpcurl(port, 'describe')).toContain('rpc Link ( stream .flotilla.peer.v1.Frame )');
      expect(await grpcurl(port, 'describe', 'flotilla.peer.v1.Handshake')).toContain('string cluster_id = 3;');
      expect(await health(port)).toEqual({ status: 'SERVING' });
    }
    await Promise.all([2, 3].map((id) => cluster.brokers.broker(id).end('SIGKILL')));
    await expect.poll(() => health('front'), { timeout: 30_000 }).toEqual({ status: 'NOT_SERVING' });
  });
});

test('links stay up behind every proxy while the cluster is idle', async ({ skip }) => {
  const kinds = PROXY_KINDS.filter(({ program }) => isInstalled(program));
  skip(kinds.length === 0, 'no proxy is installed');
  const clusters: ProxiedCluster[] = [];
  for (const kind of kinds) clusters.push(await startProxiedCluster(kind));
  const linksLost = async (): Promise<object> =>
    Object.fromEntries(await Promise.all(clusters.map(async (each, at) => [kinds[at]!.name, await each.linksLost()])));
  const before = await linksLost();
  await sleep(IDLE_MS);
  expect(await linksLost()).toEqual(before);
});
