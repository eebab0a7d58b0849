import type { Command } from 'commander';
import { PLACEMENT } from '../../admin-api/placement.ts';
import { brokerHosts } from '../../client/admin/broker-hosts.ts';
import { runCommand } from '../../client/admin/run-command.ts';
import { readFeatureLevel } from '../../client/feature-level.ts';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { metadataApi } from '../../kafka-protocol/messages/metadata.ts';
import { counted } from '../../std/counted.ts';
import { FLOOR_LEVEL } from '../../std/feature-level.ts';
import { actOnBrokerOrHost } from '../broker-or-host.ts';
import { addPlacementCommands } from '../change/placement.ts';
import { raiseLevel } from '../change/raise-level.ts';
import { unregister } from '../change/unregister.ts';
import { addConnectionOptions, type ConnectionOptions, withClient } from '../connection-options.ts';
import { type Column, print, style, table } from '../terminal.ts';

interface Broker {
  readonly id: number;
  readonly address: string;
  /** broker.host */
  readonly host: string | null;
  readonly rack: string | null;
  readonly leaders: number;
  readonly replicas: number;
  /** Replicas that are not in the ISR. */
  readonly outOfSync: number;
}

const HOST: Column<Broker> = { title: 'HOST', text: ({ host }) => host ?? '-' };
const COLUMNS: readonly Column<Broker>[] = [
  { title: 'BROKER', align: 'right', text: ({ id }) => `${id}` },
  { title: 'ADDRESS', text: ({ address }) => address },
  HOST,
  { title: 'RACK', text: ({ rack }) => rack ?? '-' },
  { title: 'LEADS', align: 'right', text: ({ leaders }) => `${leaders}` },
  { title: 'REPLICAS', align: 'right', text: ({ replicas }) => `${replicas}` },
  {
    title: 'OUT OF SYNC',
    align: 'right',
    text: ({ outOfSync }) => `${outOfSync}`,
    format: ({ outOfSync }) => (outOfSync > 0 ? 'red' : undefined),
  },
];

export function addClusterCommands(program: Command): void {
  const cluster = program.command('cluster').description('inspect and manage the cluster');
  addConnectionOptions(
    cluster.command('status').description('list brokers, and count leaderless and under-replicated partitions'),
  )
    .option('--json', 'print JSON', false)
    .action((options: ConnectionOptions & { json: boolean }) =>
      withClient(options, (client) => status(client, options)),
    );
  addConnectionOptions(
    cluster
      .command('raise')
      .description('raise the feature level to the highest that all brokers support; cannot be undone'),
  ).action((options: ConnectionOptions) => withClient(options, raiseLevel));
  actOnBrokerOrHost(
    addConnectionOptions(
      cluster
        .command('unregister')
        .description('unregister a broker or a host that holds no replicas and will not return'),
    ),
    async (client, { ids, host, name }) => {
      if (host !== undefined) await refuseIfNeeded(client, ids);
      for (const id of ids) await unregister(client, id);
      print(`${name} is unregistered`);
    },
  );
  addPlacementCommands(program, cluster);
}

/** Checked for all brokers first, so that a host is not left half unregistered. */
async function refuseIfNeeded(client: KafkaClient, ids: readonly number[]): Promise<void> {
  for (const { broker, isLive, held, votes } of (await runCommand(client, PLACEMENT.status, {})).brokers) {
    if (!ids.includes(broker)) continue;
    if (isLive) throw new Error(`Broker ${broker} is running. Stop it first`);
    if (held > 0 || votes) throw new Error(`Broker ${broker} holds replicas or a metadata vote. Drain its host first`);
  }
}

/** Exits with 1 if a partition has no leader, for use in scripts. */
async function status(client: KafkaClient, options: { json: boolean }): Promise<void> {
  const { clusterId, controllerId, brokers, topics } = await client.ask({ api: metadataApi, body: { topics: null } });
  const { before: featureLevel, highest } = await readFeatureLevel(client);
  // A user without DESCRIBE on the cluster still gets the rest.
  const hosts = highest < FLOOR_LEVEL ? undefined : await brokerHosts(client).catch(() => undefined);
  const partitions = topics.flatMap((topic) => topic.partitions);
  const count = (holds: (partition: (typeof partitions)[number]) => boolean): number => partitions.filter(holds).length;
  const ids = [
    ...new Set([...brokers.map(({ nodeId }) => nodeId), ...partitions.flatMap((each) => each.replicaNodes)]),
  ];
  const rows = ids
    .sort((a, b) => a - b)
    .map((id): Broker => {
      const broker = brokers.find(({ nodeId }) => nodeId === id);
      return {
        id,
        address: broker === undefined ? 'away' : `${broker.host}:${broker.port}`,
        host: hosts?.get(id) ?? null,
        rack: broker?.rack ?? null,
        leaders: count(({ leaderId }) => leaderId === id),
        replicas: count(({ replicaNodes }) => replicaNodes.includes(id)),
        outOfSync: count(({ replicaNodes, isrNodes }) => replicaNodes.includes(id) && !isrNodes.includes(id)),
      };
    });
  const leaderless = count(({ leaderId }) => leaderId < 0);
  const underReplicated = count(({ isrNodes, replicaNodes }) => isrNodes.length < replicaNodes.length);
  if (leaderless > 0) process.exitCode = 1;
  if (options.json) {
    const facts = { clusterId, controllerId, featureLevel, topics: topics.length, partitions: partitions.length };
    print(JSON.stringify({ ...facts, leaderless, underReplicated, brokers: rows }));
    return;
  }
  const hasHosts = rows.some(({ host }) => host !== null);
  const byHost = rows.toSorted((some, other) =>
    (some.host ?? '').localeCompare(other.host ?? '', 'en', { numeric: true }),
  );
  print(
    table(
      COLUMNS.filter((column) => hasHosts || column !== HOST),
      byHost,
    ),
  );
  print();
  print(
    `Cluster ${clusterId}, controller ${controllerId}: ${counted(topics.length, 'topic')}, ${counted(partitions.length, 'partition')}`,
  );
  if (featureLevel < highest) {
    print(
      `Feature level ${featureLevel} of ${highest}: run flotilla cluster raise when you no longer need to roll back`,
    );
  }
  if (leaderless > 0)
    print(
      style('red', `${counted(leaderless, 'partition has', 'partitions have')} no leader and cannot accept writes`),
    );
  if (underReplicated > 0)
    print(style('yellow', `${counted(underReplicated, 'partition is', 'partitions are')} under-replicated`));
}
