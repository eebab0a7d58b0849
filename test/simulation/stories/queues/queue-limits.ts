/** Share groups at the limits of locks, waiting records, retention and disk space. */
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { DEAD_LETTERS } from '../../cluster/queues/queue-plan.ts';
import { expectSame } from '../recovery/recovery-stage.ts';
import { StoryCluster } from '../story-cluster.ts';
import { ENABLED, JOBS, QueueStage, STEP_MS } from './queue-stage.ts';

/** One job is renewed while far more jobs than the limit on locks pass it. Then failing jobs fill the queue. */
export async function longJob(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed, undefined, { 'group.share.partition.max.waiting.records': '3' });
  const stage = await QueueStage.form(cluster, { lockMs: 1_000, backoffMs: 3_000 });
  const [slow, other] = [await stage.newMember(), await stage.newMember()];
  await stage.add(304);
  const long = await stage.take(slow, [0]);
  for (let first = 1; first <= 300; first += 75) {
    await stage.work(
      Array.from({ length: 75 }, (_, at) => first + at),
      'accept',
    );
    await cluster.time.runFor(600);
    await stage.acknowledge(slow, long, 'renew');
  }
  await stage.acknowledge(other, await stage.take(other, [301, 302]), 'release');
  await stage.expectCounts({ waiting: 1, running: 1, delayed: 2, accepted: 300 });
  const foreign = await cluster.step(other.acknowledge([[long[0]!, 'accept']]));
  expectSame("The errors of accepting another member's job", foreign.errors, [ErrorCode.INVALID_RECORD_STATE]);

  // The long job's lock expires, so that it waits too.
  await stage.untilFinding('queue-full-of-retries');
  await stage.takeNothing(other);
  await stage.work([301, 302, 303], 'accept');
  await stage.expectNoFinding('queue-full-of-retries');
  await stage.work([0], 'accept');
}

/** Doctor warns in time, and its advice saves the jobs. Jobs that retention does delete are counted. */
export async function queueNearRetention(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed, undefined, { 'log.retention.check.interval.ms': '500' });
  const stage = await QueueStage.form(cluster);
  const code = 'queue-near-retention';
  await cluster.configure(JOBS, { 'retention.ms': '12000' });
  await stage.add(4);
  await stage.work([0], 'accept');
  await stage.expectNoFinding(code);
  const { command } = await stage.untilFinding(code);
  await stage.follow(command?.replace('MS', '600000').replace('BYTES', '-1'));
  await stage.expectNoFinding(code);
  await cluster.time.runFor(5_000);
  await stage.work([1], 'release');
  await cluster.configure(JOBS, { 'retention.ms': '1000', 'retention.unfinished.ms': '0' });
  await stage.untilFinished(4);
  await stage.expectCounts({ waiting: 0, accepted: 1, deleted: 3 });
  await stage.expectNoFinding(code);
}

/** Finished jobs are deleted on time, and unfinished ones only after retention.unfinished.ms. */
export async function retentionWaitsForJobs(seed: number): Promise<void> {
  // The time that the topic grants needs none of the bytes that a broker keeps for expired jobs.
  const properties = { 'log.retention.check.interval.ms': '500', 'group.share.retention.hold.bytes': '0' };
  const cluster = new StoryCluster(seed, undefined, properties);
  const stage = await QueueStage.form(cluster);
  // Each job fills a segment.
  await cluster.configure(JOBS, { 'segment.bytes': '8192' });
  for (let count = 0; count < 3; count++) await stage.add(1, 6_000);
  await stage.work([0], 'accept');
  await cluster.configure(JOBS, { 'retention.ms': '1000', 'retention.unfinished.ms': '20000' });
  await cluster.time.runFor(4_000);
  expectSame('The start of the log', cluster.machinesOf(JOBS)[0]!.log.startOffset, 1);
  await stage.expectNoFinding('queue-near-retention');
  await stage.work([1], 'accept');
  await stage.untilFinding('queue-near-retention');
  await stage.untilFinished(3);
  await stage.expectCounts({ accepted: 2, deleted: 1 });
}

/** Before the first share group, all jobs are unfinished. Dead letters wait for no group. */
export async function retentionWaitsForFirstGroup(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed, undefined, { 'log.retention.check.interval.ms': '500' });
  const retention = { 'retention.ms': '1000', 'retention.unfinished.ms': '10000' };
  const starts = (): number[] => [JOBS, DEAD_LETTERS].map((topic) => cluster.machinesOf(topic)[0]!.log.startOffset);
  await cluster.form();
  const stage = await new QueueStage(cluster).open({}, retention);
  await cluster.createTopic(DEAD_LETTERS, [ENABLED]);
  await cluster.configure(DEAD_LETTERS, retention);
  await stage.add(1);
  await cluster.append(DEAD_LETTERS, Buffer.from('letter'), STEP_MS, 'The letter is not acknowledged');
  await cluster.time.runFor(4_000);
  expectSame('The starts of the jobs and of the dead letters', starts(), [0, 1]);
  await stage.expectNoFinding('queue-near-retention');
  await stage.untilFinding('queue-near-retention');
  await cluster.until(() => starts()[0] === 1, STEP_MS, 'The job is kept for good');
}

/** Workers go on while all disks are full, and only the dead letters wait for space. */
export async function queueOnFullDisks(seed: number): Promise<void> {
  const cluster = new StoryCluster(seed);
  const stage = await QueueStage.form(cluster, { deadLetters: 'copies' });
  await cluster.createTopic(DEAD_LETTERS, [ENABLED]);
  await stage.add(3);
  await stage.work([0], 'accept');
  for (const { disk } of cluster.nodes) disk.capacityBytes = disk.usedBytes + 32 * 1024;
  await cluster.until(() => cluster.nodes.every(({ driver }) => driver!.diskFull), STEP_MS, 'The disks are not full');
  await cluster.time.runFor(1_000);
  await stage.work([1], 'reject');
  await stage.work([2], 'accept');
  await stage.untilFinding('dead-letters-stalled');
  for (const { disk } of cluster.nodes) disk.capacityBytes = 2 ** 40;
  await stage.untilFinished(3);
  await stage.expectLetters([1]);
}
