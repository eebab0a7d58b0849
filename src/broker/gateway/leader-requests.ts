/**
 * Passes a client's request, or a part of it, to one broker, where the ordinary handler serves it.
 *
 *     request = API version int16 | principal, client host, listener: compact strings | Kafka's request body
 */
import type { Api } from '../../kafka-protocol/api.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { ForwardChannel } from '../../raft/forward-channel.ts';
import type { BrokerId } from '../../std/brands.ts';
import type { Timers } from '../../std/environment.ts';
import { type ByteBudget, PageOwner } from '../../std/page-owner.ts';
import type { AnyHandler, RequestContext } from '../network/dispatch.ts';
import { EVERY_RIGHT } from '../security/authorizer.ts';
import type { Principal } from '../security/principal.ts';
import type { Right } from '../security/rights.ts';
import { shortened } from '../security/shortened.ts';
import { type GatewayParts, reachableLeader } from './gateway-parts.ts';
import { PartContext } from './part-context.ts';
import type { CallControl, CallService } from './peer-calls.ts';

/** When this much is queued for a gateway, Fetch responses to it are limited to one batch. */
const BACKLOG_BYTES_MAX = 16 * 2 ** 20;

export interface LeaderRequest<Response> extends CallControl {
  /** Undefined if the broker did not respond, or the request was cancelled. */
  readonly response: Promise<Response | undefined>;
}

/**
 * The partition's leader, or undefined if none is reachable. For an unknown or forbidden partition, returns this
 * broker, whose handler produces the error.
 */
export function brokerToAsk(
  parts: GatewayParts,
  { rights }: RequestContext,
  right: Right,
  topic: string,
  partition: number,
): BrokerId | undefined {
  const { brokerId, image } = parts.cluster;
  const placement = rights.has(right, topic) ? image.topics.get(topic)?.partitions[partition] : undefined;
  return placement === undefined ? brokerId : reachableLeader(parts, placement.groupId)?.leader;
}

export function isWrongBroker({ cluster }: GatewayParts, broker: BrokerId, errorCode: number): boolean {
  if (errorCode === ErrorCode.NOT_LEADER_OR_FOLLOWER || errorCode === ErrorCode.LEADER_NOT_AVAILABLE) return true;
  return errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION && broker !== cluster.brokerId;
}

export function askBroker<Response>(
  parts: GatewayParts,
  broker: BrokerId,
  handler: AnyHandler,
  request: unknown,
  context: RequestContext,
): LeaderRequest<Response> {
  if (broker === parts.cluster.brokerId) {
    const part = new PartContext(context, parts.timers);
    const response = Promise.resolve(handler.handle(request, part) as Response | undefined);
    return { response, hurry: () => part.hurry(), cancel: () => part.cancel() };
  }
  const api = handler.api as Api;
  const { apiVersion, principal, clientHost, listener } = context;
  let resolve: (response: Response | undefined) => void;
  const response = new Promise<Response | undefined>((settle) => {
    resolve = settle;
  });
  const control = parts.peers.call(
    broker,
    api.key,
    (writer) => {
      writer.int16(apiVersion);
      for (const text of [principal, clientHost, listener]) writer.compactString(shortened(text));
      api.request.write(writer, request as never, apiVersion);
    },
    (outcome) => {
      resolve(outcome.kind === 'answered' ? (api.response.read(outcome.response, apiVersion) as Response) : undefined);
    },
  );
  const cancel = (): void => {
    control?.cancel();
    resolve(undefined);
  };
  if (control === undefined) cancel();
  else parts.metrics.forwardedRequests++;
  return { response, hurry: () => control?.hurry(), cancel };
}

/** Serves forwarded requests at the leader. The gateway has authorized them; the principal is for the audit log. */
export function leaderService(
  handler: AnyHandler,
  options: {
    readonly channel: ForwardChannel;
    readonly timers: Timers;
    readonly responseMemory: ByteBudget;
    readonly onFailure: (error: unknown) => void;
  },
): CallService {
  const api = handler.api as Api;
  return (from, reader, reply) => {
    const apiVersion = reader.int16();
    const pages = new PageOwner(options.responseMemory);
    const context = new PartContext(
      {
        apiVersion,
        principal: reader.compactString() as Principal,
        clientHost: reader.compactString(),
        listener: reader.compactString(),
        rights: EVERY_RIGHT,
        isAllowed: () => true,
        pages,
        get fetchBytesMax() {
          const { channel } = options;
          const bytesMax = Math.max(0, BACKLOG_BYTES_MAX - channel.backlogBytes(from));
          return channel.isCongested(from) ? Math.min(channel.roomBytes(from), bytesMax) : bytesMax;
        },
      },
      options.timers,
    );
    Promise.resolve(handler.handle(api.request.read(reader, apiVersion), context))
      .then((response) => {
        reply(
          response === undefined ? undefined : (writer) => api.response.write(writer, response as never, apiVersion),
          pages,
        );
      })
      .catch(options.onFailure);
    return context;
  };
}

/** Groups adjacent items of the same topic, preserving partition order. */
export function byTopic<Item extends { readonly topic: string }, Value>(
  items: readonly Item[],
  valueFor: (item: Item) => Value,
): { readonly topic: string; readonly partitions: Value[] }[] {
  const topics: { readonly topic: string; readonly partitions: Value[] }[] = [];
  for (const item of items) {
    if (topics.at(-1)?.topic !== item.topic) topics.push({ topic: item.topic, partitions: [] });
    topics.at(-1)!.partitions.push(valueFor(item));
  }
  return topics;
}
