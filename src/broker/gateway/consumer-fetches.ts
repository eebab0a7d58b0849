/** Serves the Fetch requests of kafkajs consumers, and decides how long each may wait. */
import type { FetchRequest, FetchResponse } from '../../kafka-protocol/messages/fetch.ts';
import type { AnyHandler, ConnectionFacts, RequestContext } from '../network/dispatch.ts';
import { ForwardedFetch } from './forwarded-fetch.ts';
import { closeClient, type GatewayParts } from './gateway-parts.ts';
import { HomeRedirects } from './home-redirects.ts';
import type { PartitionHomes } from './partition-homes.ts';

/** Consumers notice the loss of a broker and recover from it within this time. */
const RECOVERY_MS = 10_000;
const RECOVERY_WAIT_MS_MAX = 200;
/** kafkajs reconnects without a backoff, and a broker that has not yet heard of the starvation can send it back. */
const SHED_AFTER_MS = 1_000;

interface Fetcher {
  readonly redirects: HomeRedirects;
  waiting: ForwardedFetch | undefined;
}

export class ConsumerFetches {
  readonly #parts: GatewayParts;
  readonly #homes: PartitionHomes;
  readonly #ordinary: AnyHandler;
  readonly #fetchers = new Map<ConnectionFacts, Fetcher>();
  #hurriedUntilMs = Number.NEGATIVE_INFINITY;
  #isStopping = false;

  constructor(parts: GatewayParts, homes: PartitionHomes, ordinary: AnyHandler) {
    this.#parts = parts;
    this.#homes = homes;
    this.#ordinary = ordinary;
  }

  /** Keeps waits short for a while. At each step of its recovery, kafkajs waits for all its fetchers. */
  hurry(): void {
    this.#hurriedUntilMs = this.#parts.clock.monotonicMs() + RECOVERY_MS;
    for (const { waiting } of this.#fetchers.values()) waiting?.hurry();
  }

  /**
   * Moves consumers away before the listener closes. kafkajs doubles its backoff at each refused connection, which adds
   * up in a rolling restart, but leaves without one if the connection is closed during a Fetch.
   */
  release(): void {
    this.#isStopping = true;
    this.hurry();
  }

  async serve(request: FetchRequest, context: RequestContext, usesHomes: boolean): Promise<FetchResponse | undefined> {
    if (usesHomes && this.#sheds(request, context)) return undefined;
    const { cluster, metrics } = this.#parts;
    for (const { topic } of request.topics) if (cluster.image.topics.has(topic)) metrics.fetchedTopics.add(topic);
    const fetcher = this.#fetcherOf(context);
    const plan = usesHomes ? fetcher.redirects.plan(request, context) : undefined;
    if (plan?.kind === 'respond') return plan.response;
    const waitMs = plan?.waitMsMax ?? request.maxWaitMs;
    const isHurried = this.#parts.clock.monotonicMs() < this.#hurriedUntilMs;
    const maxWaitMs = isHurried ? Math.min(waitMs, RECOVERY_WAIT_MS_MAX) : waitMs;
    fetcher.waiting = new ForwardedFetch(this.#parts, this.#ordinary, { ...request, maxWaitMs }, context);
    const response = await fetcher.waiting.run();
    fetcher.waiting = undefined;
    if (!usesHomes || response === undefined) return response;
    return this.#sheds(request, context) ? undefined : fetcher.redirects.renew(response);
  }

  /** Closes the connection if the consumer is better served elsewhere. */
  #sheds(request: FetchRequest, context: RequestContext): boolean {
    const { cluster, choice } = this.#parts;
    const isLeaving = this.#isStopping && !choice.isCutOff && choice.isLeaving(cluster.brokerId);
    if (!isLeaving && !this.#starves(request, context)) return false;
    closeClient(this.#parts, context, isLeaving ? 'stopping' : 'starved');
    return true;
  }

  /** A broker with a slow disk keeps its consumers, because forwarding needs no disk. */
  #starves({ topics }: FetchRequest, { connection, listener }: RequestContext): boolean {
    const { cluster, choice, clock, isStarved } = this.#parts;
    if (!isStarved() || clock.monotonicMs() - connection.openedMs < SHED_AFTER_MS) return false;
    const forwards = topics.some(({ topic, partitions }) =>
      partitions.some(({ partition }) => cluster.partition(topic, partition)?.isLeader !== true),
    );
    return forwards && choice.shedsClientsOf(listener);
  }

  #fetcherOf({ connection, direct }: RequestContext): Fetcher {
    let fetcher = this.#fetchers.get(connection);
    if (fetcher === undefined) {
      fetcher = { redirects: new HomeRedirects(this.#parts, this.#homes), waiting: undefined };
      this.#fetchers.set(connection, fetcher);
      direct?.whenClosed(() => this.#fetchers.delete(connection));
    }
    return fetcher;
  }
}
