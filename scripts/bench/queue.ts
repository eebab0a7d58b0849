/**
 * `npx tsx scripts/bench/queue.ts bullmq|backlog`: one worker with concurrency 100 and an empty handler works off jobs
 * of 200 bytes. Flotilla has one partition on three brokers. Redis is one server with `appendfsync always`.
 * `add` compares 100 concurrent calls of `add` with BullMQ's, and `add-ids` does so with a new id for each job.
 * `ordered` compares `orderByKey` with no order, and `baseline` compares a plain topic and group with those of another build.
 * `priorities` is like `bullmq`, and gives each job one of three priorities at random.
 * For `delayed` and `lateness`, see queue-delays.ts, and for `urgent` and `by-id`, queue-control.ts.
 */

import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Argument } from 'commander';
import { withClient } from '../../src/cli/connection-options.ts';
import { expectNone } from '../../src/client/request-error.ts';
import { createTopic } from '../../src/client/topics.ts';
import { PRIORITIES } from '../../src/kafka-protocol/job-kinds.ts';
import { produceApi } from '../../src/kafka-protocol/messages/produce.ts';
import { encodeRecordBatch } from '../../src/kafka-protocol/records.ts';
import type * as Queue from '../../src/queue/queue.d.cts';
import { ROOT } from '../../test/support/build.ts';
import { until } from '../../test/support/until.ts';
import { type BenchCluster, clusterCommand, withCluster } from './bench-cluster.ts';
import { type Figures, inTurns } from './in-turns.ts';
import { HEAP_ARGUMENTS } from './live-heap.ts';
import { rssMegabytesOf } from './machine.ts';
import { measureCallsById, measureUrgency } from './queue-control.ts';
import { againstDelayed, measureLateness } from './queue-delays.ts';
import {
  addJobs,
  BATCH_JOBS,
  CONCURRENCY,
  drainRate,
  openQueue,
  type QueueBenchOptions,
  startWorker,
  VALUE,
} from './queue-load.ts';

const IN_FLIGHT = 10;
const WARM_UP_MS = 2000;
const TOOLS = join(homedir(), '.cache/flotilla-bench/bullmq');

const command = clusterCommand('queue')
  .addArgument(
    new Argument('<comparison>').choices([
      'bullmq',
      'backlog',
      'add',
      'add-ids',
      'ordered',
      'baseline',
      'delayed',
      'lateness',
      'priorities',
      'urgent',
      'by-id',
    ]),
  )
  .option('--rounds <N>', 'runs of each side', Number, 3)
  .option('--seconds <S>', 'length of a run', Number, 4)
  .option('--jobs <N>', 'the backlog; the large one has ten times as many, and BullMQ a tenth', Number, 1_000_000)
  .option('--keys <N>', 'for ordered', Number, 1000)
  .option('--baseline <FILE>', 'for baseline: the broker to compare with')
  .option('--delayed <N>', 'for delayed: the jobs that wait', Number, 10_000_000)
  .option('--rate <N>', 'for lateness: the jobs that are due each second', Number, 1000)
  .option(
    '--lead <S>',
    'for lateness: the time to store --jobs jobs, among which the due ones are scattered',
    Number,
    60,
  )
  .parse();
const options = command.opts<QueueBenchOptions>();
let groups = 0;

async function rateOf(
  backlog: number,
  start: (handler: () => Promise<unknown>) => Promise<Pick<Queue.Worker, 'stop'>>,
): Promise<Figures> {
  let done = 0;
  const worker = await start(async () => void done++);
  await until(() => done > 0, 60_000);
  await sleep(WARM_UP_MS);
  const [before, startMs] = [done, performance.now()];
  await sleep(1000 * options.seconds);
  const rate = (1000 * (done - before)) / (performance.now() - startMs);
  await worker.stop();
  if (done >= backlog) throw new Error('The backlog ran out. Raise --jobs');
  return { 'jobs/s': rate };
}

