import type { AnyHandler, RequestContext } from '../../broker/network/dispatch.ts';
import { isKafkajsFetch } from '../../broker/network/known-clients.ts';
import { assignedPartitions } from '../../client/admin/groups.ts';
import type { DecodedResponseOf, RequestOf } from '../../kafka-protocol/api.ts';
import { ApiKey } from '../../kafka-protocol/api-keys.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type {
  ConsumerGroupHeartbeatRequest,
  ConsumerGroupHeartbeatResponse,
} from '../../kafka-protocol/messages/consumer-group-heartbeat.ts';
import type { FetchRequest, FetchResponse } from '../../kafka-protocol/messages/fetch.ts';
import type { findCoordinatorApi } from '../../kafka-protocol/messages/find-coordinator.ts';
import type { joinGroupApi } from '../../kafka-protocol/messages/join-group.ts';
import type { MetadataRequest } from '../../kafka-protocol/messages/metadata.ts';
import type { ShareFetchRequest } from '../../kafka-protocol/messages/share-fetch.ts';
import type { syncGroupApi } from '../../kafka-protocol/messages/sync-group.ts';
import { nodeClock } from '../../node/node-time.ts';
import { FirstFetches } from './first-fetches.ts';
import { hasCommit } from './group-shards.ts';
import { KafkajsMetadata, withoutRedirects } from './kafkajs-metadata.ts';
import { RequestFaults } from './request-faults.ts';
import type { TestBrokers } from './test-brokers.ts';
import { CLIENT_LISTENER } from './test-properties.ts';

/** kafkajs's `disconnect()` waits for its fetch, which by default waits five seconds for records. */
export const FETCH_WAIT_MS_MAX = 50;

/** Stands between the code under test and the brokers' handlers. */
export class ClientRequests {
  readonly fetches = new FirstFetches(nodeClock, (group, partition) => hasCommit(this.#brokers(), group, partition));
  readonly faults = new RequestFaults((name, topicId) => this.#topicName(name, topicId));
  /** Undefined if clients are routed as in production. */
  readonly #metadata: KafkajsMetadata | undefined;
  readonly #fetchWaitMsMax: number;
  readonly #brokers: () => TestBrokers;

  constructor(brokers: () => TestBrokers, hasProductionRouting: boolean) {
    this.#brokers = brokers;
    this.#metadata = hasProductionRouting ? undefined : new KafkajsMetadata(brokers);
    this.#fetchWaitMsMax = hasProductionRouting ? Number.POSITIVE_INFINITY : FETCH_WAIT_MS_MAX;
  }

  readonly wrap = (handler: AnyHandler, broker: number): AnyHandler => ({
    ...handler,
    handle: (request, context) =>
      context.listener === CLIENT_LISTENER
        ? this.#handle(handler, request, context, broker)
        : handler.handle(request, context),
  });

  #handle(handler: AnyHandler, request: unknown, context: RequestContext, broker: number): unknown {
    this.#metadata?.roles.note(handler.api.key, context);
    switch (handler.api.key) {
      case ApiKey.Fetch:
        return this.#fetch(handler, request as FetchRequest, context);
      case ApiKey.ShareFetch: {
        // Acknowledgements queue up behind a fetch that waits, unless the member can end the wait.
        const fetch = request as ShareFetchRequest;
        if (fetch.worker.takesLeases) return handler.handle(request, context);
        return handler.handle({ ...fetch, maxWaitMs: Math.min(fetch.maxWaitMs, this.#fetchWaitMsMax) }, context);
      }
      case ApiKey.Metadata:
        if (this.#metadata === undefined) return handler.handle(request, context);
        return this.#metadata.handle(handler, request as MetadataRequest, context, broker);
      case ApiKey.SyncGroup:
        return this.#sync(handler, request as RequestOf<typeof syncGroupApi>, context);
      case ApiKey.ConsumerGroupHeartbeat:
        return this.#heartbeat(handler, request as ConsumerGroupHeartbeatRequest, context);
      case ApiKey.JoinGroup:
        this.fetches.rejoined((request as RequestOf<typeof joinGroupApi>).memberId);
        return handler.handle(request, context);
      case ApiKey.FindCoordinator:
        this.#metadata?.keyTypes.add((request as RequestOf<typeof findCoordinatorApi>).keyType);
        return handler.handle(request, context);
      default:
        return this.faults.handle(handler, request, context);
    }
  }

  #topicName(name: string | undefined, topicId = ''): string | undefined {
    if (name) return name;
    const images = this.#brokers()
      .active()
      .map(({ stateMachine }) => stateMachine.image);
    return images.flatMap((image) => image.topicById(topicId) ?? [])[0]?.name;
  }

  async #fetch(handler: AnyHandler, request: FetchRequest, context: RequestContext): Promise<unknown> {
    for (const { topic: name, topicId, partitions } of request.topics) {
      const topic = this.#topicName(name, topicId) ?? '';
      for (const { partition, fetchOffset } of partitions)
        this.fetches.fetched(context, { topic, partition }, fetchOffset);
    }
    const maxWaitMs = Math.min(request.maxWaitMs, this.#fetchWaitMsMax);
    this.faults.noteFetch(maxWaitMs);
    const response = (await this.faults.handle(handler, { ...request, maxWaitMs }, context)) as
      | FetchResponse
      | undefined;
    const staysAtGateway = this.#metadata !== undefined && isKafkajsFetch(request, context);
    return response && staysAtGateway ? withoutRedirects(response) : response;
  }

  async #heartbeat(
    handler: AnyHandler,
    request: ConsumerGroupHeartbeatRequest,
    context: RequestContext,
  ): Promise<unknown> {
    if (request.memberEpoch === 0) this.fetches.rejoined(request.memberId);
    const response = (await handler.handle(request, context)) as ConsumerGroupHeartbeatResponse;
    if (response.assignment === null) return response;
    const partitions = response.assignment.topicPartitions.flatMap(({ topicId, partitions }) =>
      partitions.map((partition) => ({ topic: this.#topicName(undefined, topicId) ?? '', partition })),
    );
    this.fetches.reassigned(request.groupId, response.memberId!, context.clientId, partitions);
    return response;
  }

  async #sync(handler: AnyHandler, request: RequestOf<typeof syncGroupApi>, context: RequestContext): Promise<unknown> {
    const response = (await handler.handle(request, context)) as DecodedResponseOf<typeof syncGroupApi> | undefined;
    if (response?.errorCode === ErrorCode.NONE) {
      this.fetches.assigned(
        request.groupId,
        request.memberId,
        context.clientId,
        assignedPartitions(response.assignment),
      );
    }
    return response;
  }
}
