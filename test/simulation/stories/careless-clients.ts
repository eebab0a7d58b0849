/** Careless programs use up three limits. Bystanders wait at most 5 s, and doctor connects and names each program. */

import { KafkaClient } from '../../../src/client/kafka-client.ts';
import { diagnoseCluster } from '../../../src/client/operations/diagnose-cluster.ts';
import { TOOL_CLIENT_ID } from '../../../src/kafka-protocol/tool-client-id.ts';
import { CarelessCheck } from '../cluster/careless/careless-check.ts';
import { CARELESS_PROPERTIES } from '../cluster/careless/careless-plan.ts';
import { Violation } from '../raft-oracle.ts';
import { StoryCluster } from './story-cluster.ts';

const BOUND_MS = 5_000;
const CULPRITS = {
  'connection-limit': 'client forgetful',
  'producer-limit': 'client function',
  'group-limit': 'group abandoned',
};

export async function carelessClients(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed, undefined, CARELESS_PROPERTIES);
  await cluster.form();
  const { client, oracle, nodes } = cluster;
  const whenFull = (): Promise<void> => expectDiagnosis(cluster);
  await cluster.step(new CarelessCheck({ client: client.options, oracle, nodes, boundMs: BOUND_MS, whenFull }).run());
}

async function expectDiagnosis({ time, clients, nodes }: StoryCluster): Promise<void> {
  const client = new KafkaClient({
    bootstrap: nodes.map(({ port }) => ({ host: '127.0.0.1', port })),
    connect: ({ port }) => clients.connect(port),
    timers: time,
    clock: time,
    clientId: TOOL_CLIENT_ID,
    timeoutMs: BOUND_MS,
  });
  const { problems } = await diagnoseCluster(client);
  client.close();
  for (const [code, culprit] of Object.entries(CULPRITS)) {
    if (problems.some((each) => each.code === code && each.problem.includes(culprit))) continue;
    throw new Violation(`Doctor does not name ${culprit}: ${problems.map(({ problem }) => problem).join('. ')}`);
  }
}
