/**
 * Worker processes of `flotilla/queue` that share one partition. Jobs are numbered, and every hundredth always throws.
 * In a scheduled queue, the jobs run in the order of their keys, and every seventh is delayed.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { createClient } from '../../../src/cli/connection-options.ts';
import { alterConfigs } from '../../../src/client/configs.ts';
import { readPartitions } from '../../../src/client/consumer/read-partitions.ts';
import type { KafkaClient } from '../../../src/client/kafka-client.ts';
import type { OutgoingRecord } from '../../../src/client/outgoing-record.ts';
import { Producer } from '../../../src/client/producer.ts';
import { createTopic } from '../../../src/client/topics.ts';
import { describeShareGroupOffsetsApi } from '../../../src/kafka-protocol/messages/share-group-offsets.ts';
import { RUN_AT_HEADER } from '../../../src/kafka-protocol/run-at-header.ts';
import type { ClusterLayout } from '../../support/cluster-layout.ts';
import { until } from '../../support/until.ts';
import { checkJobRuns, type JobRun, type ScheduledJob } from '../checker/check-job-runs.ts';

export const QUEUE = {
  topic: 'jobs',
  group: 'workers',
  concurrency: 20,
  attempts: 5,
  backoffMs: 200,
  deadLetterTopic: 'dlq.jobs',
};
const TIMEOUT_MS = 120_000;
/** A prime, so that the failing and the delayed jobs are spread over all keys. */
const KEYS = 499;
const DELAY_MAX_MS = 8_000;
/** A job is done when its run has reached the pipe. The worker stops when its input ends. */
const PROGRAM = `
  const { startWorker } = require('node:module').createRequire(process.cwd() + '/app.js')('flotilla/queue');
  startWorker({ ...JSON.parse(process.argv[1]), onError() {} }, async ({ value }) => {
    const startMs = Date.now();
    await new Promise((resolve) => setTimeout(resolve, 50));
    if (Number(value) % 100 === 0) throw new Error('This job always fails');
    const run = JSON.stringify({ job: Number(value), startMs, endMs: Date.now() });
    await new Promise((resolve) => process.stdout.write(run + '\\n', resolve));
  }).then((worker) => process.stdin.resume().on('end', worker.stop));`;

export class JobQueue {
  readonly done = new Set<number>();
  added = 0;
  repeated = 0;
  readonly #cluster: ClusterLayout;
  readonly #project: string;
  readonly #client: KafkaClient;
  readonly #workers: ChildProcess[] = [];
  readonly #failures: string[] = [];
  readonly #runs: JobRun[] = [];
  /** By number. Undefined unless the queue is scheduled. */
  #scheduled: ScheduledJob[] | undefined;
  #producer: Producer | undefined;

  /** The workers import the package from the folder `project`. */
  constructor(cluster: ClusterLayout, project = cluster.root) {
    this.#cluster = cluster;
    this.#project = project;
    this.#client = createClient({ bootstrapServer: cluster.endpoints, timeout: TIMEOUT_MS / 1000 });
  }

  async start(workers: number): Promise<void> {
    await createTopic(this.#client, QUEUE.topic, { partitions: 1, replicationFactor: 3 });
    this.#producer = await Producer.open(this.#client, QUEUE.topic);
    while (this.#workers.length < workers) this.#spawn();
  }

  /** Turns on delays and order by key. To be called before the first job is added. */
  async schedule(): Promise<void> {
    const enabled = (name: string) => [{ name, value: 'true' }];
    await alterConfigs(this.#client, { kind: 'topic', name: QUEUE.topic }, enabled('delayed.delivery.enable'));
    await alterConfigs(this.#client, { kind: 'group', name: QUEUE.group }, enabled('share.key.ordering.enable'));
    this.#scheduled = [];
  }

  async add(length: number): Promise<void> {
    await this.#producer!.send(Array.from({ length }, () => this.#nextRecord()));
  }

  /** Kills the oldest worker, and starts another. */
  replaceWorker(): void {
    this.#workers.shift()!.kill('SIGKILL');
    this.#spawn();
  }

  /** Waits until the group has no lag and the workers have exited by themselves. Returns what went wrong. */
  async finish(): Promise<string[]> {
    await until(async () => (await this.#startOffset()) === this.added, TIMEOUT_MS, 500);
    const running = this.#workers.filter(({ exitCode }) => exitCode === null);
    for (const { stdin } of running) stdin!.end();
    await Promise.all(running.map((worker) => once(worker, 'close', { signal: AbortSignal.timeout(TIMEOUT_MS) })));
    const dead = new Set<number>();
    const range = { topic: QUEUE.deadLetterTopic, partition: 0, from: 0, to: Number.MAX_SAFE_INTEGER };
    for await (const { records } of readPartitions(this.#client, [range]))
      for (const { value } of records) dead.add(Number(Buffer.from(value!)));
    const jobs = [...Array(this.added).keys()];
    const wrong = {
      'good jobs were not done': jobs.filter((job) => job % 100 !== 0 && !this.done.has(job)),
      'good jobs have a dead letter': jobs.filter((job) => job % 100 !== 0 && dead.has(job)),
      'bad jobs have no dead letter': jobs.filter((job) => job % 100 === 0 && !dead.has(job)),
      ...(this.#scheduled && checkJobRuns(this.#scheduled, this.#runs)),
    };
    for (const [what, found] of Object.entries(wrong))
      if (found.length > 0) this.#failures.push(`${found.length} ${what}, such as ${found[0]}`);
    return this.#failures;
  }

  close(): void {
    for (const worker of this.#workers) worker.kill('SIGKILL');
    this.#client.close();
  }

  #nextRecord(): OutgoingRecord {
    const job = this.added++;
    const record = { timestamp: Date.now(), value: Buffer.from(`${job}`.padEnd(200)) };
    if (this.#scheduled === undefined) return record;
    const [key, isDelayed] = [`${job % KEYS}`, job % 7 === 0];
    const dueMs = record.timestamp + (isDelayed ? (job * KEYS) % DELAY_MAX_MS : 0);
    this.#scheduled.push({ key, dueMs });
    const headers = isDelayed ? [{ key: RUN_AT_HEADER, value: Buffer.from(`${dueMs}`) }] : [];
    return { ...record, key: Buffer.from(key), headers };
  }

  async #startOffset(): Promise<number | undefined> {
    const { groups } = await this.#client.askCoordinator(QUEUE.group, {
      api: describeShareGroupOffsetsApi,
      body: { groups: [{ groupId: QUEUE.group, topics: null }] },
    });
    return groups[0]?.topics[0]?.partitions[0]?.startOffset;
  }

  #spawn(): void {
    const options = JSON.stringify({ ...QUEUE, brokers: this.#cluster.bootstrap });
    const worker = spawn(process.execPath, ['-e', PROGRAM, options], { cwd: this.#project });
    let errors = '';
    worker.stderr.on('data', (text) => {
      errors += text;
    });
    worker.on('close', (code) => code && this.#failures.push(`A worker has exited with code ${code}: ${errors}`));
    createInterface({ input: worker.stdout }).on('line', (line) => {
      const run = JSON.parse(line) as JobRun;
      this.#runs.push(run);
      if (this.done.has(run.job)) this.repeated++;
      this.done.add(run.job);
    });
    this.#workers.push(worker);
  }
}
