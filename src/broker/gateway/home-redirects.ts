/**
 * Sends the partitions that a kafkajs consumer fetches on one connection to their homes.
 *
 * kafkajs runs a fetcher for each broker. The one at the home has just begun to sleep or to wait for other partitions,
 * so this broker serves a partition for most of one `maxWaitMs` first. A wrong guess costs one such wait.
 */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { FetchRequest, FetchResponse } from '../../kafka-protocol/messages/fetch.ts';
import type { BrokerId, GroupId } from '../../std/brands.ts';
import type { RequestContext } from '../network/dispatch.ts';
import { TOPIC } from '../security/rights.ts';
import type { GatewayParts } from './gateway-parts.ts';
import { byTopic } from './leader-requests.ts';
import { fetchPrompt } from './metadata-refresh-trigger.ts';
import { homeOf, METADATA_AGE_MS, type PartitionHomes } from './partition-homes.ts';

/** A redirect comes this long before the other fetcher should wake, or a quarter of its wait if that is less. */
const MARGIN_MS = 1_000;
/** A client whose preference is suspended comes back, and is served for at least this long between two redirects. */
const SERVED_MS_MIN = 50;

export type RedirectPlan =
  | { readonly kind: 'serve'; readonly waitMsMax: number }
  | { readonly kind: 'respond'; readonly response: FetchResponse };

interface Redirect {
  readonly topic: string;
  readonly partition: number;
  readonly home: BrokerId;
}

export class HomeRedirects {
  readonly #parts: GatewayParts;
  readonly #homes: PartitionHomes;
  /** When each partition of the last request is due for its redirect. */
  #dueMs: ReadonlyMap<GroupId, number> | undefined;
  /** When the client was last made to refresh its metadata. */
  #refreshedMs = Number.NEGATIVE_INFINITY;

  constructor(parts: GatewayParts, homes: PartitionHomes) {
    this.#parts = parts;
    this.#homes = homes;
  }

  plan(request: FetchRequest, { rights, listener, connection }: RequestContext): RedirectPlan {
    const { topics, maxWaitMs } = request;
    const { cluster, raft, clock } = this.#parts;
    const nowMs = clock.monotonicMs();
    const wakesMs = (this.#dueMs === undefined ? connection.openedMs : nowMs) + maxWaitMs;
    const newDueMs = Math.max(nowMs + SERVED_MS_MIN, wakesMs - Math.min(MARGIN_MS, maxWaitMs / 4));
    const pending = new Map<GroupId, number>();
    const redirects: Redirect[] = [];
    let waitMsMax = maxWaitMs;
    for (const { topic, partitions } of topics) {
      const placements = rights.has(TOPIC.read, topic) ? cluster.image.topics.get(topic)?.partitions : undefined;
      for (const { partition } of partitions) {
        const placement = placements?.[partition];
        if (placement === undefined || homeOf(placement) === cluster.brokerId) continue;
        const home = this.#homes.usableHome(placement, listener);
        if (home === undefined) continue;
        const knownSinceMs = this.#homes.knownSinceMs(topic, placement);
        if (this.#refreshedMs < knownSinceMs) {
          if (connection.openedMs < knownSinceMs) {
            // The client rejoins its group too, as it does on Kafka when the leader has moved.
            if (raft.leaderOf(placement.groupId)?.leader !== home) continue;
            this.#refreshedMs = nowMs;
            return { kind: 'respond', response: fetchPrompt(request) };
          }
          // The client may be older than this connection.
          if (nowMs - knownSinceMs < METADATA_AGE_MS) continue;
        }
        const dueMs = this.#dueMs?.get(placement.groupId) ?? newDueMs;
        if (dueMs <= nowMs) redirects.push({ topic, partition, home });
        else pending.set(placement.groupId, dueMs);
        waitMsMax = Math.min(waitMsMax, Math.ceil(dueMs - nowMs));
      }
    }
    this.#dueMs = pending;
    return redirects.length > 0 ? { kind: 'respond', response: responseOf(redirects) } : { kind: 'serve', waitMsMax };
  }

  /** Renews the client's preference for the partitions whose home is this broker. */
  renew(response: FetchResponse): FetchResponse {
    const { image, brokerId } = this.#parts.cluster;
    const responses = response.responses.map((each) => ({
      ...each,
      partitions: each.partitions.map((answer) => {
        const placement = image.topics.get(each.topic!)?.partitions[answer.partitionIndex];
        const home = placement && homeOf(placement);
        const isHome = home === brokerId && answer.errorCode === ErrorCode.NONE;
        return isHome ? { ...answer, preferredReadReplica: home } : answer;
      }),
    }));
    return { ...response, responses };
  }
}

/** It has no records, because the home's fetcher would read them again while the application is still handling them. */
function responseOf(redirects: readonly Redirect[]): FetchResponse {
  const responses = byTopic(redirects, ({ partition, home }) => ({
    partitionIndex: partition,
    errorCode: ErrorCode.NONE,
    highWatermark: -1,
    preferredReadReplica: home,
    records: [],
  }));
  return { errorCode: ErrorCode.NONE, sessionId: 0, responses };
}
