/** A topic with transactional producers and read_committed consumers, under faults. */
import { isDeepStrictEqual } from 'node:util';
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { createTopicsApi } from '../../../../src/kafka-protocol/messages/create-topics.ts';
import type { SeededRandom } from '../../../../src/std/seeded-random.ts';
import { Violation } from '../../raft-oracle.ts';
import type { Coverage } from '../coverage.ts';
import { VirtualClient, type VirtualClientOptions } from '../virtual-client.ts';
import type { Workload } from '../workload.ts';
import { AGED } from './aged-ids.ts';
import { LedgerReader } from './ledger-reader.ts';
import { INPUTS_OF, ProcessedInputs } from './processed-inputs.ts';
import { type ReadValue, TransactionLedger } from './transaction-ledger.ts';
import type { TransactionOracle } from './transaction-oracle.ts';
import { TransactionalProducer } from './transactional-producer.ts';
import { TransactionalSender } from './transactional-sender.ts';

export const TRANSACTIONAL = 'ledger';
export const OFTEN_COMPACTED = {
  'cleanup.policy': 'compact',
  'segment.bytes': '3000',
  'min.cleanable.dirty.ratio': '0.1',
  'delete.retention.ms': '500',
};
const RETRY_MS = 50;
const READ_PAUSE_MS = 60;

export interface TransactionalTopicOptions {
  readonly random: SeededRandom;
  readonly client: Omit<VirtualClientOptions, 'random'>;
  readonly replicationFactor: number;
  readonly configs: Readonly<Record<string, string>>;
  readonly oracle: TransactionOracle;
  readonly log: (line: string) => void;
  readonly fail: (error: unknown) => void;
}

export class TransactionalTopic implements Workload {
  readonly name = 'the transactional topic';
  readonly ledger = new TransactionLedger();
  readonly #options: TransactionalTopicOptions;
  readonly #partitions: number;
  readonly #senders: TransactionalSender[] = [];
  readonly #readers: LedgerReader[] = [];
  /** The groups that process inputs. */
  readonly #groups = new Set<string>();
  #isActive = false;
  #isCreated = false;
  #ended: Promise<unknown> = Promise.resolve();

  constructor(options: TransactionalTopicOptions) {
    this.#options = options;
    this.#partitions = options.random.between(1, 5);
  }

  start(): void {
    this.#isActive = true;
    this.#ended = this.#run().catch(this.#options.fail);
  }

