/**
 * The production worker has a backlog in two partitions when a lasting fault begins. The victim leads the first
 * partition, the dead-letter topic and the group, and sometimes the metadata. Consecutive seeds go through the faults.
 */
import { CONSUMER_OFFSETS_TOPIC } from '../../../../src/kafka-protocol/internal-topics.ts';
import { RejectJobError } from '../../../../src/queue/job-errors.ts';
import { QueueWorker } from '../../../../src/queue/queue-worker.ts';
import { METADATA_GROUP_ID } from '../../../../src/std/brands.ts';
import { type FaultScene, HELD_FAULTS } from '../../cluster/progress/held-faults.ts';
import { DEAD_LETTERS, QUEUE_GROUP } from '../../cluster/queues/queue-plan.ts';
import { Violation } from '../../raft-oracle.ts';
import { StoryCluster } from '../story-cluster.ts';
import { JOBS, QueueStage, STEP_MS } from './queue-stage.ts';

const PAUSE_MAX_MS = 5_000;
/** A dead letter that is on its way to a silent broker is only sent again after about 5 s. */
const LETTER_EXTRA_MS = 2_000;
const JOB_MS = 400;
const BACKLOG = 1_000;

interface Fault {
  begin(scene: FaultScene, cluster: StoryCluster): unknown;
  readonly flushMs?: number;
  /** For faults that leave no healthy majority. */
  readonly pauseMaxMs?: number;
}

const FAULTS = Object.entries<Fault>({
  vanished: {
    begin({ victim }, cluster) {
      cluster.isolate(victim);
      cluster.clients.block(victim.brokerId);
    },
  },
  killed: { begin: ({ victim, random }) => victim.crash(random, false) },
  frozen: { begin: ({ victim }) => victim.pause() },
  rollingRestart: {
    async begin({ victim, others }, { client }) {
      for (const node of [victim, ...others]) {
        await node.stop();
        node.start();
        await client.sleep(3_000);
      }
    },
  },
  lostPackets: {
    begin(_, { clients }) {
      clients.latencyMs = (random) => (random.chance(0.05) ? 200 : 0.5);
    },
  },
  ...HELD_FAULTS,
  verySlowBroker: { ...HELD_FAULTS.slowBroker, flushMs: 5_000 },
  slowDisks: { ...HELD_FAULTS.slowDisks, flushMs: 1_700, pauseMaxMs: 20_000 },
  deadAndSlow: { ...HELD_FAULTS.deadAndSlow, flushMs: 2_000, pauseMaxMs: 60_000 },
});

export async function workerUnderFault(seed: number): Promise<void> {
  const [name, { begin, flushMs = 1_000, pauseMaxMs = PAUSE_MAX_MS }] = FAULTS.at((seed - 1) % FAULTS.length)!;
  const cluster = new StoryCluster(seed);
  const stage = new QueueStage(cluster);
  const { time, random, network, nodes } = cluster;
  await cluster.form();
  await cluster.createTopic(JOBS);
  await stage.add(BACKLOG);
  await stage.addPartition(BACKLOG);
  const worker = await cluster.step(startWorker(cluster));
  const victim = stage.leader;
  for (const topic of [CONSUMER_OFFSETS_TOPIC, DEAD_LETTERS]) await cluster.moveLeader(topic, victim);
  const controller = nodes.map(({ driver }) => driver!.get(METADATA_GROUP_ID)!).find(({ isReady }) => isReady)!;
  await cluster.step(controller.transferLeadership(random.pick([victim, ...nodes]).driver!.brokerId));

  const progress = watchProgress(cluster);
  await cluster.until(() => progress.size === 4, STEP_MS, 'The worker does not start on both partitions');
  await time.runFor(random.below(JOB_MS));
  const beganMs = time.now;
  begin({ time, random, network, victim, others: nodes.filter((node) => node !== victim), flushMs }, cluster);
  while (time.now < beganMs + 2 * pauseMaxMs) {
    await cluster.step(cluster.client.sleep(100));
    for (const [what, { atMs }] of progress) {
      const limitMs = pauseMaxMs + (what.startsWith('dead') ? LETTER_EXTRA_MS : 0);
      if (time.now - Math.max(atMs, beganMs) > limitMs)
        throw new Violation(`With the fault ${name}, the count of ${what} stands still for ${limitMs} ms`);
    }
  }
  await cluster.settle(worker.stop(), STEP_MS, `With the fault ${name}, the worker does not stop`);
}

/** It rejects every other job. */
function startWorker({ time, random, nodes, clients, client }: StoryCluster): ReturnType<typeof QueueWorker.start> {
  const brokers = nodes.map(({ brokerId, port }) => `broker-${brokerId}:${port}`);
  return QueueWorker.start(
    { brokers, topic: JOBS, group: QUEUE_GROUP, concurrency: 6, deadLetterTopic: DEAD_LETTERS },
    async ({ offset }) => {
      await client.sleep(JOB_MS);
      if (offset % 2 === 1) throw new RejectJobError();
    },
    { clock: time, timers: time, random: random.fork(), connect: ({ port }) => clients.connect(port) },
  );
}

/** When each partition's totals of accepted and of dead jobs last rose. */
function watchProgress({ oracle, time }: StoryCluster): ReadonlyMap<string, { readonly atMs: number }> {
  const progress = new Map<string, { count: number; atMs: number }>();
  oracle.onApplied = (groupId, { shares }) => {
    for (const total of ['accepted', 'dead'] as const) {
      const what = `${total} jobs in Raft group ${groupId}`;
      const count = shares.groups.get(QUEUE_GROUP)?.totals[total] ?? 0;
      if (count > (progress.get(what)?.count ?? 0)) progress.set(what, { count, atMs: time.now });
    }
  };
  return progress;
}