function addRate(add: () => Promise<unknown>): Promise<Figures> {
  return rateOf(Number.POSITIVE_INFINITY, async (count) => {
    let isOver = false;
    const callers = Array.from({ length: CONCURRENCY }, async () => {
      while (!isOver) await add().then(count);
    });
    const stop = async (): Promise<void> => {
      isOver = true;
      await Promise.all(callers);
    };
    return { stop };
  });
}

function fill(cluster: BenchCluster, jobs: number): Promise<void> {
  const records = encodeRecordBatch(Array(BATCH_JOBS).fill({ timestamp: Date.now(), value: Buffer.from(VALUE) }));
  const body = { acks: -1, timeoutMs: 60_000, topicData: [{ name: 'jobs', partitionData: [{ index: 0, records }] }] };
  return withClient({ bootstrapServer: cluster.endpoints, timeout: 60 }, async (client) => {
    await createTopic(client, 'jobs', { partitions: 1 });
    const send = async (): Promise<void> => {
      for (let sent = 0; sent < jobs / IN_FLIGHT; sent += BATCH_JOBS) {
        const { responses } = await client.askLeader('jobs', 0, {
          api: produceApi,
          body,
          maxVersion: 9,
          codeOf: (response) => response.responses[0]?.partitionResponses[0]?.errorCode,
        });
        expectNone('Topic jobs', responses[0]!.partitionResponses[0]!.errorCode);
      }
    };
    await Promise.all(Array.from({ length: IN_FLIGHT }, send));
  });
}

function anyRank(): number {
  return Math.floor(Math.random() * PRIORITIES.length);
}

async function fillWithPriorities({ bootstrap: brokers }: BenchCluster, jobs: number): Promise<void> {
  await using queue = await openQueue({ brokers, topic: 'jobs' });
  await addJobs(queue, jobs, () => ({ value: VALUE, priority: PRIORITIES[anyRank()] }));
}

/** Each run has a new group, which faces the whole backlog. */
function runFlotilla({ bootstrap: brokers }: BenchCluster, backlog: number): Promise<Figures> {
  return rateOf(backlog, (handler) =>
    startWorker({ brokers, topic: 'jobs', group: `run-${groups++}`, concurrency: CONCURRENCY }, handler),
  );
}

async function againstBullmq(
  cluster: BenchCluster,
  measured: 'worker' | 'priorities' | 'add' | 'add-ids',
): Promise<void> {
  const program = join(TOOLS, 'redis-server');
  if (!existsSync(program)) execFileSync(join(ROOT, 'scripts/bench/install-bullmq.sh'), [TOOLS], { stdio: 'inherit' });
  const require = createRequire(program);
  const bullmq = require('bullmq');
  console.error(`BullMQ ${require('bullmq/package.json').version}, ${execFileSync(program, ['--version'])}`);
  const hasPriorities = measured === 'priorities';
  const connection = { host: '127.0.0.1', port: options.port + 10 };
  // A rewrite of the log would run beside the measurements.
  const settings = {
    bind: connection.host,
    port: connection.port,
    dir: cluster.directory,
    save: '',
    appendonly: 'yes',
    appendfsync: 'always',
    'auto-aof-rewrite-percentage': 0,
  };
  const redis = spawn(
    program,
    Object.entries(settings).flatMap(([name, value]) => [`--${name}`, `${value}`]),
  );
  const ended = once(redis, 'exit');
  try {
    await until(() => `${redis.stdout.read()}`.includes('Ready to accept'), 30_000);
    const runBullmq = async (): Promise<Figures> => {
      const queue = new bullmq.Queue('jobs', { connection, defaultJobOptions: { removeOnComplete: true } });
      const newJob = () => ({ name: 'job', data: VALUE, opts: hasPriorities ? { priority: 1 + anyRank() } : {} });
      while ((await queue.count()) < options.jobs / 10) await queue.addBulk(Array.from({ length: BATCH_JOBS }, newJob));
      await queue.close();
      return rateOf(options.jobs / 10, async (handler) => {
        const worker = new bullmq.Worker('jobs', handler, { connection, concurrency: CONCURRENCY });
        return { stop: () => worker.close() };
      });
    };
    if (measured === 'add' || measured === 'add-ids') {
      let ids = 0;
      const newId = (): string | undefined => (measured === 'add-ids' ? `order-${ids++}` : undefined);
      return await inTurns(options.rounds, {
        BullMQ() {
          const queue = new bullmq.Queue(`run-${groups++}`, { connection });
          return addRate(() => queue.add('job', VALUE, { jobId: newId() })).finally(() => queue.close());
        },
        async Flotilla() {
          const queue = await openQueue({ brokers: cluster.bootstrap, topic: 'jobs' });
          return addRate(() => queue.add({ id: newId(), value: VALUE })).finally(queue.close);
        },
      });
    }
    await (hasPriorities ? fillWithPriorities : fill)(cluster, options.jobs);
    await inTurns(options.rounds, { BullMQ: runBullmq, Flotilla: () => runFlotilla(cluster, options.jobs) });
  } finally {
    redis.kill('SIGKILL');
    await ended;
  }
}

