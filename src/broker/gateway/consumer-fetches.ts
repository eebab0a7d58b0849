/** Serves the Fetch requests of kafkajs consumers, and decides how long each may wait. */
import type { FetchRequest, FetchResponse } from '../../kafka-protocol/messages/fetch.ts';
import { sleep } from '../../std/sleep.ts';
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
/** The members of a group whose coordinator has moved are prompted within this time. */
const PROMPTED_MS = 600;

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
  #isReleasing = false;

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
  async release(): Promise<void> {
    if (this.#fetchers.size === 0) return;
    await sleep(this.#parts.timers, PROMPTED_MS);
    this.#isReleasing = true;
    this.hurry();
    if (this.#fetchers.size > 0) await sleep(this.#parts.timers, RECOVERY_WAIT_MS_MAX);
  }

  async serve(request: FetchRequest, context: RequestContext, usesHomes: boolean): Promise<FetchResponse | undefined> {
    if (usesHomes && (this.#isReleasing || this.#isShed(request, context))) {
      closeClient(this.#parts, context, this.#isReleasing ? 'stopping' : 'starved');
      return undefined;
    }
    const fetcher = this.#fetcherOf(context);
    const plan = usesHomes ? fetcher.redirects.plan(request, context) : undefined;
    if (plan?.kind === 'respond') return plan.response;
    const waitMs = plan?.waitMsMax ?? request.maxWaitMs;
    const isHurried = this.#parts.clock.monotonicMs() < this.#hurriedUntilMs;
    const maxWaitMs = isHurried ? Math.min(waitMs, RECOVERY_WAIT_MS_MAX) : waitMs;
    fetcher.waiting = new ForwardedFetch(this.#parts, this.#ordinary, { ...request, maxWaitMs }, context);
    const response = await fetcher.waiting.run();
    fetcher.waiting = undefined;
    return usesHomes && response !== undefined ? fetcher.redirects.renew(response) : response;
  }

  /** A broker with a slow disk keeps its consumers, because forwarding needs no disk. */
  #isShed({ topics }: FetchRequest, { connection, listener }: RequestContext): boolean {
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
