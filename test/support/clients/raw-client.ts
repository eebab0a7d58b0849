/** A minimal Kafka client for benchmarks and chaos tests, in which a library could be the bottleneck. */
import { createSecureContext } from 'node:tls';
import { Connection } from '../../../src/client/connection.ts';
import { apiVersionsApi } from '../../../src/kafka-protocol/messages/api-versions.ts';
import { createTopicsApi } from '../../../src/kafka-protocol/messages/create-topics.ts';
import { deleteTopicsApi } from '../../../src/kafka-protocol/messages/delete-topics.ts';
import { metadataApi } from '../../../src/kafka-protocol/messages/metadata.ts';
import { type ClientTls, connectSocket } from '../../../src/node/net/node-network.ts';
import { nodeTimers } from '../../../src/node/node-time.ts';

const CLIENT_ID = 'flotilla-bench';
const METADATA_VERSION = 8;
const CREATE_TOPICS_VERSION = 4;
const DELETE_TOPICS_VERSION = 3;
/** The default of retry.backoff.ms. */
export const RETRY_BACKOFF_MS = 100;
const LEADER_ATTEMPTS = 1200;
const CONNECT_TIMEOUT_MS = 10_000;

export interface Endpoint {
  readonly host: string;
  readonly port: number;
}

let tls: ClientTls | undefined;

/** Turns on TLS for all later connections. `ca` is in PEM format. */
export function speakTls(ca: string): void {
  // The default order of Java, librdkafka and Node. The machine's OpenSSL may prefer a costlier curve.
  tls = { secureContext: createSecureContext({ ca, ecdhCurve: 'X25519:P-256:P-384' }) };
}

/** Sends ApiVersions v0 ahead of the first request. Without it a broker takes the client for kafkajs. */
export async function openConnection(endpoint: Endpoint, timeoutMs = CONNECT_TIMEOUT_MS): Promise<Connection> {
  const connection = await openBareConnection(endpoint, timeoutMs);
  // If the connection fails, the next request reports it.
  connection.request(apiVersionsApi, 0, {}).catch(() => undefined);
  return connection;
}

export async function openBareConnection(endpoint: Endpoint, timeoutMs = CONNECT_TIMEOUT_MS): Promise<Connection> {
  const socket = await connectSocket(endpoint, timeoutMs, tls);
  return new Connection(socket, { timers: nodeTimers, clientId: CLIENT_ID });
}

export interface TopicLeaders {
  readonly leaders: ReadonlyMap<number, Endpoint>;
}

export function parseEndpoints(bootstrap: string): Endpoint[] {
  return bootstrap.split(',').map((endpoint) => {
    const at = endpoint.lastIndexOf(':');
    const port = Number(endpoint.slice(at + 1));
    if (at < 1 || !Number.isInteger(port)) throw new Error(`"${endpoint}" is not HOST:PORT`);
    return { host: endpoint.slice(0, at), port };
  });
}

/** Creates a topic (an existing one is an error) and waits until every partition has a leader. */
export async function createTopic(
  bootstrap: Endpoint,
  topic: {
    name: string;
    partitions: number;
    replicationFactor: number;
    configs?: Readonly<Record<string, string>>;
  },
): Promise<TopicLeaders> {
  const connection = await openConnection(bootstrap);
  try {
    const admin = await openController(connection);
    const { topics } = await admin.request(createTopicsApi, CREATE_TOPICS_VERSION, {
      topics: [
        {
          name: topic.name,
          numPartitions: topic.partitions,
          replicationFactor: topic.replicationFactor,
          assignments: [],
          configs: Object.entries(topic.configs ?? {}).map(([name, value]) => ({ name, value })),
        },
      ],
      timeoutMs: 60_000,
      validateOnly: false,
    });
    admin.close();
    const [created] = topics;
    if (created === undefined || created.errorCode !== 0) {
      throw new Error(
        `Topic ${topic.name} was not created: error ${created?.errorCode} ${created?.errorMessage ?? ''}`,
      );
    }
    return await awaitLeaders(connection, topic.name, topic.partitions);
  } finally {
    connection.close();
  }
}

/** Succeeds if the topic does not exist. */
export async function deleteTopic(bootstrap: Endpoint, name: string): Promise<void> {
  const connection = await openConnection(bootstrap);
  try {
    const admin = await openController(connection);
    await admin.request(deleteTopicsApi, DELETE_TOPICS_VERSION, { topicNames: [name], timeoutMs: 60_000 });
    admin.close();
  } finally {
    connection.close();
  }
}

/** Kafka needs these requests to go to the controller. */
async function openController(connection: Connection): Promise<Connection> {
  const { brokers, controllerId } = await connection.request(metadataApi, METADATA_VERSION, { topics: [] });
  return openConnection(brokers.find(({ nodeId }) => nodeId === controllerId) ?? brokers[0]!);
}

export async function leadersOf(bootstrap: Endpoint, topic: string): Promise<TopicLeaders> {
  const connection = await openConnection(bootstrap);
  try {
    return await awaitLeaders(connection, topic, 1);
  } finally {
    connection.close();
  }
}

async function awaitLeaders(connection: Connection, topic: string, partitions: number): Promise<TopicLeaders> {
  for (let attempt = 0; attempt < LEADER_ATTEMPTS; attempt++) {
    const { leaders, partitionCount } = await requestLeaders(connection, topic);
    if (leaders.size >= partitions && leaders.size === partitionCount) return { leaders };
    await new Promise((resolve) => setTimeout(resolve, RETRY_BACKOFF_MS));
  }
  throw new Error(`Topic ${topic} has partitions without a leader after 2 minutes`);
}

/** Leaderless partitions are omitted. */
export async function requestLeaders(
  connection: Connection,
  topic: string,
): Promise<TopicLeaders & { readonly partitionCount: number }> {
  const { brokers, topics } = await connection.request(metadataApi, METADATA_VERSION, { topics: [{ name: topic }] });
  const known = topics[0]?.partitions ?? [];
  const leaders = new Map<number, Endpoint>();
  for (const { partitionIndex, leaderId } of known) {
    const broker = brokers.find(({ nodeId }) => nodeId === leaderId);
    if (broker !== undefined) leaders.set(partitionIndex, { host: broker.host, port: broker.port });
  }
  return { leaders, partitionCount: known.length };
}
