/**
 * A gateway is frozen or cut off for longer than the request timeout, with a send in its socket. The client resolves
 * that send and later ones through another gateway. When the first one is back, it must not store the old batch.
 */
import { produceApi } from '../../../../src/kafka-protocol/messages/produce.ts';
import { DEFAULT_SETTINGS } from '../../cluster/kafkajs/client-process.ts';
import { Violation } from '../../raft-oracle.ts';
import { StoryCluster } from '../story-cluster.ts';
import { EXACTLY_ONCE, judgeKafkajs, STEP_MS, sendsResolve, startKafkajs } from './kafkajs-stage.ts';
import { WireClient } from './wire-client.ts';

/** More than the five batches that a partition remembers. */
const LATER_SENDS = 10;
const AWAY_MS_MAX = 400_000;
const BRIEF_FREEZE_MS = 2_000;
const AFTERWARDS_MS = 4_000;
/** The metadata expires during the first timeout. Half a minute of heartbeats costs less at a slow beat. */
const settings = { ...DEFAULT_SETTINGS, metadataMaxAgeMs: 20_000, retries: 20 };
const SLOW_BEAT = { 'raft.heartbeat.interval.ms': '300', 'raft.liveness.timeout.ms': '1000' };

export async function returningGateway(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed, undefined, SLOW_BEAT);
  const { random, nodes, clients, network, time } = cluster;
  const kind = seed % 2 === 0 ? 'idempotent' : 'default';
  const workload = await startKafkajs(cluster, 3, { senders: [{ ...EXACTLY_ONCE, kind, count: 61, settings }] });
  await sendsResolve(cluster, workload, 2);
  const { view, gatewayId } = workload.applications[0]!;
  const gateway = nodes[gatewayId! - 1]!;
  // kafkajs asks only connected brokers for metadata. Connected to its gateway alone, it waits until that is back.
  for (const { brokerId } of nodes) await cluster.settle(view.broker(brokerId), STEP_MS, 'No connection');
  // Between two sends, or in the middle of one.
  await time.runFor(random.below(200));
  if (seed % 3 === 0) {
    cluster.isolate(gateway);
    clients.block(gateway.brokerId);
  } else gateway.pause();
  await sendsResolve(cluster, workload, LATER_SENDS, AWAY_MS_MAX);
  gateway.resume();
  network.heal();
  // The client's bytes come before or after the gateway has found its peers.
  await time.runFor(seed % 4 === 2 ? 0 : 2_000);
  clients.heal();
  await time.runFor(AFTERWARDS_MS);
  await judgeKafkajs(cluster, workload);
}

/** The freeze ends before the other brokers close their links, so the gateway never finds itself cut off. */
export async function brieflyFrozenGateway(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const { nodes, time } = cluster;
  await cluster.form();
  await cluster.createTopic('orders');
  const gateway = nodes[seed % nodes.length]!;
  const client = new WireClient(cluster, gateway);
  gateway.pause();
  time.after(BRIEF_FREEZE_MS, () => gateway.resume());
  await client.requestOrClose(produceApi, 7, client.produceRequest('orders', 'stale', {}));
  await time.runFor(AFTERWARDS_MS);
  const { offset } = await client.listEnd('orders');
  if (offset !== 0) throw new Violation('A gateway stores a request that has waited through its freeze');
}
