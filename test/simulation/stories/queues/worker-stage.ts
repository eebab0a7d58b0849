/** A cluster with three partitions of jobs on three leaders, for production workers. A job's value is its kind. */
import { PartitionStateMachine } from '../../../../src/broker/partition/partition-state-machine.ts';
import { alterConfigs } from '../../../../src/client/configs.ts';
import { KafkaClient } from '../../../../src/client/kafka-client.ts';
import { Producer } from '../../../../src/client/producer.ts';
import { createTopic } from '../../../../src/client/topics.ts';
import { DEAD_LETTER_HEADER } from '../../../../src/kafka-protocol/dead-letter-headers.ts';
import type { RaftGroup } from '../../../../src/raft/raft-group.ts';
import { readCommitted } from '../../cluster/combined/read-committed.ts';
import { newestImage } from '../../cluster/node-image.ts';
import { QUEUE_GROUP } from '../../cluster/queues/queue-plan.ts';
import { type ProcessHandler, type ProcessOptions, WorkerProcess } from '../../cluster/queues/worker-process.ts';
import { StoryCluster } from '../story-cluster.ts';
import { JOBS, STEP_MS } from './queue-stage.ts';

const PARTITIONS = 3;

export class WorkerStage {
  readonly cluster: StoryCluster;
  readonly #client: KafkaClient;
  #producer: Producer | undefined;
  #added = 0;

  static async form(seed: number, properties: Readonly<Record<string, string>> = {}): Promise<WorkerStage> {
    const stage = new WorkerStage(new StoryCluster(seed, undefined, properties));
    const { cluster } = stage;
    await cluster.form();
    await cluster.step(createTopic(stage.#client, JOBS, { partitions: PARTITIONS }));
    await cluster.until(() => stage.leaders.length === PARTITIONS, STEP_MS, 'The jobs have no leaders');
    stage.#producer = await cluster.step(Producer.open(stage.#client, JOBS));
    return stage;
  }

  private constructor(cluster: StoryCluster) {
    const { nodes, time, clients } = cluster;
    this.cluster = cluster;
    this.#client = new KafkaClient({
      bootstrap: nodes.map(({ brokerId, port }) => ({ host: `broker-${brokerId}`, port })),
      connect: ({ port }) => clients.connect(port),
      clock: time,
      timers: time,
      clientId: 'stage',
      timeoutMs: STEP_MS,
    });
  }

  /** In the order of the partitions, without those that have none. */
  get leaders(): RaftGroup[] {
    const { nodes } = this.cluster;
    const partitions = newestImage(nodes)?.topics.get(JOBS)?.partitions ?? [];
    return partitions.flatMap(
      ({ groupId }) => nodes.map(({ driver }) => driver?.get(groupId)).find((group) => group?.isReady) ?? [],
    );
  }

  total(name: 'accepted' | 'dead' | 'retried'): number {
    return this.leaders
      .map(({ stateMachine }) => stateMachine)
      .filter((machine) => machine instanceof PartitionStateMachine)
      .reduce((sum, { shares }) => sum + (shares.groups.get(QUEUE_GROUP)?.totals[name] ?? 0), 0);
  }

  setLock(lockMs: number): Promise<void> {
    const change = { name: 'share.record.lock.duration.ms', value: `${lockMs}` };
    return this.cluster.step(alterConfigs(this.#client, { kind: 'group', name: QUEUE_GROUP }, [change]));
  }

  /** Each job's key is its number. Without a partition, the jobs go to all in turn. */
  async send(kinds: readonly string[], partition?: number): Promise<void> {
    const records = kinds.map((kind) => ({
      partition: partition ?? this.#added % PARTITIONS,
      key: Buffer.from(`${this.#added++}`),
      value: Buffer.from(kind),
      timestamp: this.cluster.time.wallMs(),
    }));
    await this.#producer!.send(records);
  }

  add(count: number, kind = 'good', partition?: number): Promise<void> {
    return this.cluster.step(this.send(Array(count).fill(kind), partition));
  }

  spawn(options: Partial<ProcessOptions>, handler: ProcessHandler): Promise<WorkerProcess> {
    return new WorkerProcess(this.cluster.client.options).start({ topic: JOBS, ...options }, handler);
  }

  /** Resolves when the worker waits for jobs at all leaders. */
  async start(options: Partial<ProcessOptions>, handler: ProcessHandler): Promise<WorkerProcess> {
    const process = await this.cluster.step(this.spawn(options, handler));
    await this.wait(500);
    return process;
  }

  wait(ms: number): Promise<void> {
    return this.cluster.step(this.cluster.client.sleep(ms));
  }

  async untilFinished(limitMs = STEP_MS): Promise<void> {
    const check = async (): Promise<true | undefined> =>
      this.total('accepted') + this.total('dead') === this.#added || undefined;
    await this.cluster.retry(check, limitMs, `The jobs are not finished within ${limitMs} ms`);
  }

  /** The reasons in the default dead-letter topic, by the job's key. */
  async reasons(): Promise<Map<string, string>> {
    const { records } = await this.cluster.step(readCommitted(this.cluster.client, `dlq.${QUEUE_GROUP}`, 0));
    const text = (bytes: Uint8Array | null | undefined): string => `${Buffer.from(bytes ?? [])}`;
    return new Map(
      records.map(({ key, headers }) => [
        text(key),
        text(headers.find((each) => each.key === DEAD_LETTER_HEADER.reason)?.value),
      ]),
    );
  }
}
