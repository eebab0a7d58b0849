/** A share group, driven one request at a time. */
import { alterConfigs } from '../../../src/client/configs.ts';
import { KafkaClient } from '../../../src/client/kafka-client.ts';
import { expectNone } from '../../../src/client/request-error.ts';
import {
  ACKNOWLEDGE_TYPE,
  type Failure,
  type ShareFetchRequest,
  shareAcknowledgeApi,
  shareFetchApi,
} from '../../../src/kafka-protocol/messages/share-fetch.ts';
import { shareGroupHeartbeatApi } from '../../../src/kafka-protocol/messages/share-group-heartbeat.ts';
import { describeShareGroupOffsetsApi } from '../../../src/kafka-protocol/messages/share-group-offsets.ts';
import { connectSocket } from '../../../src/node/net/node-network.ts';
import { nodeClock, nodeTimers } from '../../../src/node/node-time.ts';
import { parseEndpoints } from './raw-client.ts';

export class ShareAdmin {
  readonly client: KafkaClient;
  readonly groupId: string;

  constructor(brokers: readonly string[], groupId: string) {
    const machine = { connect: connectSocket, clock: nodeClock, timers: nodeTimers };
    this.client = new KafkaClient({
      ...machine,
      bootstrap: parseEndpoints(brokers.join()),
      clientId: 'share',
      timeoutMs: 60_000,
    });
    this.groupId = groupId;
  }

  configure(configs: Readonly<Record<string, unknown>>): Promise<void> {
    const changes = Object.entries(configs).map(([name, value]) => ({ name, value: `${value}` }));
    return alterConfigs(this.client, { kind: 'group', name: this.groupId }, changes);
  }

  async offsets() {
    const { groups } = await this.client.askCoordinator(this.groupId, {
      api: describeShareGroupOffsetsApi,
      body: { groups: [{ groupId: this.groupId, topics: null }] },
      codeOf: ({ groups: [group] }) => group!.errorCode || group!.topics[0]?.partitions[0]?.errorCode,
    });
    expectNone(this.groupId, groups[0]!.errorCode);
    return groups[0]!.topics.flatMap(({ partitions }) => partitions);
  }
}

/** Reads partition 0 of one topic, on connections of its own. */
export class ShareMember {
  readonly client: KafkaClient;
  /** That of the next request in the share session. */
  epoch = 0;
  /** The details that its acknowledgements carry. */
  failure: Failure | undefined;
  readonly #ids: { readonly groupId: string; readonly memberId: string };
  readonly #topic: string;
  #topicId = '';

  constructor({ client, groupId }: ShareAdmin, memberId: string, topic = groupId) {
    this.client = client.fork();
    this.#ids = { groupId, memberId };
    this.#topic = topic;
  }

  async heartbeat(memberEpoch: number) {
    const body = { ...this.#ids, memberEpoch, subscribedTopicNames: memberEpoch === 0 ? [this.#topic] : null };
    const response = await this.client.askCoordinator(body.groupId, {
      api: shareGroupHeartbeatApi,
      body,
      codeOf: ({ errorCode }) => errorCode,
    });
    this.#topicId = response.assignment?.topicPartitions[0]?.topicId ?? this.#topicId;
    return response;
  }

  /** `acquired` has "FIRST-LAST#DELIVERY" for each range. */
  async fetch(maxRecords: number, more: Partial<ShareFetchRequest> = {}) {
    const limits = { maxRecords, batchSize: maxRecords, maxWaitMs: 10_000, minBytes: 1, shareAcquireMode: 1 };
    const body = { ...this.#next([]), ...limits, forgottenTopicsData: [], ...more };
    const response = await this.client.askLeader(this.#topic, 0, { api: shareFetchApi, body });
    const partition = response.responses[0]?.partitions[0];
    const acquired = partition?.acquiredRecords.map(
      (each) => `${each.firstOffset}-${each.lastOffset}#${each.deliveryCount}`,
    );
    return { ...response, ...partition, acquired: acquired?.join(' ') ?? '' };
  }

  /** Returns the error code. */
  async acknowledge(...runs: [type: keyof typeof ACKNOWLEDGE_TYPE, first: number, last?: number][]): Promise<number> {
    const batches = runs.map(([type, firstOffset, lastOffset = firstOffset]) => ({
      firstOffset,
      lastOffset,
      acknowledgeTypes: [ACKNOWLEDGE_TYPE[type]],
      failure: this.failure,
    }));
    const body = { ...this.#next(batches), isRenewAck: runs.some(([type]) => type === 'renew') };
    const { errorCode, responses } = await this.client.askLeader(this.#topic, 0, { api: shareAcknowledgeApi, body });
    return errorCode || responses[0]!.partitions[0]!.errorCode;
  }

  #next<Batch>(acknowledgementBatches: Batch[]) {
    const topics = [{ topicId: this.#topicId, partitions: [{ partitionIndex: 0, acknowledgementBatches }] }];
    return { ...this.#ids, shareSessionEpoch: this.epoch++, topics };
  }
}
