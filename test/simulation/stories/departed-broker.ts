/** When a stopping broker closes a connection, the others have already stopped listing it, and doctor reports it. */
import { metadataApi } from '../../../src/kafka-protocol/messages/metadata.ts';
import { brokerId } from '../../../src/std/brands.ts';
import { Violation } from '../raft-oracle.ts';
import { STEP_MS } from './kafkajs/kafkajs-stage.ts';
import { type Identity, WireClient } from './kafkajs/wire-client.ts';
import { problemsAt } from './problems-at.ts';
import { StoryCluster } from './story-cluster.ts';

const LIBRDKAFKA: Identity = { apiVersions: 3 };
/** Its later connections send no ApiVersions. */
const PLATFORMATIC: Identity = {};
const LAST_WRITES_MS = 8_000;

export async function departedBroker(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const { nodes, random, time } = cluster;
  await cluster.form();
  await cluster.createTopic('orders');
  const stopping = random.pick(nodes);
  const others = nodes.filter((node) => node !== stopping);
  const expectListed = async (what: string, identity: Identity, expected: boolean): Promise<void> => {
    for (const node of others) {
      const { brokers } = await new WireClient(cluster, node, identity).request(metadataApi, 12, { topics: [] });
      if (brokers.some(({ nodeId }) => nodeId === stopping.brokerId) !== expected) throw new Violation(what);
    }
  };

  const connection = await cluster.step(new WireClient(cluster, stopping, LIBRDKAFKA).connect());
  // The broker then stays live long after it has closed its connections.
  stopping.stalledUntilMs = time.now + LAST_WRITES_MS;
  const stopped = stopping.stop();
  await cluster.until(() => !connection.isOpen, STEP_MS, 'A stopping broker keeps its connections');
  await expectListed('A broker is listed after it has closed its connections', LIBRDKAFKA, false);
  await expectListed('A stopping broker is hidden from @platformatic/kafka', PLATFORMATIC, true);
  const problems = await problemsAt(cluster, random.pick(others));
  if (!problems.some(({ code, broker }) => code === 'broker-away' && broker === stopping.brokerId)) {
    throw new Violation('Doctor does not report a stopping broker');
  }

  await cluster.step(stopped);
  stopping.start();
  const isLive = (): boolean => others.every(({ driver }) => driver!.isBrokerLive(brokerId(stopping.brokerId)));
  await cluster.until(() => stopping.isReady && isLive(), STEP_MS, 'The broker does not return');
  await expectListed('A broker is not listed after its restart', LIBRDKAFKA, true);
}
