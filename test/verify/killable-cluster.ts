/** A three-broker cluster for testing third-party programs under crashes. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect } from 'vitest';
import { ClientNetwork } from '../chaos/clients/network.ts';
import { ChaosCluster } from '../chaos/cluster/chaos-cluster.ts';
import { compileShim } from '../chaos/faults/compile.ts';
import { readCommitted, type TextRecord } from '../support/clients/committed-records.ts';
import type { Endpoint } from '../support/clients/raw-client.ts';
import { Router } from '../support/clients/router.ts';
import { TransactionalProducer } from '../support/clients/transactional-producer.ts';

const TIMEOUT_MS = 120_000;
const FAILOVER_CLOSES =
  /is stopping|The coordinator has changed|reaches no majority|has not caught up|acks 0 failed with error [56]"/;
/** For `expect.poll` and `vi.waitFor`. */
export const PATIENTLY = { timeout: TIMEOUT_MS, interval: 300 };

/** Lives as long as the test file or suite that creates it. */
export class KillableCluster {
  /** Also for the files of the programs. */
  readonly directory = mkdtempSync(join(tmpdir(), 'flotilla-programs-'));
  #brokers!: ChaosCluster;
  #network!: ClientNetwork;

  constructor(properties: Readonly<Record<string, string>> = {}, { brokerLinks = false } = {}) {
    beforeAll(async () => {
      const shim = brokerLinks ? compileShim(this.directory) : { path: undefined };
      if ('missing' in shim) throw new Error(shim.missing);
      this.#brokers = await ChaosCluster.open({
        directory: join(this.directory, 'cluster'),
        chaosDirectory: join(this.directory, 'chaos'),
        port: Number(process.env.FLOTILLA_PORT ?? 28_400),
        nodes: 3,
        shim: shim.path,
        brokerLinks,
        properties: {
          'group.initial.rebalance.delay.ms': '0',
          // State is restored from topics that have been compacted.
          'log.cleaner.backoff.ms': '1000',
          'log.cleaner.max.compaction.lag.ms': '2000',
          ...properties,
        },
        seed: 0,
      });
      this.#network = new ClientNetwork(this.#brokers.endpoints);
      await this.#brokers.start();
    });
    afterAll(async () => {
      const { exitedUnexpectedly, ids } = this.#brokers;
      const log = ids.flatMap((id) => readFileSync(this.#brokers.logFile(id), 'utf8').split('\n'));
      await this.#brokers.destroy();
      rmSync(this.directory, { recursive: true, force: true });
      expect(exitedUnexpectedly).toEqual([]);
      // A broker closes the connection on an unsupported request, and clients hide that by retrying.
      expect(log.filter((line) => line.includes('"event":"client-dropped"') && !FAILOVER_CLOSES.test(line))).toEqual(
        [],
      );
    });
  }

  get bootstrap(): string {
    return this.#brokers.bootstrap.join();
  }

  createTopics(partitions: number, ...names: string[]): Promise<void> {
    return this.#network.createTopics(
      names.map((name) => ({ name, partitions, replicationFactor: 3 })),
      TIMEOUT_MS,
    );
  }

  /** SIGKILL; the brokers are started again when `meanwhile` is done. */
  async crash(ids: readonly number[], meanwhile?: () => Promise<unknown>): Promise<void> {
    await this.#brokers.kill(...ids);
    await meanwhile?.();
    await this.#brokers.heal();
  }

  /** Cuts the leader of partition 0 off from the other brokers, but not from clients. Needs `brokerLinks`. */
  async isolateLeader(topic: string, meanwhile: () => Promise<unknown>): Promise<void> {
    const leader = await this.#network.leaderOf(topic, 0, performance.now() + TIMEOUT_MS);
    const id = this.#brokers.ids.find((each) => this.#brokers.kafkaPort(each) === leader!.port)!;
    for (const other of this.#brokers.ids) if (other !== id) this.#brokers.cut(id, other);
    await meanwhile().finally(() => this.#brokers.heal());
  }

  /** Stops a broker gracefully, and starts it again. */
  async restart(id: number): Promise<void> {
    await this.#brokers.stop(id);
    await this.#brokers.heal();
  }

  /** Exactly once, whatever happens to the brokers. */
  write(topic: string, partition: number, records: readonly (readonly [key: string, value: string])[]): Promise<void> {
    return withRouter(this.#brokers.endpoints, async (router) => {
      const options = { transactionalId: `writer-${topic}`, timeoutMs: TIMEOUT_MS, protocol: 1 } as const;
      const producer = new TransactionalProducer(router, options);
      const timestamp = Date.now();
      const batch = records.map(([key, value]) => ({ timestamp, key: Buffer.from(key), value: Buffer.from(value) }));
      await producer.init();
      await producer.send(topic, partition, batch);
      await producer.end('commit');
    });
  }

  /** Leaves a transaction open, with one record in partition 0 of each topic. */
  begin(transactionalId: string, topics: readonly string[]): Promise<void> {
    return withRouter(this.#brokers.endpoints, async (router) => {
      const producer = new TransactionalProducer(router, { transactionalId, timeoutMs: 5 * TIMEOUT_MS, protocol: 2 });
      await producer.init();
      for (const topic of topics)
        await producer.send(topic, 0, [{ timestamp: Date.now(), value: Buffer.from('open') }]);
    });
  }

  read(topic: string, partitions = 1): Promise<TextRecord[]> {
    return readTopic(this.#brokers.endpoints, topic, partitions);
  }

  async values(topic: string, partitions = 1): Promise<(string | null)[]> {
    return (await this.read(topic, partitions)).map(([, , value]) => value);
  }

  /** Resolves when more is committed in a topic than now. */
  async untilGrown(topic: string, partitions = 1): Promise<void> {
    const count = async () => (await this.read(topic, partitions)).length;
    const before = await count();
    await expect.poll(count, PATIENTLY).toBeGreaterThan(before);
  }
}

/** What is committed, one partition after the other. */
export function readTopic(bootstrap: readonly Endpoint[], topic: string, partitions: number): Promise<TextRecord[]> {
  return withRouter(bootstrap, async (router) => {
    const reads = Array.from({ length: partitions }, (_, partition) => readCommitted(router, { topic, partition }));
    return (await Promise.all(reads)).flatMap(({ records }) => records);
  });
}

async function withRouter<Result>(
  bootstrap: readonly Endpoint[],
  use: (router: Router) => Promise<Result>,
): Promise<Result> {
  const router = new Router({ bootstrap, requestTimeoutMs: 30_000, deliveryTimeoutMs: TIMEOUT_MS });
  return use(router).finally(() => router.close());
}
