import type { Finding } from '../../../src/admin-api/finding.ts';
import { KafkaClient } from '../../../src/client/kafka-client.ts';
import { diagnoseCluster } from '../../../src/client/operations/diagnose-cluster.ts';
import { TOOL_CLIENT_ID } from '../../../src/kafka-protocol/tool-client-id.ts';
import type { SimulatedNode } from '../cluster/simulated-node.ts';
import type { StoryCluster } from './story-cluster.ts';

/** The client of the command line, with this broker as its bootstrap server. */
export function toolAt({ time, clients }: StoryCluster, asked: SimulatedNode): KafkaClient {
  return new KafkaClient({
    bootstrap: [{ host: '127.0.0.1', port: asked.port }],
    connect: ({ port }) => clients.connect(port),
    timers: time,
    clock: time,
    clientId: TOOL_CLIENT_ID,
    timeoutMs: 5_000,
  });
}

/** What `flotilla doctor` finds with this broker as its bootstrap server. */
export async function problemsAt(cluster: StoryCluster, asked: SimulatedNode): Promise<readonly Finding[]> {
  const { problems } = await cluster.step(diagnoseCluster(toolAt(cluster, asked)));
  return problems;
}