async function withBacklog(cluster: BenchCluster, jobs: number): Promise<Record<string, () => Promise<Figures>>> {
  await fill(cluster, jobs);
  return {
    [`${jobs} jobs`]: async () => ({
      ...(await runFlotilla(cluster, jobs)),
      'MB of the largest broker': Math.max(...rssMegabytesOf(cluster.pids())),
    }),
  };
}

function againstLargerBacklog(small: BenchCluster): Promise<void> {
  return withCluster({ ...options, port: options.port + 10 }, async (large) =>
    inTurns(options.rounds, {
      ...(await withBacklog(small, options.jobs)),
      ...(await withBacklog(large, 10 * options.jobs)),
    }),
  );
}

/** The topic has no delays, so that the unordered group takes the fastest path. */
async function againstOrdered({ endpoints, bootstrap: brokers }: BenchCluster): Promise<void> {
  await withClient({ bootstrapServer: endpoints, timeout: 60 }, (client) => createTopic(client, 'jobs'));
  const queue = await openQueue({ brokers, topic: 'jobs' });
  await addJobs(queue, options.jobs, () => ({ key: `user-${Math.floor(Math.random() * options.keys)}`, value: VALUE }));
  await queue.close();
  const run = (orderByKey: boolean) => () =>
    drainRate({ brokers, topic: 'jobs', group: `run-${groups++}`, orderByKey }, options.jobs);
  await inTurns(options.rounds, { unordered: run(false), [`in order of ${options.keys} keys`]: run(true) });
}

function againstBaseline(current: BenchCluster): Promise<void> {
  if (options.baseline === undefined) throw new Error('Name the other broker with --baseline');
  return withCluster({ main: options.baseline, port: options.port + 10 }, async (baseline) => {
    for (const cluster of [baseline, current]) await fill(cluster, options.jobs);
    const run =
      ({ bootstrap: brokers }: BenchCluster) =>
      () =>
        drainRate({ brokers, topic: 'jobs', group: `run-${groups++}` }, options.jobs);
    await inTurns(options.rounds, { baseline: run(baseline), current: run(current) });
  });
}

const nodeArguments = command.args[0] === 'delayed' ? HEAP_ARGUMENTS : [];
const COMPARISONS: Record<string, (cluster: BenchCluster) => Promise<void>> = {
  bullmq: (cluster) => againstBullmq(cluster, 'worker'),
  add: (cluster) => againstBullmq(cluster, 'add'),
  'add-ids': (cluster) => againstBullmq(cluster, 'add-ids'),
  priorities: (cluster) => againstBullmq(cluster, 'priorities'),
  urgent: (cluster) => measureUrgency(cluster, options),
  'by-id': (cluster) => measureCallsById(cluster, options),
  ordered: againstOrdered,
  baseline: againstBaseline,
  delayed: (empty) =>
    withCluster({ ...options, nodeArguments, port: options.port + 10 }, (full) => againstDelayed(empty, full, options)),
  lateness: (cluster) => measureLateness(cluster, options),
  backlog: againstLargerBacklog,
};
await withCluster({ ...options, nodeArguments }, COMPARISONS[command.args[0]!]!);
