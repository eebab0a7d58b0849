/** `flotilla/testing` as it is built, and kafkajs clients that disconnect when their test ends. */
import { createRequire } from 'node:module';
import kafkajs from 'kafkajs';
import { onTestFinished } from 'vitest';
import { withClient } from '../../src/cli/connection-options.ts';
import { commitOffsets } from '../../src/client/admin/group-positions.ts';
import type * as Testing from '../../src/testing/testing.d.cts';
import { build, builtFile } from './build.ts';

build();

export const TESTING_BUNDLE = builtFile('testing.cjs');
export const { startBroker, startCluster } = createRequire(import.meta.url)(TESTING_BUNDLE) as typeof Testing;

export async function clusterForTest(options: Testing.ClusterOptions = {}) {
  const cluster = await startCluster(options);
  onTestFinished(cluster.stop);
  return cluster;
}

/** For clients without retries. After a stall longer than this timeout, a gateway closes its connections. */
export const PATIENT = { 'raft.liveness.timeout.ms': 60_000 };

export function kafkaOf({ brokers }: Testing.Cluster, config: Partial<kafkajs.KafkaConfig> = {}) {
  const retry = { initialRetryTime: 20, maxRetryTime: 200, retries: 20 };
  return new kafkajs.Kafka({ brokers, logLevel: kafkajs.logLevel.NOTHING, retry, ...config });
}

export async function connected<C extends Pick<kafkajs.Admin, 'connect' | 'disconnect'>>(client: C) {
  onTestFinished(() => client.disconnect());
  await client.connect();
  return client;
}

export async function consume(kafka: kafkajs.Kafka, groupId: string, topics: string[], fromBeginning = false) {
  const consumer = await connected(kafka.consumer({ groupId, heartbeatInterval: 50, maxWaitTimeInMs: 100 }));
  const values: string[] = [];
  const memberIds: string[] = [];
  consumer.on(consumer.events.GROUP_JOIN, ({ payload }) => void memberIds.push(payload.memberId));
  await consumer.subscribe({ topics, fromBeginning });
  await consumer.run({ eachMessage: async ({ message }) => void values.push(`${message.value}`) });
  return { consumer, values, memberIds };
}

export async function valuesIn(cluster: Testing.Cluster, topic: string) {
  return (await cluster.records(topic)).map(({ value }) => value);
}

/** kafkajs's `setOffsets` sleeps for five seconds. */
export function commitOffset({ brokers }: Testing.Cluster, group: string, topic: string, offset: number) {
  const bootstrapServer = brokers.map((address) => ({ host: '127.0.0.1', port: Number(address.split(':')[1]) }));
  return withClient({ bootstrapServer, timeout: 60, isQuiet: true }, (client) =>
    commitOffsets(client, group, [{ topic, partition: 0, offset }]),
  );
}
