/** A network that comes back: all clients were cut off, and connect again at once. */
import type { Connection } from '../../../src/client/connection.ts';
import { apiVersionsApi } from '../../../src/kafka-protocol/messages/api-versions.ts';
import { metadataApi } from '../../../src/kafka-protocol/messages/metadata.ts';
import { openBareConnection, RETRY_BACKOFF_MS } from '../../../test/support/clients/raw-client.ts';
import { usageBetween } from '../machine.ts';
import { type Context, type Outcome, sleep, type Workload } from '../workload.ts';
import { milliseconds, residentMemory } from './figures.ts';

const PARTITIONS = 100;
/** As librdkafka and Java's clients, which wait longer after a first failure. */
const SETUP_TIMEOUT_MS = 30_000;

async function run(context: Context, count: number): Promise<Outcome> {
  const { endpoints } = context.system;
  const { topic } = await context.createTopic(PARTITIONS);
  let failures = 0;
  const connect = async (client: number): Promise<Connection> => {
    for (;;) {
      try {
        const connection = await openBareConnection(endpoints[client % endpoints.length]!, SETUP_TIMEOUT_MS);
        await connection.request(apiVersionsApi, 0, {});
        return connection;
      } catch {
        failures++;
        await sleep(RETRY_BACKOFF_MS);
      }
    }
  };
  const epochsBefore = await epochsOf(context, topic);
  const before = context.takeSnapshot();
  const connections = await Promise.all(Array.from({ length: count }, (_, client) => connect(client)));
  const usage = usageBetween(before, context.takeSnapshot());
  const epochs = await epochsOf(context, topic);
  const elections = epochs.filter((epoch, partition) => epoch !== epochsBefore[partition]).length;
  const memory = residentMemory(context);
  for (const connection of connections) connection.close();
  return {
    usage,
    remark: failures === 0 ? undefined : `${failures} attempts failed before`,
    figures: [
      milliseconds('until the last client is back', usage.elapsedMs),
      { name: 'elections', unit: 'partitions', better: 'lower', value: elections },
      ...memory,
    ],
  };
}

async function epochsOf(context: Context, topic: string): Promise<number[]> {
  const connection = await openBareConnection(context.system.endpoints[0]!);
  const { topics } = await connection.request(metadataApi, 8, { topics: [{ name: topic }] });
  connection.close();
  const partitions = [...topics[0]!.partitions].sort((a, b) => a.partitionIndex - b.partitionIndex);
  return partitions.map(({ leaderEpoch }) => leaderEpoch);
}

export const reconnect: Workload = {
  name: 'reconnect',
  about: `Clients that were cut off connect again at once, beside ${PARTITIONS} partitions`,
  everyday: false,
  cells: () =>
    [1_000, 10_000].map((count) => ({
      id: `reconnect-${count}`,
      label: `${count} clients`,
      limitSeconds: 300,
      run: (context) => run(context, count),
    })),
};
