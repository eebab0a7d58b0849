/** `trial.ts TRIAL FILE` inflicts one fault on a new cluster in a private network, and writes the pauses to FILE. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Kafka, type KafkaConfig, logLevel } from 'kafkajs';
import { Kafka as RepairedKafka } from '../../../src/kafkajs/kafkajs.ts';
import { compileShim, shimEnvironment } from '../../../test/chaos/faults/compile.ts';
import { ShimControl } from '../../../test/chaos/faults/shim-control.ts';
import { until } from '../../../test/support/until.ts';
import { HostedCluster, HostedKafka } from '../hosted-cluster.ts';
import { createHosts } from '../private-network.ts';
import { ClientNames } from './client-names.ts';
import { FAULTS } from './faults.ts';
import { consume, produce } from './kafkajs-clients.ts';
import { runLibrdkafka } from './librdkafka-clients.ts';
import { Timeline } from './pauses.ts';
import { createTopic, PARTITIONS, SEND_INTERVAL_MS } from './topic.ts';

export interface Trial {
  readonly system: 'Flotilla' | 'Kafka';
  readonly fault: string;
  readonly victim: number;
  readonly seconds: number;
}

/** By then, kafkajs consumers have left their gateways for the partitions' replicas. */
const WARM_UP_MS = 12_000;

const { system, fault, victim, seconds }: Trial = JSON.parse(process.argv[2]!);
createHosts();
const cluster = system === 'Kafka' ? new HostedKafka() : new HostedCluster();
const timeline = new Timeline(() => performance.now());
try {
  const disks = controlDisks();
  await cluster.start();
  await createTopic(cluster.bootstrap);
  await startClients(cluster.bootstrap);
  await until(() => timeline.areAllRunning, 120_000);
  await sleep(WARM_UP_MS);
  const startMs = performance.now();
  const durationMs = seconds * 1000;
  await Promise.all([FAULTS[fault]!.inflict({ cluster, victim, disks, durationMs }), sleep(durationMs)]);
  writeFileSync(process.argv[3]!, JSON.stringify(timeline.pausesSince(startMs)));
} finally {
  await cluster.close();
}
process.exit(0);

function controlDisks(): Map<number, ShimControl> {
  const { directory, ids, env } = cluster;
  const shim = compileShim(directory);
  if ('missing' in shim) throw new Error(shim.missing);
  Object.assign(env, shimEnvironment(shim.path, directory, directory));
  return new Map(ids.map((id) => [id, new ShimControl(join(directory, `broker-${id}.control`))]));
}

/** The victim is the gateway of one kafkajs client of each kind, and the coordinator of the other. */
async function startClients(brokers: string[]): Promise<void> {
  const names = new ClientNames(brokers, victim);
  const kinds = [
    { kind: 'kafkajs', Client: Kafka, autoCommit: true },
    { kind: 'kafkajs, repaired', Client: RepairedKafka, autoCommit: true },
    { kind: 'The same, `commitOffsets()`', Client: RepairedKafka, autoCommit: false },
  ];
  for (const isGatewayHit of [true, false]) {
    for (const { kind, Client, autoCommit } of kinds) {
      const open = async (): Promise<Kafka> => {
        const config: KafkaConfig = {
          brokers,
          clientId: await names.clientId(isGatewayHit),
          logLevel: logLevel.NOTHING,
        };
        return new Client(config);
      };
      const groupId = await names.groupId(!isGatewayHit);
      void consume(await open(), groupId, autoCommit, timeline.add(kind, 'delivery'));
      if (autoCommit) void produce(await open(), groupId, timeline.add(kind, 'send'));
    }
    runLibrdkafka(brokers, ['consume', await names.groupId(!isGatewayHit)], timeline.add('librdkafka', 'delivery'));
  }
  runLibrdkafka(brokers, ['produce', `${PARTITIONS}`, `${SEND_INTERVAL_MS}`], timeline.add('librdkafka', 'send'));
}
