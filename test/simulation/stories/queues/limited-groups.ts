/** The pause, the rate limit and the concurrency of a whole group, as the handlers of production workers see them. */
import { setGroupPaused } from '../../../../src/client/admin/group-limits.ts';
import { movePartitions } from '../../../../src/client/admin/move-partitions.ts';
import { CONSUMER_OFFSETS_TOPIC } from '../../../../src/kafka-protocol/internal-topics.ts';
import type { Job } from '../../../../src/queue/queue.d.cts';
import { QUEUE_GROUP } from '../../cluster/queues/queue-plan.ts';
import { type ProcessOptions, WorkerProcess } from '../../cluster/queues/worker-process.ts';
import { recover } from '../../cluster/recovery-operator.ts';
import type { SimulatedNode } from '../../cluster/simulated-node.ts';
import { Violation } from '../../raft-oracle.ts';
import { formBackedUpCluster, newestPoint } from '../backed-up-stage.ts';
import { clientOf, expectSame } from '../recovery/recovery-stage.ts';
import { StoryCluster } from '../story-cluster.ts';
import { JOBS, QueueStage, STEP_MS } from './queue-stage.ts';
import { restoreInto } from './recovered-queues.ts';
import { WorkerStage } from './worker-stage.ts';

/** One delivery may take this much longer than another to reach its handler. */
const JITTER_MS = 10;

type Options = Partial<ProcessOptions>;

/** Workers that check the group's limits at each start. No job may start twice. */
class Fleet {
  readonly starts: { readonly atMs: number; readonly partition: number; readonly offset: number }[] = [];
  readonly processes: WorkerProcess[] = [];
  readonly #cluster: StoryCluster;
  readonly #options: Options;
  #running = 0;

