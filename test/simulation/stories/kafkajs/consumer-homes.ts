/** A default kafkajs consumer reads each partition at its home, and keeps reading while homes fail and change. */
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { alterPartitionReassignmentsApi } from '../../../../src/kafka-protocol/messages/alter-partition-reassignments.ts';
import { DEFAULT_SETTINGS } from '../../cluster/kafkajs/client-process.ts';
import type { KafkajsWorkload } from '../../cluster/kafkajs/kafkajs-workload.ts';
import type { ModelConsumer } from '../../cluster/kafkajs/model-consumer.ts';
import { newestImage } from '../../cluster/node-image.ts';
import { Violation } from '../../raft-oracle.ts';
import { StoryCluster } from '../story-cluster.ts';
import { EXACTLY_ONCE, judgeKafkajs, STEP_MS, startKafkajs } from './kafkajs-stage.ts';
import { expectCode, WireClient } from './wire-client.ts';

const MAX_WAIT_MS = 5_000;
const CHECK_MS = 100;
/** The longest time from the storing of a record to its delivery. */
const DELAY_MS_MAX = { start: 1_500, kill: 3_000, stop: 3_000, isolate: 11_000 };

/** Records are few, so most fetchers are waiting when the fault comes. */
export async function failingHomes(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const { random, nodes, network } = cluster;
  const senders = [{ ...EXACTLY_ONCE, count: 1 as const }];
  const workload = await startKafkajs(cluster, seed % 2 === 0 ? 5 : 3, { senders, paceMs: 500 });
  for (const fault of random.shuffle(['kill', 'stop', 'isolate'] as const)) {
    await cluster.time.runFor(2_000);
    const { consumer, exit } = workload.startFetchers(`reader-${fault}`, DEFAULT_SETTINGS, MAX_WAIT_MS);
    await expectDelivery(cluster, consumer, 12_000, DELAY_MS_MAX.start);
    expectAtHomes(cluster, workload, consumer);
    const node = random.pick(nodes);
    if (fault === 'kill') node.crash(random, false);
    else if (fault === 'stop') void node.stop();
    else cluster.isolate(node);
    await expectDelivery(cluster, consumer, DELAY_MS_MAX[fault] + 4_000, DELAY_MS_MAX[fault]);
    if (fault === 'isolate') network.heal();
    else node.start();
    await expectDelivery(cluster, consumer, 4_000, DELAY_MS_MAX[fault]);
    if (consumer.repeatedRecords > 0) throw new Violation('Two fetchers deliver the same records');
    exit();
  }
  await judgeKafkajs(cluster, workload);
}

/** A home runs for a twentieth of each half second. */
export async function starvedHome(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const workload = await startKafkajs(cluster, 3, { senders: [EXACTLY_ONCE], paceMs: 500 });
  const { consumer } = workload.startFetchers('reader', DEFAULT_SETTINGS, MAX_WAIT_MS);
  await expectDelivery(cluster, consumer, 6_000, DELAY_MS_MAX.start);
  const node = cluster.random.pick(cluster.nodes);
  const starve = (): void => {
    node.pause();
    cluster.time.after(475, () => node.resume());
    cluster.time.after(500, starve);
  };
  starve();
  await expectDelivery(cluster, consumer, 12_000, MAX_WAIT_MS);
  if (consumer.sources.includes(node.brokerId)) throw new Violation('A consumer stays with a starved broker');
}

/** A paused partition gets a new home, and the old one, which the consumer still prefers, goes away. */
export async function formerHome(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const workload = await startKafkajs(cluster, 3, { senders: [EXACTLY_ONCE], paceMs: 500 });
  const { consumer } = workload.startFetchers('reader', DEFAULT_SETTINGS, MAX_WAIT_MS);
  await expectDelivery(cluster, consumer, 6_000, DELAY_MS_MAX.start);
  consumer.paused.add(0);
  await cluster.time.runFor(MAX_WAIT_MS);
  const [home, ...others] = replicasOf(cluster, workload)[0]!;
  await reassign(cluster, workload, [...others, home!]);
  await cluster.time.runFor(1_000);
  cluster.nodes[home! - 1]!.crash(cluster.random, false);
  await cluster.time.runFor(3_000);
  consumer.paused.clear();
  await expectDelivery(cluster, consumer, 7_000, MAX_WAIT_MS);
}

/** A partition moves to a new broker, which the consumer does not know. */
export async function unknownHome(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const workload = await startKafkajs(cluster, 3, { senders: [EXACTLY_ONCE], paceMs: 500 });
  const { consumer } = workload.startFetchers('reader', DEFAULT_SETTINGS, MAX_WAIT_MS);
  await cluster.time.runFor(2 * MAX_WAIT_MS);
  const { brokerId } = await cluster.join();
  await reassign(cluster, workload, [brokerId, ...replicasOf(cluster, workload)[0]!.slice(1)]);
  await cluster.moveLeader(workload.topics[0]!, cluster.nodes[brokerId - 1]!);
  await expectDelivery(cluster, consumer, 3 * MAX_WAIT_MS, MAX_WAIT_MS + CHECK_MS);
  expectAtHomes(cluster, workload, consumer);
}

async function expectDelivery(cluster: StoryCluster, consumer: ModelConsumer, forMs: number, delayMsMax: number) {
  const { time } = cluster;
  let unread: { readonly isRead: () => boolean; readonly atMs: number }[] = [];
  for (const endMs = time.now + forMs; time.now < endMs;) {
    await cluster.step(cluster.client.sleep(CHECK_MS));
    unread = [...unread, { isRead: consumer.markEnds(), atMs: time.now }].filter(({ isRead }) => !isRead());
    if (unread.some(({ atMs }) => time.now - atMs > delayMsMax)) {
      throw new Violation(`A kafkajs consumer does not get a record within ${delayMsMax} ms`);
    }
  }
}

function expectAtHomes(cluster: StoryCluster, workload: KafkajsWorkload, { sources }: ModelConsumer): void {
  const homes = replicasOf(cluster, workload).map(([home]) => home);
  if (`${sources}` !== `${homes}`) throw new Violation(`A consumer reads at brokers ${sources}, not at ${homes}`);
}

function replicasOf({ nodes }: StoryCluster, { topics }: KafkajsWorkload): number[][] {
  const { partitions } = newestImage(nodes)!.topics.get(topics[0]!)!;
  return partitions.map(({ replicas }) => replicas.map(({ brokerId }) => brokerId));
}

async function reassign(cluster: StoryCluster, { topics }: KafkajsWorkload, replicas: number[]): Promise<void> {
  const request = { timeoutMs: STEP_MS, topics: [{ name: topics[0]!, partitions: [{ partitionIndex: 0, replicas }] }] };
  const { responses } = await new WireClient(cluster, cluster.nodes[0]!).request(
    alterPartitionReassignmentsApi,
    0,
    request,
  );
  expectCode('A reassignment', responses[0]!.partitions[0]!, ErrorCode.NONE);
}
