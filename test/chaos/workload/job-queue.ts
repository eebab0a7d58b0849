/**
 * Worker processes of `flotilla/queue` that share one partition. Jobs are numbered, and every hundredth always throws.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { createClient } from '../../../src/cli/connection-options.ts';
import type { KafkaClient } from '../../../src/client/kafka-client.ts';
import { Producer } from '../../../src/client/producer.ts';
import { readPartitions } from '../../../src/client/read-partitions.ts';
import { createTopic } from '../../../src/client/topics.ts';
import { describeShareGroupOffsetsApi } from '../../../src/kafka-protocol/messages/share-group-offsets.ts';
import type { ClusterLayout } from '../../support/cluster-layout.ts';
import { until } from '../../support/until.ts';

export const QUEUE = {
  topic: 'jobs',
  group: 'workers',
  concurrency: 20,
  attempts: 5,
  backoffMs: 200,
  deadLetterTopic: 'dlq.jobs',
};
const TIMEOUT_MS = 120_000;
/** A job is done when its number has reached the pipe. The worker stops when its input ends. */
const PROGRAM = `
  const { startWorker } = require('node:module').createRequire(process.cwd() + '/app.js')('flotilla/queue');
  startWorker({ ...JSON.parse(process.argv[1]), onError() {} }, async ({ value }) => {
    await new Promise((resolve) => setTimeout(resolve, 50));
    if (Number(value) % 100 === 0) throw new Error('This job always fails');
    await new Promise((resolve) => process.stdout.write(Number(value) + '\\n', resolve));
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

  async add(length: number): Promise<void> {
    await this.#producer!.send(
      Array.from({ length }, () => ({ timestamp: Date.now(), value: Buffer.from(`${this.added++}`.padEnd(200)) })),
    );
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
    };
    for (const [what, found] of Object.entries(wrong))
      if (found.length > 0) this.#failures.push(`${found.length} ${what}, such as ${found[0]}`);
    return this.#failures;
  }

  close(): void {
    for (const worker of this.#workers) worker.kill('SIGKILL');
    this.#client.close();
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
      if (this.done.has(Number(line))) this.repeated++;
      this.done.add(Number(line));
    });
    this.#workers.push(worker);
  }
}
