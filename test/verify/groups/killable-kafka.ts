import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, vi } from 'vitest';
import { metadataApi } from '../../../src/kafka-protocol/messages/metadata.ts';
import { claimPorts } from '../../support/claim-ports.ts';
import { createTopic, openConnection, parseEndpoints } from '../../support/clients/raw-client.ts';
import { PATIENTLY } from '../killable-cluster.ts';

const IDS = [1, 2, 3];
const FRUGAL = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC'];

/** Three brokers of Apache Kafka, with the faults of a `KillableCluster`. They live as long as the enclosing suite. */
export class KillableKafka {
  readonly #directory = mkdtempSync(join(tmpdir(), 'flotilla-kafka-'));
  readonly #running = new Map<number, ChildProcess>();
  readonly #command: string;
  #addresses: string[] = [];

  /** `command` runs a class of Kafka, and so selects the version. */
  constructor(properties: readonly string[] = [], command = 'kafka-class') {
    this.#command = command;
    beforeAll(async () => {
      const { ports, release } = await claimPorts(2 * IDS.length);
      this.#addresses = ports.map((port) => `127.0.0.1:${port}`);
      for (const id of IDS) await this.#format(id, properties);
      await this.#start(IDS);
      return release;
    }, 300_000);
    afterAll(async () => {
      await this.#kill([...this.#running.keys()]);
      rmSync(this.#directory, { recursive: true });
    });
  }

  get bootstrap(): string {
    return this.#addresses.slice(0, IDS.length).join();
  }

  async createTopics(partitions: number, ...names: string[]): Promise<void> {
    const [first] = parseEndpoints(this.bootstrap);
    for (const name of names) await createTopic(first!, { name, partitions, replicationFactor: IDS.length });
  }

  async crash(ids: readonly number[], meanwhile?: () => Promise<unknown>): Promise<void> {
    await this.#kill(ids);
    await meanwhile?.();
    await this.#start(ids);
  }

  async restart(id: number): Promise<void> {
    await this.#kill([id], 'SIGTERM');
    await this.#start([id]);
  }

  #fileOf(id: number): string {
    return join(this.#directory, `${id}.properties`);
  }

  async #format(id: number, more: readonly string[]): Promise<void> {
    const controllerOf = (each: number): string => this.#addresses[IDS.length + each - 1]!;
    const properties = [
      'process.roles=broker,controller',
      `node.id=${id}`,
      `listeners=PLAINTEXT://${this.#addresses[id - 1]},CONTROLLER://${controllerOf(id)}`,
      'controller.listener.names=CONTROLLER',
      `controller.quorum.voters=${IDS.map((each) => `${each}@${controllerOf(each)}`)}`,
      `log.dirs=${join(this.#directory, `data-${id}`)}`,
      'log.cleaner.dedupe.buffer.size=2000000',
      'min.insync.replicas=2',
      'offsets.topic.num.partitions=6',
      ...more,
    ];
    writeFileSync(this.#fileOf(id), properties.join('\n'));
    const format = ['kafka.tools.StorageTool', 'format', '-t', 'AAAAAAAAAAAAAAAAAAAAAQ', '-c', this.#fileOf(id)];
    await promisify(execFile)(this.#command, [...FRUGAL, ...format]);
  }

  /** Resolves when every partition has all its replicas in sync. */
  async #start(ids: readonly number[]): Promise<void> {
    for (const id of ids) {
      this.#running.set(id, spawn(this.#command, [...FRUGAL, 'kafka.Kafka', this.#fileOf(id)], { stdio: 'ignore' }));
    }
    const isWhole = async (): Promise<boolean> => {
      const connection = await openConnection(parseEndpoints(this.bootstrap)[ids[0]! - 1]!);
      const { brokers, topics } = await connection
        .request(metadataApi, 8, { topics: null })
        .finally(() => connection.close());
      const partitions = topics.flatMap((topic) => topic.partitions);
      return brokers.length === IDS.length && partitions.every(({ isrNodes }) => isrNodes.length === IDS.length);
    };
    await vi.waitFor(async () => expect(await isWhole()).toBe(true), PATIENTLY);
  }

  async #kill(ids: readonly number[], signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    const killed = ids.map((id) => this.#running.get(id)!).filter((child) => child.kill(signal));
    await Promise.all(killed.map((child) => once(child, 'exit')));
  }
}
