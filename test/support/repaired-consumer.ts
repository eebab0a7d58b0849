/** A repaired kafkajs consumer of the topic `t` in the group `g`, which records what happens to it. */
import { connect, type Socket } from 'node:net';
import kafkajs from 'kafkajs';
import { Kafka } from '../../src/kafkajs/kafkajs.ts';
import type * as Testing from '../../src/testing/testing.d.cts';
import { clusterForTest, connected, kafkaOf } from './testing-package.ts';

export const SLOW = { timeout: 30_000 };

export interface Options extends Partial<kafkajs.ConsumerConfig> {
  readonly Client?: typeof kafkajs.Kafka;
  readonly client?: Partial<kafkajs.KafkaConfig>;
  readonly fromBeginning?: boolean;
}

interface HeldRequest {
  readonly request: Buffer;
  readonly socket: Socket;
  send(): void;
}

export function clusterWithTopic(partitions = 1, brokers = 1): Promise<Testing.Cluster> {
  return clusterForTest({ brokers, topics: { t: partitions } });
}

export async function watchedConsumer(cluster: Testing.Cluster, options: Options = {}) {
  const { Client = Kafka, client, fromBeginning = true, ...config } = options;
  const interceptors = new Map<number, (held: HeldRequest) => void>();
  const socketFactory: kafkajs.ISocketFactory = ({ host, port, onConnect }) => {
    const socket = connect({ host, port }, onConnect);
    const write = socket.write.bind(socket);
    socket.write = (request: Buffer): boolean => {
      const interceptor = interceptors.get(request.readInt16BE(4));
      if (!interceptor) return write(request);
      interceptors.delete(request.readInt16BE(4));
      interceptor({ request, socket, send: () => write(request) });
      return true;
    };
    return socket;
  };
  const kafka = new Client({ brokers: cluster.brokers, logLevel: kafkajs.logLevel.NOTHING, socketFactory, ...client });
  const consumer = await connected(
    kafka.consumer({ groupId: 'g', heartbeatInterval: 50, maxWaitTimeInMs: 50, ...config }),
  );
  const seen = {
    values: [] as string[],
    restarts: [] as boolean[],
    assignments: [] as number[][],
    fetches: 0,
    commits: 0,
  };
  consumer.on('consumer.crash', ({ payload }) => void seen.restarts.push(payload.restart));
  consumer.on('consumer.group_join', ({ payload }) => void seen.assignments.push(payload.memberAssignment.t ?? []));
  consumer.on('consumer.fetch', () => void seen.fetches++);
  consumer.on('consumer.commit_offsets', () => void seen.commits++);
  await consumer.subscribe({ topic: 't', fromBeginning });
  let admin: kafkajs.Admin | undefined;
  return {
    kafka,
    consumer,
    seen,
    run: (run: kafkajs.ConsumerRunConfig = {}): Promise<void> =>
      consumer.run({
        ...run,
        async eachMessage(payload) {
          await run.eachMessage?.(payload);
          seen.values.push(`${payload.message.value}`);
        },
      }),
    commit: (offset: number, partition = 0): Promise<void> =>
      consumer.commitOffsets([{ topic: 't', partition, offset: `${offset}` }]),
    /** Holds back the next request of this API. */
    intercept: (apiKey: number): Promise<HeldRequest> => new Promise((resolve) => interceptors.set(apiKey, resolve)),
    async committed(): Promise<number[]> {
      admin ??= await connected(kafkaOf(cluster, client).admin());
      const [topic] = await admin.fetchOffsets({ groupId: 'g', topics: ['t'] });
      return topic!.partitions.sort((a, b) => a.partition - b.partition).map(({ offset }) => Number(offset));
    },
  };
}
