/** Single requests to a chosen broker, as kafkajs or as another client, in a cluster that answers them. */
import { Connection } from '../../../../src/client/connection.ts';
import type { AnyApi, DecodedResponseOf, EncodableRequestOf } from '../../../../src/kafka-protocol/api.ts';
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { apiVersionsApi } from '../../../../src/kafka-protocol/messages/api-versions.ts';
import { deleteRecordsApi } from '../../../../src/kafka-protocol/messages/delete-records.ts';
import { fetchApi } from '../../../../src/kafka-protocol/messages/fetch.ts';
import { initProducerIdApi } from '../../../../src/kafka-protocol/messages/init-producer-id.ts';
import { listOffsetsApi } from '../../../../src/kafka-protocol/messages/list-offsets.ts';
import { produceApi } from '../../../../src/kafka-protocol/messages/produce.ts';
import { type BatchOptions, encodeRecordBatch } from '../../../../src/kafka-protocol/records.ts';
import { nameOfCode } from '../../../chaos/clients/outcome.ts';
import type { SimulatedNode } from '../../cluster/simulated-node.ts';
import { Violation } from '../../raft-oracle.ts';
import type { StoryCluster } from '../story-cluster.ts';
import { STEP_MS } from './kafkajs-stage.ts';

const TIMEOUT_MS = 30_000;

export interface Identity {
  /** The version of its ApiVersions request. Undefined: it sends none. */
  readonly apiVersions?: number | undefined;
  readonly user?: string;
  readonly clientId?: string;
  readonly produceTimeoutMs?: number;
}

/** All requests are for partition 0. */
export class WireClient {
  readonly #cluster: StoryCluster;
  readonly #node: SimulatedNode;
  readonly #identity: Identity;

  constructor(cluster: StoryCluster, node: SimulatedNode, identity: Identity = {}) {
    this.#cluster = cluster;
    this.#node = node;
    this.#identity = identity;
  }

  async request<A extends AnyApi>(api: A, version: number, body: EncodableRequestOf<A>): Promise<DecodedResponseOf<A>> {
    const response = await this.requestOrClose(api, version, body);
    if (response === undefined)
      throw new Violation(`Broker ${this.#node.brokerId} closes the connection at ${api.name}`);
    return response;
  }

  async connect(): Promise<Connection> {
    const { clients, time, client } = this.#cluster;
    const { apiVersions, user, clientId = 'wire' } = this.#identity;
    const socket = await clients.connect(this.#node.port, user, 'wire');
    const connection = new Connection(socket, { timers: time, clientId, broken: client.options.broken });
    const software = { clientSoftwareName: 'wire', clientSoftwareVersion: '1' };
    if (apiVersions !== undefined) await connection.request(apiVersionsApi, apiVersions, software);
    return connection;
  }

  /** On a connection of its own. Undefined if the broker closes it. */
  requestOrClose<A extends AnyApi>(api: A, version: number, body: EncodableRequestOf<A>) {
    const ask = async (): Promise<DecodedResponseOf<A> | undefined> => {
      const connection = await this.connect();
      const response = await connection.request(api, version, body).catch(() => undefined);
      connection.close();
      return response;
    };
    return this.#cluster.settle(ask(), STEP_MS, `Broker ${this.#node.brokerId} does not answer ${api.name}`);
  }

  async produce(topic: string, value: string, batch: BatchOptions = {}, version = 7) {
    const response = await this.request(produceApi, version, this.produceRequest(topic, value, batch));
    return { ...response.responses[0]!.partitionResponses[0]!, throttleTimeMs: response.throttleTimeMs };
  }

  produceRequest(topic: string, value: string, batch: BatchOptions) {
    const record = { timestamp: this.#cluster.time.wallMs(), value: Buffer.from(value) };
    const records = encodeRecordBatch([record], { leaderEpoch: 0, producerEpoch: 0, ...batch });
    const topicData = [{ name: topic, partitionData: [{ index: 0, records }] }];
    return { acks: -1, timeoutMs: this.#identity.produceTimeoutMs ?? TIMEOUT_MS, topicData };
  }

  async fetch(topic: string, fetchOffset = 0) {
    const topics = [{ topic, partitions: [{ partition: 0, fetchOffset, partitionMaxBytes: 1_000_000 }] }];
    const response = await this.request(fetchApi, 11, { maxWaitMs: 500, minBytes: 1, topics, forgottenTopicsData: [] });
    const partition = response.responses[0]?.partitions[0];
    return {
      errorCode: partition?.errorCode,
      bytes: partition?.records?.length ?? 0,
      throttleTimeMs: response.throttleTimeMs,
    };
  }

  async listEnd(name: string) {
    const topics = [{ name, partitions: [{ partitionIndex: 0, timestamp: -1 }] }];
    const response = await this.request(listOffsetsApi, 3, { replicaId: -1, isolationLevel: 0, topics });
    return response.topics[0]!.partitions[0]!;
  }

  async deleteRecords(name: string, offset: number) {
    const topics = [{ name, partitions: [{ partitionIndex: 0, offset }] }];
    return (await this.request(deleteRecordsApi, 1, { topics, timeoutMs: TIMEOUT_MS })).topics[0]!.partitions[0]!;
  }

  async newProducer(transactionTimeoutMs = 60_000, version = 1): Promise<BatchOptions> {
    const request = { transactionalId: null, transactionTimeoutMs };
    const { errorCode, producerId, producerEpoch } = await this.request(initProducerIdApi, version, request);
    expectCode('InitProducerId', { errorCode }, ErrorCode.NONE);
    return { producerId, producerEpoch };
  }
}

export function expectCode(what: string, { errorCode }: { errorCode: number | undefined }, expected: number): void {
  if (errorCode === expected) return;
  const found = errorCode === undefined ? 'nothing' : nameOfCode(errorCode);
  throw new Violation(`${what} gets ${found} instead of ${nameOfCode(expected)}`);
}