  /** Resolves when every transaction has ended, those of producers that died, too. */
  async stop(): Promise<void> {
    this.#isActive = false;
    await Promise.all(this.#senders.map((sender) => sender.stop()));
    await this.#ended;
    const client = this.#newClient();
    while (this.#options.oracle.unsettled > 0) await client.sleep(RETRY_MS);
  }

  addCoverage(coverage: Coverage): void {
    for (const end of ['committed', 'aborted', 'unknown'] as const)
      coverage[`transactions.${end}`] = this.ledger.count(end);
  }

  /** After the healing: checks that transactions are atomic, and that all consumers got the same records. */
  async readLast(): Promise<void> {
    if (!this.#isCreated) return;
    const client = this.#newClient();
    const read = await this.#read(client);
    this.ledger.judge(read);
    await this.#judgeGroups(client, read);
    const hasMarkers = this.#options.configs['cleanup.policy'] === undefined;
    for (const [partition, values] of read) {
      const early = this.#readers[partition]!;
      const expected = values.filter(({ offset }) => offset < early.position);
      const byMarkers = hasMarkers ? await readPartition(client, partition, true) : values;
      if (!isDeepStrictEqual(early.values, expected) || !isDeepStrictEqual(byMarkers, values)) {
        throw new Violation(`Two readers of ${TRANSACTIONAL}-${partition} got different records`);
      }
    }
    client.close();
  }

  /** `client` connects to a cluster that was restored from this one's backup. */
  async readRestored(client: VirtualClient, hasGroups: boolean): Promise<void> {
    const read = await this.#read(client);
    this.ledger.judge(read, true);
    if (hasGroups) await this.#judgeGroups(client, read);
  }

  async #read(client: VirtualClient): Promise<ReadonlyMap<number, readonly ReadValue[]>> {
    const read = new Map<number, ReadValue[]>();
    for (let partition = 0; partition < this.#partitions; partition++) {
      read.set(partition, await readPartition(client, partition));
    }
    return read;
  }

  async #judgeGroups(client: VirtualClient, read: ReadonlyMap<number, readonly ReadValue[]>): Promise<void> {
    for (const group of this.#groups) {
      const inputs = new ProcessedInputs(client, group, TRANSACTIONAL);
      this.ledger.judgeInputs(read, group, await inputs.next());
      inputs.close();
    }
  }

  async #run(): Promise<void> {
    const { random, fail } = this.#options;
    const client = this.#newClient();
    while (this.#isActive && !(await this.#create(client))) await client.rest(RETRY_MS);
    client.close();
    if (!this.#isCreated) return;
    const count = random.between(1, 4);
    const isShared = count > 1 && random.chance(0.3);
    const prefix = random.pick(['writer-', AGED]);
    for (let at = 0; at < count && this.#isActive; at++) {
      const client = this.#newClient();
      const transactionalId = `${prefix}${isShared && at === 1 ? 0 : at}`;
      // Producers with the same id share their inputs.
      const group = `${INPUTS_OF}${transactionalId}`;
      if (at === 0 || random.chance(0.5)) this.#groups.add(group);
      const producer = new TransactionalProducer({
        client,
        transactionalId,
        topic: TRANSACTIONAL,
        timeoutMs: random.pick([700, 3_000, 15_000]),
        isRenewing: random.chance(0.5),
      });
      const sender = new TransactionalSender({
        producer,
        ledger: this.ledger,
        oracle: this.#options.oracle,
        inputs: this.#groups.has(group) ? new ProcessedInputs(client, group, TRANSACTIONAL) : undefined,
        partitions: this.#partitions,
      });
      this.#senders.push(sender);
      sender.start(fail);
    }
    await Promise.all(Array.from({ length: this.#partitions }, (_, partition) => this.#follow(partition)));
  }

  async #follow(partition: number): Promise<void> {
    const { random } = this.#options;
    const client = this.#newClient();
    const reader = new LedgerReader({
      client,
      topic: TRANSACTIONAL,
      partition,
      fetchBytes: [200, 2_000, 50_000],
      onRead: (value) => this.ledger.check(partition, value),
    });
    this.#readers[partition] = reader;
    while (this.#isActive) {
      await reader.poll();
      await client.rest(random.below(2 * READ_PAUSE_MS));
    }
    reader.close();
  }

  #newClient(): VirtualClient {
    return new VirtualClient({ ...this.#options.client, random: this.#options.random.fork() });
  }

  async #create(client: VirtualClient): Promise<boolean> {
    const { replicationFactor, log } = this.#options;
    const topic = {
      name: TRANSACTIONAL,
      numPartitions: this.#partitions,
      replicationFactor,
      assignments: [],
      configs: Object.entries(this.#options.configs).map(([name, value]) => ({ name, value })),
    };
    const request = { topics: [topic], timeoutMs: 1_000, validateOnly: false };
    const errorCode = (await client.ask(createTopicsApi, 4, request, 2_000))?.topics[0]?.errorCode;
    this.#isCreated = errorCode === ErrorCode.NONE || errorCode === ErrorCode.TOPIC_ALREADY_EXISTS;
    if (this.#isCreated) log('the transactional topic is there');
    else client.switchBroker();
    return this.#isCreated;
  }
}

function readPartition(client: VirtualClient, partition: number, isUncommitted = false): Promise<ReadValue[]> {
  return new LedgerReader({
    client,
    topic: TRANSACTIONAL,
    partition,
    fetchBytes: [500_000],
    isUncommitted,
  }).readToEnd();
}
