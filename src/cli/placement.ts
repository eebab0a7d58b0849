/** `flotilla cluster drain, undrain, decommission, rebalance`, and `flotilla partitions move`: which brokers hold what. */
import type { Command } from 'commander';
import { askController } from '../client/ask-controller.ts';
import type { KafkaClient } from '../client/kafka-client.ts';
import { expectNone, RequestError } from '../client/request-error.ts';
import { alterPartitionReassignmentsApi } from '../kafka-protocol/messages/alter-partition-reassignments.ts';
import { listPartitionReassignmentsApi } from '../kafka-protocol/messages/list-partition-reassignments.ts';
import { metadataApi } from '../kafka-protocol/messages/metadata.ts';
import { placementApi } from '../kafka-protocol/messages/placement.ts';
import { nodeTimers } from '../node/node-time.ts';
import { addConnectionOptions, type ConnectionOptions, withClient } from './connection-options.ts';
import { brokerList, wholeNumber } from './option-values.ts';
import { print, progress } from './terminal.ts';
import { unregister } from './unregister.ts';

/** What the broker that leads the metadata says. */
interface Status {
  readonly isMoving: boolean;
  readonly moving: number;
  /** Partitions that no other broker can take. */
  readonly stuck: number;
  readonly brokers: readonly {
    readonly broker: number;
    readonly state: 'active' | 'busy' | 'leaving';
    readonly isLive: boolean;
    /** With those that it is to get. */
    readonly replicas: number;
    readonly leaders: number;
  }[];
}

const LOOK_MS = 500;

export function addPlacementCommands(program: Command, cluster: Command): void {
  const command = (name: string, description: string): Command =>
    addConnectionOptions(cluster.command(name).description(description));
  const broker = (name: string, description: string): Command =>
    command(name, description).argument('<BROKER>', 'its id', wholeNumber(0));

  broker('drain', 'moves all partitions of a broker to the others, which get new ones from then on').action(
    (id: number, options: ConnectionOptions) =>
      withClient(options, async (client) => {
        await drain(client, id);
        print(`Broker ${id} holds nothing any more. It gets no partitions until: flotilla cluster undrain ${id}`);
      }),
  );
  broker('undrain', 'lets a broker get partitions again').action((id: number, options: ConnectionOptions) =>
    withClient(options, async (client) => {
      await ask(client, 'undrain', { broker: id });
      print(`Broker ${id} gets partitions again`);
    }),
  );
  broker('decommission', 'drains a broker, waits until it is stopped, and forgets it').action(
    (id: number, options: ConnectionOptions) =>
      withClient(options, async (client) => {
        await drain(client, id);
        print(`Broker ${id} holds nothing any more. Stop it now`);
        await untilStatus(client, ({ brokers }) => brokers.find((each) => each.broker === id)?.isLive !== true);
        await untilUnregistered(client, id);
        print(`Broker ${id} is no part of the cluster any more`);
      }),
  );
  command('rebalance', 'moves partitions until all brokers hold about as many').action((options: ConnectionOptions) =>
    withClient(options, async (client) => {
      await ask(client, 'rebalance', {});
      const { brokers } = await untilStatus(client, ({ isMoving }) => !isMoving);
      print(brokers.map(({ broker: id, replicas }) => `Broker ${id} holds ${replicas} replicas`).join('\n'));
    }),
  );

  const partitions = program.command('partitions').description('where partitions are kept');
  addConnectionOptions(partitions.command('move').description('gives a partition other brokers'))
    .argument('<TOPIC>')
    .argument('<PARTITION>', 'its number', wholeNumber(0))
    .requiredOption('--to <BROKER,...>', 'the brokers that shall hold it, the preferred leader first', brokerList)
    .action((topic: string, partition: number, options: ConnectionOptions & { to: readonly number[] }) =>
      withClient(options, (client) => move(client, topic, partition, options.to)),
    );
}

function ask(client: KafkaClient, command: string, options: object): Promise<Status> {
  return askController<Status>(client, placementApi, { command, options });
}

async function drain(client: KafkaClient, id: number): Promise<void> {
  await ask(client, 'drain', { broker: id });
  await untilStatus(client, (status) => {
    const replicas = status.brokers.find(({ broker }) => broker === id)?.replicas ?? 0;
    if (status.moving === 0 && status.stuck > 0 && status.stuck >= replicas) {
      throw new Error(
        `Broker ${id} keeps ${replicas} partitions: no other broker can take them. Start another one, or give the topics fewer replicas. To leave it as it is: flotilla cluster undrain ${id}`,
      );
    }
    return replicas === 0 && status.moving === 0;
  });
}

async function untilStatus(client: KafkaClient, isReached: (status: Status) => boolean): Promise<Status> {
  for (;;) {
    const status = await ask(client, 'status', {});
    if (isReached(status)) {
      progress('');
      return status;
    }
    progress(status.moving === 0 ? 'Waiting' : `${status.moving} partitions are on their way`);
    await pause();
  }
}

/** Its vote on the metadata may still be on its way to another broker. */
async function untilUnregistered(client: KafkaClient, id: number): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await unregister(client, id);
    } catch (error) {
      if (!(error instanceof RequestError) || attempt === 20) throw error;
      await pause();
    }
  }
}

async function move(client: KafkaClient, topic: string, partition: number, to: readonly number[]): Promise<void> {
  const body = { topics: [{ name: topic, partitions: [{ partitionIndex: partition, replicas: to }] }] };
  const { errorCode, errorMessage, responses } = await client.askController({
    api: alterPartitionReassignmentsApi,
    body,
  });
  expectNone('The move', errorCode, errorMessage);
  const outcome = responses[0]!.partitions[0]!;
  expectNone(`Partition ${partition} of ${topic}`, outcome.errorCode, outcome.errorMessage);
  const asked = { topics: [{ name: topic, partitionIndexes: [partition] }] };
  for (;;) {
    const { topics } = await client.ask({ api: listPartitionReassignmentsApi, body: asked });
    if (topics.length === 0) break;
    progress(`Partition ${partition} of ${topic} is on its way`);
    await pause();
  }
  progress('');
  const { topics } = await client.ask({ api: metadataApi, body: { topics: [{ name: topic }] } });
  const placed = topics[0]?.partitions.find(({ partitionIndex }) => partitionIndex === partition);
  print(`Partition ${partition} of ${topic} is on brokers ${placed?.replicaNodes.join(', ')}`);
}

function pause(): Promise<void> {
  return new Promise((resolve) => nodeTimers.after(LOOK_MS, resolve));
}