  static async start(cluster: StoryCluster, workers: number, options: Options, jobMs = 0): Promise<Fleet> {
    const fleet = new Fleet(cluster, options);
    for (let count = 0; count < workers; count++) {
      const process = new WorkerProcess(cluster.client.options);
      fleet.processes.push(process);
      await cluster.step(process.start({ topic: JOBS, ...options }, (job) => fleet.#run(job, process.sleep(jobMs))));
    }
    await cluster.time.runFor(500);
    return fleet;
  }

  private constructor(cluster: StoryCluster, options: Options) {
    this.#cluster = cluster;
    this.#options = options;
  }

  untilStarts(count: number, limitMs = STEP_MS): Promise<void> {
    return this.#cluster.until(
      () => this.starts.length >= count,
      limitMs,
      `${count} jobs do not start in ${limitMs} ms`,
    );
  }

  /** An idle worker repeats its fetch at each of the three leaders every 2 s, and sends heartbeats. */
  async expectIdleFor(ms: number): Promise<void> {
    const before = this.starts.length;
    for (const process of this.processes) process.requests = 0;
    await this.#cluster.step(this.#cluster.client.sleep(ms));
    expectSame('The starts', this.starts.length, before);
    const requests = Math.max(...this.processes.map((each) => each.requests));
    if (requests > 5 + ms / 400)
      throw new Violation(`A worker that has to wait makes ${requests} requests in ${ms} ms`);
    expectSame(
      'The reports',
      this.processes.flatMap(({ problems }) => problems),
      [],
    );
  }

  async #run({ partition, offset, attempt }: Job, work: Promise<void>): Promise<void> {
    const { rateLimit, groupConcurrency } = this.#options;
    const atMs = this.#cluster.time.now;
    const fail = (what: string): void => this.#cluster.fail(new Violation(what));
    if (attempt > 1 || this.starts.some((each) => each.partition === partition && each.offset === offset))
      fail(`Offset ${offset} of partition ${partition} starts again`);
    if (rateLimit) {
      const sinceMs = atMs - (this.starts.at(-rateLimit.max)?.atMs ?? Number.NEGATIVE_INFINITY);
      if (sinceMs < rateLimit.perMs - JITTER_MS) fail(`${rateLimit.max + 1} jobs start in ${Math.round(sinceMs)} ms`);
    }
    this.starts.push({ atMs, partition, offset });
    if (++this.#running > (groupConcurrency || Number.POSITIVE_INFINITY)) fail(`${this.#running} jobs run at once`);
    await work;
    this.#running--;
  }
}

export async function rateThroughFailovers(seed: number): Promise<void> {
  const stage = await WorkerStage.form(seed);
  const fleet = await Fleet.start(stage.cluster, 2, { concurrency: 5, rateLimit: { max: 6, perMs: 4000 } });
  await stage.add(42);
  await causeFailovers(stage, () => fleet.untilStarts(fleet.starts.length + 1, 10_000));
  await stage.untilFinished();
}

export async function concurrencyThroughFailovers(seed: number): Promise<void> {
  const stage = await WorkerStage.form(seed);
  const fleet = await Fleet.start(stage.cluster, 2, { concurrency: 5, groupConcurrency: 4 }, 4000);
  await stage.add(28);
  await causeFailovers(stage, () => fleet.untilStarts(fleet.starts.length + 1, 10_000));
  await stage.untilFinished();
}

/** Each fault strikes just after a start, while other permits are on their way. */
async function causeFailovers(stage: WorkerStage, nextStart: () => Promise<void>): Promise<void> {
  const { cluster } = stage;
  const { nodes, random, network } = cluster;
  const strike = async (leader: SimulatedNode, coordinator: SimulatedNode, fault: () => void): Promise<void> => {
    await cluster.moveLeader(JOBS, leader);
    await cluster.moveLeader(CONSUMER_OFFSETS_TOPIC, coordinator);
    await nextStart();
    await stage.wait(random.below(5));
    fault();
    await stage.wait(3000);
    network.heal();
    for (const node of nodes) if (node.state === 'down') node.start();
    await cluster.until(() => nodes.every(({ isReady }) => isReady), STEP_MS, 'A broker does not return');
  };
  const [first, second] = nodes as [SimulatedNode, SimulatedNode];
  await strike(first, second, () => first.crash(random, true));
  await strike(first, second, () => second.crash(random, true));
  await strike(first, first, () => first.crash(random, true));
  await strike(first, second, () => cluster.isolate(second));
  await cluster.moveLeader(JOBS, first);
  await nextStart();
  await cluster.step(movePartitions(clientOf(cluster), JOBS, [{ partitionIndex: 0, replicas: [2, 3] }]));
}

/** One partition gets the whole rate, and so do three. Consecutive seeds have workers that watch and that wait. */
export async function rateIsNotWasted(seed: number): Promise<void> {
  const stage = await WorkerStage.form(seed);
  const options = { concurrency: seed % 2 === 1 ? 1 : 10, rateLimit: { max: 30, perMs: 1000 } };
  const fleet = await Fleet.start(stage.cluster, 3, options, 10);
  for (const partition of [1, undefined]) {
    await stage.add(90, 'good', partition);
    await stage.untilFinished(2500);
    await fleet.expectIdleFor(1000);
  }
}

/** A limit of one job at a time, and two partitions that share a leader. */
export async function partitionsTakeTurns(seed: number): Promise<void> {
  const stage = await WorkerStage.form(seed);
  const { cluster } = stage;
  const sibling = cluster.nodes.find(({ brokerId }) => brokerId === stage.leaders[1]!.leader)!;
  await cluster.moveLeader(JOBS, sibling);
  const fleet = await Fleet.start(cluster, 1, { concurrency: seed % 2 === 1 ? 1 : 6, groupConcurrency: 1 }, 20);
  await stage.add(45);
  await fleet.untilStarts(15, 1500);
  for (const partition of [0, 1, 2]) {
    const count = fleet.starts.filter((each) => each.partition === partition).length;
    if (count < 3) throw new Violation(`Partition ${partition} gets ${count} of the first 15 starts`);
  }
}

/** Neither a pause nor a full window costs the workers anything, and a new leader or worker ends neither. */
export async function pausedGroup(seed: number): Promise<void> {
  const stage = await WorkerStage.form(seed);
  const { cluster } = stage;
  const pause = (isPaused: boolean) => cluster.step(setGroupPaused(clientOf(cluster), QUEUE_GROUP, isPaused));
  const options = { concurrency: seed % 2 === 1 ? 1 : 10, rateLimit: { max: 4, perMs: 60_000 } };
  await pause(true);
  const fleet = await Fleet.start(cluster, 2, options);
  const notices = fleet.processes.map(({ problems }) => problems.splice(0).map((line) => line.includes('is paused')));
  expectSame('The notices of the workers at their start', notices, [[true], [true]]);
  await stage.add(9);
  await cluster.moveLeader(JOBS, cluster.nodes.find((node) => node !== cluster.leaderOf(JOBS))!);
  await stage.wait(1000);
  await fleet.expectIdleFor(4000);
  expectSame('The starts of a paused group', fleet.starts.length, 0);
  await pause(false);
  await fleet.untilStarts(4, 300);
  await stage.wait(300);
  await fleet.expectIdleFor(4000);
}

/** The end of a pause does not wait for the end of a fetch, also in a group without limits. */
export async function resumedGroup(seed: number): Promise<void> {
  const stage = await WorkerStage.form(seed);
  const { cluster } = stage;
  const fleet = await Fleet.start(cluster, 1, { concurrency: 3 });
  for (const count of [3, 6]) {
    await cluster.step(setGroupPaused(clientOf(cluster), QUEUE_GROUP, true));
    await stage.add(3);
    await fleet.expectIdleFor(1500);
    await cluster.step(setGroupPaused(clientOf(cluster), QUEUE_GROUP, false));
    await fleet.untilStarts(count, 100);
  }
}

/** The job that a crashed worker leaves behind gets its last attempt, although a backlog wants every permit. */
export async function suspectInLimitedGroup(seed: number): Promise<void> {
  const stage = await WorkerStage.form(seed);
  const options = { concurrency: 3, attempts: 2, rateLimit: { max: 2, perMs: 1000 } };
  await stage.add(60, 'good', 0);
  await stage.start(options, (_, process) => process.crash());
  let hasRun = false;
  await stage.start(options, ({ isLastAttempt }) => {
    hasRun ||= isLastAttempt;
  });
  await stage.cluster.until(() => hasRun, 8000, 'A suspect waits for the backlog');
}

/** What the group has used of its rate is in the backup. */
export async function rateAfterRestore(seed: number): Promise<void> {
  const { cluster, backup } = await formBackedUpCluster(seed, {}, 1000);
  const stage = await new QueueStage(cluster).open({}, {});
  await stage.add(5);
  await (await Fleet.start(cluster, 1, { concurrency: 5, rateLimit: { max: 3, perMs: 60_000 } })).untilStarts(3);
  await cluster.time.runFor(2500);
  expectSame('The gaps of the point', newestPoint(backup).point.gaps, []);

  const heir = await restoreInto(new StoryCluster(seed + 1), backup);
  const fleet = await Fleet.start(heir.cluster, 1, { concurrency: 5, rateLimit: { max: 4, perMs: 60_000 } });
  await fleet.untilStarts(1);
  await heir.cluster.time.runFor(2000);
  expectSame('The starts that one more permit allows', fleet.starts.length, 1);
}

/** No job starts without a coordinator, and doctor says so. The one that a recovery creates enforces the limits again. */
export async function limitsAfterRecovery(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed, undefined, { 'offsets.topic.replication.factor': '1' });
  await cluster.form();
  const stage = await new QueueStage(cluster).open({}, {});
  const lost = cluster.leaderOf(CONSUMER_OFFSETS_TOPIC)!;
  await cluster.moveLeader(JOBS, cluster.nodes.find((node) => node !== lost)!);
  const options = { concurrency: 5, groupConcurrency: 2, rateLimit: { max: 3, perMs: 1000 } };
  const fleet = await Fleet.start(cluster, 2, options, 500);
  await stage.add(12);
  await fleet.untilStarts(4);
  cluster.ignoreHistory();
  lost.wipe(cluster.random);
  await cluster.time.runFor(200);
  const before = fleet.starts.length;
  await stage.untilFinding('queue-limits-unavailable');
  expectSame('The starts without a coordinator', fleet.starts.length, before);
  await cluster.step(recover(cluster.client, [lost.brokerId]));
  await stage.untilFinished(12);
  await stage.expectNoFinding('queue-limits-unavailable');
}
