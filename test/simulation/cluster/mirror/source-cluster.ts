/** The source of a mirror: one broker in memory, which responds only to the requests that read. */
import { KafkaClient, UnsupportedApiError } from '../../../../src/client/kafka-client.ts';
import type { AnyApi, RequestOf, ResponseOf } from '../../../../src/kafka-protocol/api.ts';
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { describeConfigsApi } from '../../../../src/kafka-protocol/messages/describe-configs.ts';
import { describeGroupsApi } from '../../../../src/kafka-protocol/messages/describe-groups.ts';
import { fetchApi } from '../../../../src/kafka-protocol/messages/fetch.ts';
import { findCoordinatorApi } from '../../../../src/kafka-protocol/messages/find-coordinator.ts';
import { listGroupsApi } from '../../../../src/kafka-protocol/messages/list-groups.ts';
import { listOffsetsApi } from '../../../../src/kafka-protocol/messages/list-offsets.ts';
import { metadataApi } from '../../../../src/kafka-protocol/messages/metadata.ts';
import { offsetFetchApi } from '../../../../src/kafka-protocol/messages/offset-fetch.ts';
import type { WorkerMachine } from '../../../../src/queue/queue-worker.ts';
import type { SeededRandom } from '../../../../src/std/seeded-random.ts';
import { sleep } from '../../../../src/std/sleep.ts';
import { MIRRORED, MIRRORED_GROUP, SOURCE_TOPIC_ID } from './mirror-plan.ts';
import type { SourcePartition } from './source-partition.ts';

export const SOURCE_BROKER = { nodeId: 1, host: 'source', port: 1 };
const [EARLIEST, READ_COMMITTED, TOPIC_CONFIG] = [-2, 1, 1];
const OK = { errorCode: ErrorCode.NONE };
const LATENCY_MS_MAX = 20;
const IDLE_FETCH_MS = 100;

type Answer = (request: never) => unknown;

export class SourceCluster {
  readonly partitions: SourcePartition[] = [];
  /** What the group has committed, by partition. */
  readonly offsets = new Map<number, number>();
  /** The share of requests that fail. */
  failing = 0;
  readonly #random: SeededRandom;
  readonly #answers: ReadonlyMap<AnyApi, Answer>;

  constructor(random: SeededRandom, configs: Readonly<Record<string, string>>) {
    this.#random = random;
    const described = Object.entries(configs).map(([name, value]) => ({ name, value, configSource: TOPIC_CONFIG }));
    const group = { ...OK, groupId: MIRRORED_GROUP, groupState: 'Empty', protocolType: 'consumer', members: [] };
    this.#answers = new Map<AnyApi, Answer>([
      [metadataApi, () => this.#metadata()],
      [listOffsetsApi, (request) => this.#listOffsets(request)],
      [fetchApi, (request) => this.#fetch(request)],
      [describeConfigsApi, () => ({ results: [{ ...OK, configs: described }] })],
      [findCoordinatorApi, () => ({ ...OK, ...SOURCE_BROKER })],
      [listGroupsApi, () => ({ ...OK, groups: [group] })],
      [describeGroupsApi, () => ({ groups: [group] })],
      [offsetFetchApi, () => this.#offsetFetch()],
    ]);
  }

  clientOn(machine: WorkerMachine, timeoutMs: number): KafkaClient {
    const askOnce = async (_: unknown, { api, body }: { api: AnyApi; body: unknown }): Promise<never> => {
      const answer = this.#answers.get(api);
      if (answer === undefined) throw new UnsupportedApiError(`The source does not support ${api.name}`);
      await sleep(machine.timers, this.#random.below(api === fetchApi ? IDLE_FETCH_MS : LATENCY_MS_MAX));
      if (this.#random.chance(this.failing)) throw new Error('The connection is lost');
      const response = answer(body as never);
      await sleep(machine.timers, this.#random.below(LATENCY_MS_MAX));
      return response as never;
    };
    const newCarrier = () => ({ askOnce, close() {} });
    return new KafkaClient({ ...machine, bootstrap: [SOURCE_BROKER], clientId: 'mirror', timeoutMs, newCarrier });
  }

  #metadata() {
    const partitions = this.partitions.map(({ epoch: leaderEpoch }, partitionIndex) => {
      return { ...OK, partitionIndex, leaderId: SOURCE_BROKER.nodeId, leaderEpoch };
    });
    const topics = [{ ...OK, name: MIRRORED, topicId: SOURCE_TOPIC_ID, partitions }];
    return { clusterId: 'source', brokers: [SOURCE_BROKER], topics };
  }

  #listOffsets({ topics, isolationLevel }: RequestOf<typeof listOffsetsApi>): ResponseOf<typeof listOffsetsApi> {
    const partitions = topics[0]!.partitions.map(({ partitionIndex, timestamp }) => {
      const { start, stable, end } = this.partitions[partitionIndex]!;
      const latest = isolationLevel === READ_COMMITTED ? stable : end;
      return { ...OK, partitionIndex, offset: timestamp === EARLIEST ? start : latest };
    });
    return { topics: [{ name: MIRRORED, partitions }] };
  }

  #fetch({ topics }: RequestOf<typeof fetchApi>) {
    const partitions = topics[0]!.partitions.map(({ partition: partitionIndex, fetchOffset }) => {
      const log = this.partitions[partitionIndex]!;
      const isOutside = fetchOffset < log.start || fetchOffset > log.end;
      return isOutside
        ? { partitionIndex, errorCode: ErrorCode.OFFSET_OUT_OF_RANGE }
        : { partitionIndex, ...OK, ...log.fetch(fetchOffset) };
    });
    return { ...OK, responses: [{ topic: MIRRORED, partitions }] };
  }

  #offsetFetch(): ResponseOf<typeof offsetFetchApi> {
    const partitions = Array.from(this.offsets, ([partitionIndex, committedOffset]) => {
      return { ...OK, partitionIndex, committedOffset, metadata: '' };
    });
    return { ...OK, topics: [{ name: MIRRORED, partitions }], groups: [] };
  }
}
