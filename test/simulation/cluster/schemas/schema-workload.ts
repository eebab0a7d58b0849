/**
 * Clients of the schema registry under faults. Some compete for one subject and delete their own schemas. A producer
 * evolves its schema and writes Avro to a topic, which has a typed table if the cluster has a lake.
 */
import type { SchemaState } from '../../../../src/broker/cluster/schemas/schema-state.ts';
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { createTopicsApi } from '../../../../src/kafka-protocol/messages/create-topics.ts';
import { produceApi } from '../../../../src/kafka-protocol/messages/produce.ts';
import { iterateBatches } from '../../../../src/kafka-protocol/record-batch.ts';
import { encodeRecordBatch, readRecords } from '../../../../src/kafka-protocol/records.ts';
import { SeededRandom } from '../../../../src/std/seeded-random.ts';
import { Violation } from '../../raft-oracle.ts';
import type { Coverage } from '../coverage.ts';
import type { LakePlan } from '../lake-plan.ts';
import { imageOf } from '../node-image.ts';
import type { SimulatedNode } from '../simulated-node.ts';
import { RoutedConnection, VirtualClient, type VirtualClientOptions } from '../virtual-client.ts';
import type { Workload } from '../workload.ts';
import { checkContested, RegistryUser } from './registry-user.ts';
import { SchemaLedger } from './schema-ledger.ts';
import { GENERATIONS, isUnreadable, schemaIdOf, TYPED, typedRecord } from './typed-records.ts';

export const REGISTRY_PROPERTIES = { 'schema.registry.listener': '127.0.0.1:0' };
const USERS = 3;
const USER_PAUSE_MS = 150;
const WRITE_PAUSE_MS = 60;
const EVOLUTIONS = 0.1;

export interface SchemaWorkloadOptions {
  readonly seed: number;
  readonly client: Omit<VirtualClientOptions, 'random'>;
  readonly replicationFactor: number;
  readonly lake: LakePlan | undefined;
  readonly fail: (error: unknown) => void;
}

export class SchemaWorkload implements Workload {
  readonly name = 'the registry';
  readonly ledger = new SchemaLedger();
  readonly #options: SchemaWorkloadOptions;
  readonly #random: SeededRandom;
  readonly #users: RegistryUser[] = [];
  readonly #ended: Promise<void>[] = [];
  #isActive = false;
  #written = 0;

  constructor(options: SchemaWorkloadOptions) {
    this.#options = options;
    this.#random = new SeededRandom(options.seed);
  }

  start(): void {
    this.#isActive = true;
    for (let number = 0; number < USERS; number++)
      this.#run(`user${number}`, USER_PAUSE_MS, (user) => () => user.act());
    this.#run(TYPED, WRITE_PAUSE_MS, (user, client) => this.#producer(user, client));
  }

  /** Resolves when no request is waiting for a response. */
  async stop(): Promise<void> {
    this.#isActive = false;
    await Promise.all(this.#ended);
  }

  /** Call when the brokers have caught up. */
  check(nodes: readonly SimulatedNode[]): void {
    for (const node of nodes) {
      const { schemas } = imageOf(node)!;
      this.ledger.checkComplete(schemas, `Broker ${node.brokerId}`);
      checkContested(schemas, (id) => this.ledger.meaningOf(id));
    }
  }

  /** A recovery point has the schema of each of its records. */
  checkRecords(batches: Uint8Array, { schemas }: SchemaState): void {
    for (const batch of iterateBatches(batches)) {
      for (const record of readRecords(batch)) {
        if (isUnreadable(record) || schemas.has(schemaIdOf(record))) continue;
        throw new Violation(`A restored record has schema id ${schemaIdOf(record)}, which the registry lacks`);
      }
    }
  }

  addCoverage(coverage: Coverage): void {
    for (const name of ['registered', 'refused', 'deleted', 'read'] as const)
      coverage[`schemas.${name}`] = this.#users.reduce((sum, { counts }) => sum + counts[name], 0);
    coverage[this.#options.lake === undefined ? 'schemas.records' : 'schemas.exportedRecords'] = this.#written;
  }

  #run(
    name: string,
    pauseMs: number,
    stepOf: (user: RegistryUser, client: VirtualClient) => () => Promise<void>,
  ): void {
    const random = this.#random.fork();
    const client = new VirtualClient({ ...this.#options.client, random });
    const user = new RegistryUser(name, client, this.ledger);
    this.#users.push(user);
    const step = stepOf(user, client);
    const repeat = async (): Promise<void> => {
      while (this.#isActive) {
        await step();
        await client.sleep(random.below(2 * pauseMs) * client.options.tempo.scale);
      }
      client.close();
    };
    this.#ended.push(repeat().catch(this.#options.fail));
  }

  /** It uses a new id at once, so that the exporter's broker may not know the schema yet. */
  #producer(user: RegistryUser, client: VirtualClient): () => Promise<void> {
    const { random, time, requestTimeoutMs: timeoutMs } = client.options;
    const leader = RoutedConnection.toLeader(client, TYPED, 0);
    const known: { generation: number; id: number }[] = [];
    let isCreated = false;
    let serial = 0;
    return async () => {
      isCreated ||= await this.#create(client);
      const generation = known.length;
      if (generation === 0 || (generation < GENERATIONS.length && random.chance(EVOLUTIONS))) {
        const registered = await user.register(`${TYPED}-value`, GENERATIONS[generation]!);
        if (registered !== undefined) known.push({ generation, id: registered.id });
      }
      if (!isCreated || known.length === 0) return;
      const records = encodeRecordBatch(
        [known.at(-1)!, random.pick(known)].map((schema) => ({
          timestamp: time.wallMs(),
          ...typedRecord(++serial, schema, random),
        })),
      );
      const body = { acks: -1, timeoutMs, topicData: [{ name: TYPED, partitionData: [{ index: 0, records }] }] };
      const answer = await (await leader.get())?.request(produceApi, 7, body, timeoutMs).catch(() => undefined);
      if (answer?.responses[0]?.partitionResponses[0]?.errorCode === ErrorCode.NONE) this.#written += 2;
      else leader.lose();
      if (!this.#isActive) leader.close();
    };
  }

  async #create(client: VirtualClient): Promise<boolean> {
    const { lake, replicationFactor } = this.#options;
    const configs = Object.entries(lake === undefined ? {} : { ...lake.topicConfigs, 'iceberg.mode': 'schema' });
    const topic = {
      name: TYPED,
      numPartitions: 1,
      replicationFactor,
      assignments: [],
      configs: configs.map(([name, value]) => ({ name, value })),
    };
    const answer = await client.ask(createTopicsApi, 4, { topics: [topic], timeoutMs: 1_000, validateOnly: false });
    client.switchBroker();
    const errorCode = answer?.topics[0]?.errorCode;
    return errorCode === ErrorCode.NONE || errorCode === ErrorCode.TOPIC_ALREADY_EXISTS;
  }
}
