/** A partition's preferred leader stops at every phase of the balancer's interval, and never gets its leadership back. */
import { metadataApi } from '../../../../src/kafka-protocol/messages/metadata.ts';
import { Violation } from '../../raft-oracle.ts';
import { StoryCluster } from '../story-cluster.ts';

const BALANCER_INTERVAL_MS = 5_000;
const PHASE_STEP_MS = 250;
/** The balancer leaves a broker alone for ten seconds after its start. */
const SETTLE_MS = 15_000;
const LATENCY_MS = 600;
const POLL_MS = 2;

export async function stopDuringBalancing(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const { client } = cluster;
  await cluster.form();
  await cluster.createTopic('orders');
  // A stopping broker waits until its response has reached a distant client, for longer than a step of the phase.
  cluster.clients.latencyMs = () => LATENCY_MS;
  await cluster.step(client.sleep(SETTLE_MS));
  const preferred = cluster.leaderOf('orders')!;
  const leads = (): boolean => cluster.leaderOf('orders') === preferred;

  for (let phaseMs = 0; phaseMs < BALANCER_INTERVAL_MS; phaseMs += PHASE_STEP_MS) {
    const connection = (await cluster.step(client.connect(preferred.port)))!;
    await cluster.step(client.sleep(phaseMs));
    connection.request(metadataApi, 8, { topics: [] }).catch(() => undefined);
    await cluster.step(client.sleep(LATENCY_MS + 50));
    let isStopping = true;
    const watch = async (): Promise<void> => {
      for (let hasResigned = false; isStopping; await client.sleep(POLL_MS)) {
        if (hasResigned && leads()) throw new Violation('A stopping broker has got its leadership back');
        hasResigned ||= !leads();
      }
    };
    watch().catch((error: unknown) => cluster.fail(error));
    await cluster.step(preferred.stop());
    isStopping = false;
    preferred.start();
    await cluster.until(leads, 4 * SETTLE_MS, 'The preferred leader does not return');
  }
}
