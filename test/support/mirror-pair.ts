/** A source and a target in this process, with a mirror between them that ends with the test. */
import { Kafka, logLevel } from 'kafkajs';
import { expect, onTestFinished } from 'vitest';
import type { MirrorStatus } from '../../src/admin-api/mirror.ts';
import { createClient, parseEndpoints } from '../../src/cli/connection-options.ts';
import { type MirrorOptions, runMirror } from '../../src/client/mirror/run-mirror.ts';
import { InspectedCluster } from './inspected-cluster.ts';
import { runFlotilla } from './run-flotilla.ts';
import { connected } from './testing-package.ts';

export const SOON = { timeout: 45_000, interval: 200 };

export class Side {
  readonly cluster;
  readonly kafka;

  constructor(cluster: InspectedCluster) {
    this.cluster = cluster;
    this.kafka = new Kafka({ brokers: cluster.bootstrap, logLevel: logLevel.NOTHING, retry: { maxRetryTime: 500 } });
  }

  client() {
    const client = createClient({ bootstrapServer: parseEndpoints(this.cluster.bootstrap.join()), timeout: 15 });
    onTestFinished(() => client.close());
    return client;
  }

  async flotilla(line: string) {
    return (await runFlotilla(this.cluster, ...line.split(' '))).output;
  }

  /** Each value is `KEY=VALUE`, or a value without a key. */
  async send(topic: string, values: readonly string[], partition = 0) {
    const messages = values.map((text) => {
      const [value, key = null] = text.split('=').reverse();
      return { partition, key, value: value || null, headers: { from: 'shop' } };
    });
    await (await connected(this.kafka.producer())).send({ topic, messages });
  }

  /** The committed records, with all their fields. */
  async records(topic: string) {
    const lines = (await this.flotilla(`consume ${topic} --json --isolation read_committed`)).split('\n');
    const records = lines.filter(Boolean).map((line) => JSON.parse(line));
    return records.sort((a, b) => a.partition - b.partition || a.offset - b.offset);
  }

  /** The array fills as the consumer runs. */
  async consume(topic: string, groupId: string, fromBeginning = true) {
    const consumer = await connected(this.kafka.consumer({ groupId, maxWaitTimeInMs: 100 }));
    const seen: string[] = [];
    await consumer.subscribe({ topic, fromBeginning });
    const joined = new Promise((resolve) => consumer.on(consumer.events.GROUP_JOIN, resolve));
    void consumer.run({ eachMessage: async ({ message }) => void seen.push(`${message.value}`) });
    return { seen, joined, stop: () => consumer.disconnect() };
  }
}

export class MirrorPair {
  readonly source;
  readonly target;

  private constructor(source: InspectedCluster, target: InspectedCluster) {
    this.source = new Side(source);
    this.target = new Side(target);
  }

  static async start(targetBrokers: number, sourceProperties = {}) {
    const properties = { 'log.cleaner.backoff.ms': 100, 'log.retention.check.interval.ms': 200 };
    const clusters = [
      InspectedCluster.start(1, { ...properties, ...sourceProperties }),
      InspectedCluster.start(targetBrokers, properties),
    ] as const;
    return new MirrorPair(...(await Promise.all(clusters)));
  }

  async close() {
    await Promise.all([this.source.cluster.close(), this.target.cluster.close()]);
  }

  /** Returns a function that stops it. */
  mirror(prefix: string, acceptsLoss = false, more: Partial<MirrorOptions> = {}) {
    const [source, target] = [this.source.client(), this.target.client()];
    const abort = new AbortController();
    const ended = runMirror(
      { source, target },
      {
        servers: parseEndpoints(this.source.cluster.bootstrap.join()),
        signal: abort.signal,
        hasTopic: (topic) => topic.startsWith(prefix),
        hasGroup: () => true,
        acceptsLoss: () => acceptsLoss,
        onReport() {},
        onTask() {},
        ...more,
      },
    );
    const stop = async () => {
      abort.abort();
      await ended;
      for (const client of [source, target]) client.close();
    };
    onTestFinished(stop);
    return stop;
  }

  async status() {
    return JSON.parse(await this.target.flotilla('mirror status --json')) as MirrorStatus;
  }

  async topicStatus(topic: string) {
    return (await this.status()).topics.find((each) => each.topic === topic);
  }

  async untilCopied(topic: string) {
    const records = await this.source.records(topic);
    await expect.poll(() => this.target.records(topic), SOON).toEqual(records);
  }

  async untilFollowed(group: string) {
    await expect
      .poll(async () => (await this.status()).groups, SOON)
      .toContainEqual({ group, state: 'following', problem: null });
  }
}
