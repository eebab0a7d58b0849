import type { AnyHandler, RequestContext } from '../../broker/network/dispatch.ts';
import { assignedPartitions } from '../../client/groups.ts';
import type { DecodedResponseOf, RequestOf } from '../../kafka-protocol/api.ts';
import { ApiKey } from '../../kafka-protocol/api-keys.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { FetchRequest } from '../../kafka-protocol/messages/fetch.ts';
import type { joinGroupApi } from '../../kafka-protocol/messages/join-group.ts';
import type { syncGroupApi } from '../../kafka-protocol/messages/sync-group.ts';
import { nodeClock } from '../../node/node-time.ts';
import { FirstFetches } from './first-fetches.ts';
import { RequestFaults, type TopicName } from './request-faults.ts';
import { CLIENT_LISTENER } from './test-properties.ts';

/** kafkajs's `disconnect()` waits for its fetch, which by default waits five seconds for records. */
export const FETCH_WAIT_MS_MAX = 50;

/** Stands between the code under test and the brokers' handlers. */
export class ClientRequests {
  readonly fetches = new FirstFetches(nodeClock);
  readonly faults: RequestFaults;
  readonly #topicName: TopicName;

  constructor(topicName: TopicName) {
    this.#topicName = topicName;
    this.faults = new RequestFaults(topicName);
  }

  readonly wrap = (handler: AnyHandler): AnyHandler => ({
    ...handler,
    handle: (request, context) =>
      context.listener === CLIENT_LISTENER ? this.#handle(handler, request, context) : handler.handle(request, context),
  });

  #handle(handler: AnyHandler, request: unknown, context: RequestContext): unknown {
    switch (handler.api.key) {
      case ApiKey.Fetch:
        return this.#fetch(handler, request as FetchRequest, context);
      case ApiKey.SyncGroup:
        return this.#sync(handler, request as RequestOf<typeof syncGroupApi>, context);
      case ApiKey.JoinGroup:
        this.fetches.rejoined((request as RequestOf<typeof joinGroupApi>).memberId);
        return handler.handle(request, context);
      default:
        return this.faults.handle(handler, request, context);
    }
  }

  #fetch(handler: AnyHandler, request: FetchRequest, context: RequestContext): unknown {
    for (const { topic: name, topicId, partitions } of request.topics) {
      const topic = this.#topicName(name, topicId) ?? '';
      for (const { partition, fetchOffset } of partitions)
        this.fetches.fetched(context, { topic, partition }, fetchOffset);
    }
    const maxWaitMs = Math.min(request.maxWaitMs, FETCH_WAIT_MS_MAX);
    return this.faults.handle(handler, { ...request, maxWaitMs }, context);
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
