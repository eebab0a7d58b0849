/**
 * `npx tsx scripts/bench/forgotten-producers.ts`: a service leaks kafkajs producers, while a long-lived producer
 * and new ones write without retries. Exits with 1 if a send fails, their records are not stored once, or doctor
 * misses a broker.
 */
import { type ChildProcess, fork, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import kafkajs, { type Producer } from 'kafkajs';
import type { Diagnosis } from '../../src/client/operations/diagnose-cluster.ts';
import { builtFile } from '../../test/support/build.ts';
import { createTopic } from '../../test/support/clients/raw-client.ts';
import { type BenchCluster, clusterCommand, withCluster } from './bench-cluster.ts';
import type { ServiceTask } from './forgetful-service.ts';

/** A producer has up to two connections, and a process may have only 20,000 descriptors. */
const PRODUCERS_PER_PROCESS = 7500;
const PAUSE_MS = 500;
const FINAL_ROUNDS = 10;

const options = clusterCommand('forgotten-producers')
  .option('--producers <N>', 'forgotten producers', Number, 30_000)
  .option('--limit <N>', 'max.connections, for a smaller run', Number)
  .parse()
  .opts<{ producers: number; limit?: number; port: number; main: string }>();

class Bystanders {
  readonly durationsMs: number[] = [];
  failures = 0;
  readonly #brokers: string[];
  readonly #lasting: Producer;

  constructor(brokers: string[]) {
    this.#brokers = brokers;
    this.#lasting = this.#create('billing');
  }

  async round(): Promise<void> {
    const fresh = this.#create('reports');
    await Promise.all([this.#send(this.#lasting), this.#send(fresh)]);
    await fresh.disconnect();
    await sleep(PAUSE_MS);
  }

  close(): Promise<void> {
    return this.#lasting.disconnect();
  }

  #create(clientId: string): Producer {
    const config = { brokers: this.#brokers, clientId, logLevel: kafkajs.logLevel.NOTHING, retry: { retries: 0 } };
    return new kafkajs.Kafka(config).producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner });
  }

  async #send(producer: Producer): Promise<void> {
    const startedMs = performance.now();
    try {
      await producer.connect();
      await producer.send({ topic: 'others', messages: [{ value: 'invoice' }] });
      this.durationsMs.push(performance.now() - startedMs);
    } catch (error) {
      this.failures++;
      console.log(`a send of another client failed: ${error}`);
    }
  }
}

/** Returns the number of failed sends. The processes stay, with their connections. */
async function leak(brokers: string[], services: ChildProcess[]): Promise<number> {
  let failures = 0;
  for (let left = options.producers; left > 0; left -= PRODUCERS_PER_PROCESS) {
    const task: ServiceTask = { brokers, topic: 'requests', producers: Math.min(left, PRODUCERS_PER_PROCESS) };
    const service = fork(new URL('forgetful-service.ts', import.meta.url), [JSON.stringify(task)]);
    services.push(service);
    const [failed] = await Promise.race([once(service, 'message'), once(service, 'exit').then(() => [task.producers])]);
    failures += failed as number;
  }
  return failures;
}

/** For each broker, the sum of the series that start with `prefix`. */
async function sums(cluster: BenchCluster, prefix: string): Promise<number[]> {
  const texts = await Promise.all(cluster.ids.map((id) => cluster.metrics(id)));
  return texts.map((text) => {
    const lines = text.split('\n').filter((line) => line.startsWith(`flotilla_${prefix}`));
    return lines.reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0);
  });
}

async function measure(cluster: BenchCluster, services: ChildProcess[]): Promise<void> {
  const brokers = cluster.endpoints.map(({ host, port }) => `${host}:${port}`);
  for (const name of ['requests', 'others']) {
    await createTopic(cluster.endpoints[0]!, { name, partitions: 3, replicationFactor: 3 });
  }
  const others = new Bystanders(brokers);
  let failures: number | undefined;
  void leak(brokers, services).then((count) => {
    failures = count;
  });
  while (failures === undefined) await others.round();
  for (let round = 0; round < FINAL_ROUNDS; round++) await others.round();
  const doctor = spawnSync(process.execPath, [builtFile('flotilla.cjs'), 'doctor', '--json', '-b', brokers.join()]);
  const { problems } = JSON.parse(`${doctor.stdout}`) as Diagnosis;
  await others.close();

  const times = others.durationsMs.map(Math.round).sort((some, other) => some - other);
  const stored = (await sums(cluster, 'partition_high_watermark{topic="others"')).reduce((sum, end) => sum + end);
  console.log(`forgotten producers: ${options.producers}, of which ${failures} failed`);
  console.log(`sends of other clients: ${times.length} succeeded, ${others.failures} failed, ${stored} stored`);
  console.log(`their time: median ${times[times.length >> 1]} ms, slowest ${times.at(-1)} ms`);
  console.log(`open connections: ${(await sums(cluster, 'connections ')).join(', ')}`);
  console.log(`evicted: ${(await sums(cluster, 'limit_evictions_total')).join(', ')}`);
  console.log(`highest RSS: ${cluster.ids.map((id) => cluster.peakRssMb(id).toFixed(0)).join(', ')} MB`);
  for (const { problem } of problems) console.log(`doctor: ${problem}`);
  const isExamined = problems.every(({ code }) => code !== 'no-answer');
  if (failures + others.failures > 0 || stored !== times.length || !isExamined) process.exitCode = 1;
}

const services: ChildProcess[] = [];
const properties = options.limit === undefined ? {} : { 'max.connections': options.limit };
try {
  await withCluster({ ...options, properties: () => properties }, (cluster) => measure(cluster, services));
} finally {
  for (const service of services) service.kill();
}
