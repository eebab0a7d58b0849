/**
 * A Kafka admin client. It routes each request to the right broker, negotiates the API version, and keeps one
 * connection per broker. Retriable errors are retried until the timeout.
 */
import type { AnyApi, DecodedResponseOf, EncodableRequestOf } from '../kafka-protocol/api.ts';
import { ErrorCode, errorName, isRetriable } from '../kafka-protocol/error-codes.ts';
import { apiVersionsApi } from '../kafka-protocol/messages/api-versions.ts';
import { findCoordinatorApi } from '../kafka-protocol/messages/find-coordinator.ts';
import { metadataApi } from '../kafka-protocol/messages/metadata.ts';
import type { VersionRange } from '../kafka-protocol/schema.ts';
import type { Clock, Random, TimerHandle, Timers } from '../std/environment.ts';
import type { Socket } from '../std/network.ts';
import { sleep } from '../std/sleep.ts';
import { Connection, isConnectionRefused, TIMED_OUT } from './connection.ts';
import { type Credentials, logIn } from './log-in.ts';
import { expectGranted, RequestError } from './request-error.ts';

export interface Endpoint {
  readonly host: string;
  readonly port: number;
}

export interface KafkaClientOptions {
  readonly bootstrap: readonly Endpoint[];
  readonly connect: (endpoint: Endpoint, timeoutMs: number) => Promise<Socket>;
  readonly timers: Timers;
  readonly clock: Clock;
  readonly clientId: string;
  /** Undefined without SASL. */
  readonly login?: { readonly credentials: Credentials; readonly random: Random } | undefined;
  /** Per request, including all retries. */
  readonly timeoutMs: number;
  /** After this long without a response, a lookup is also sent to the next broker. The default is a second. */
  readonly hedgeMs?: number;
  /** Until the first broker has responded, called whenever one fails or is silent for a second. */
  readonly onUnanswered?: ((endpoint: Endpoint, reason: string) => void) | undefined;
  /** Called whenever a connection has ended. */
  readonly onDisconnected?: ((error: Error) => void) | undefined;
  /** With this, the client opens no connections of its own. */
  readonly newCarrier?: () => Carrier;
}

/** Sends a client's requests on connections that belong to something else. */
export type Carrier = Pick<KafkaClient, 'askOnce' | 'close'>;

export type Metadata = DecodedResponseOf<typeof metadataApi>;

const SECOND_OPINION_MS = 2000;
const RETRY_MS = 100;
const HEDGE_DELAY_MS = 1_000;
const SILENT = `silent for ${HEDGE_DELAY_MS / 1000} s`;
/** Keeps one unresponsive broker from using up the whole timeout. */
const CONNECT_TIMEOUT_MS = 3_000;
/** Long, because brokers delay the response to a failed authentication. */
const LOGIN_TIMEOUT_MS = 10_000;
/** The fraction of the SASL session lifetime after which the client reauthenticates. */
const RENEWAL_SHARE = 0.8;

/**
 * A request. `maxVersion` is the newest version that `body` fits. `codeOf` extracts the error code that decides whether
 * to retry.
 */
export interface ClientRequest<A extends AnyApi> {
  readonly api: A;
  readonly body: EncodableRequestOf<A>;
  readonly maxVersion?: number;
  /** How long the broker may hold the request, in addition to the timeout. */
  readonly waitMs?: number;
  /** For a request that is safe to repeat: a silent broker is given up after this time, which doubles with each timeout. */
  readonly firstAttemptMs?: number;
  /** A carrier must not merge it with requests about other topics, which could delay it. */
  readonly isUrgent?: boolean;
  readonly codeOf?: (response: DecodedResponseOf<A>) => number | undefined;
}

interface Wanted {
  readonly topic: string;
  readonly partition: number;
}

interface OpenBroker {
  readonly connection: Connection;
  readonly versions: ReadonlyMap<number, VersionRange>;
  /** When to reauthenticate. */
  readonly renewAtMs: number;
}

export class KafkaClient {
  readonly #options: KafkaClientOptions;
  /** Includes connections that are still opening, so that concurrent requests share one. */
  readonly #open = new Map<string, Promise<OpenBroker>>();
  readonly #carrier: Carrier | undefined;
  /** From the latest Metadata response. */
  #brokers: Metadata['brokers'] = [];
  #lastAnswering: Endpoint | undefined;
  #hasReachedBroker = false;
  #isClosed = false;

  constructor(options: KafkaClientOptions) {
    this.#options = options;
    this.#carrier = options.newCarrier?.();
  }

  get timeoutMs(): number {
    return this.#options.timeoutMs;
  }

  get clock(): Clock {
    return this.#options.clock;
  }

  get timers(): Timers {
    return this.#options.timers;
  }

  /** A client with separate connections, for slow requests: a broker responds in order, so they would block others. */
  fork(): KafkaClient {
    return new KafkaClient({ ...this.#options, bootstrap: this.#serversInTurn(), onUnanswered: undefined });
  }

  /** The retry backoff. */
  async pause(): Promise<void> {
    this.#expectOpen();
    await sleep(this.#options.timers, RETRY_MS);
  }

  /** Sends to any broker, starting with the one that responded last. */
  async ask<A extends AnyApi>(question: ClientRequest<A>): Promise<DecodedResponseOf<A>> {
    const servers = this.#serversInTurn();
    let asked: Endpoint | undefined;
    const response = await this.#retry(question, async (attempt) => {
      asked = servers[attempt % servers.length];
      return asked;
    });
    this.#lastAnswering = asked;
    return response;
  }

  /** Null requests all topics. Never auto-creates a topic. */
  async metadata(topics: readonly string[] | null): Promise<Metadata> {
    const metadata = await this.#lookUp(metadataRequest(topics));
    this.#brokers = metadata.brokers;
    return metadata;
  }

  /**
   * A broker double-checks an unknown topic, but not an unknown partition. One with a full disk may be far behind, so the
   * others are asked too. The client then stays with the one that knows.
   */
  async metadataOf(partitions: readonly Wanted[]): Promise<Metadata> {
    const names = [...new Set(partitions.map(({ topic }) => topic))];
    const first = await this.metadata(names);
    if (!lacksPartition(first, partitions)) return first;
    const asked = first.brokers.map(async (broker) => {
      const metadata = await this.askOnce(broker, metadataRequest(names), SECOND_OPINION_MS);
      if (lacksPartition(metadata, partitions)) throw new Error('This broker knows no more');
      this.#lastAnswering = broker;
      return metadata;
    });
    return Promise.any(asked).catch(() => first);
  }

  askController<A extends AnyApi>(question: ClientRequest<A>): Promise<DecodedResponseOf<A>> {
    return this.#retry(question, async () => {
      const { brokers, controllerId } = await this.metadata([]);
      return brokers.find(({ nodeId }) => nodeId === controllerId);
    });
  }

  askBroker<A extends AnyApi>(id: number, question: ClientRequest<A>): Promise<DecodedResponseOf<A>> {
    return this.#retry(question, async (attempt) => {
      const known = (): Endpoint | undefined => this.#brokers.find(({ nodeId }) => nodeId === id);
      if (attempt > 0 || known() === undefined) await this.metadata([]);
      return known();
    });
  }

  askLeader<A extends AnyApi>(
    topic: string,
    partition: number,
    question: ClientRequest<A>,
  ): Promise<DecodedResponseOf<A>> {
    return this.#retry(question, async () => {
      const { brokers, topics } = await this.metadataOf([{ topic, partition }]);
      const [found] = topics;
      const code = found?.errorCode ?? ErrorCode.NONE;
      // An unknown topic is final, because the broker double-checks before it reports one.
      const isFinal = code === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION || !isRetriable(code);
      if (code !== ErrorCode.NONE && isFinal) throw new RequestError(`Topic ${topic}`, code);
      const leader = found?.partitions.find(({ partitionIndex }) => partitionIndex === partition)?.leaderId;
      return brokers.find(({ nodeId }) => nodeId === leader);
    });
  }

  askCoordinator<A extends AnyApi>(group: string, question: ClientRequest<A>): Promise<DecodedResponseOf<A>> {
    return this.#retry(question, async () => {
      const found = await this.#lookUp({
        api: findCoordinatorApi,
        body: { key: group, keyType: 0 },
        maxVersion: 3,
        codeOf: ({ errorCode }) => errorCode,
      });
      expectGranted(`Coordinator of group ${group}`, 'Describe on the group', found.errorCode, found.errorMessage);
      return found;
    });
  }

  /** A single attempt, for callers with their own retry logic. */
  async askOnce<A extends AnyApi>(
    endpoint: Endpoint,
    question: ClientRequest<A>,
    timeoutMs: number,
  ): Promise<DecodedResponseOf<A>> {
    this.#expectOpen();
    if (this.#carrier !== undefined) return this.#carrier.askOnce(endpoint, question, timeoutMs);
    const { api, body, maxVersion = Number.POSITIVE_INFINITY, waitMs = 0 } = question;
    const { connection, versions } = await this.#connect(endpoint, Math.min(timeoutMs, CONNECT_TIMEOUT_MS));
    const served = api.isPrivate ? api.versions : versions.get(api.key);
    const version = Math.min(api.versions.max, maxVersion, served?.max ?? -1);
    if (served === undefined || version < Math.max(api.versions.min, served.min)) {
      throw new UnsupportedApiError(
        `The broker at ${addressOf(endpoint)} does not support a compatible version of ${api.name}`,
      );
    }
    return connection.request(api, version, body, timeoutMs + waitMs);
  }

  /** Rejects in-flight requests. */
  close(): void {
    this.#isClosed = true;
    this.#carrier?.close();
    this.disconnect();
  }

  /** Rejects in-flight requests. Later ones open new connections. */
  disconnect(): void {
    for (const opening of this.#open.values()) {
      opening.then(
        ({ connection }) => connection.close(),
        () => undefined,
      );
    }
    this.#open.clear();
  }

  #expectOpen(): void {
    if (this.#isClosed) throw new Error('The client is closed');
  }

  #serversInTurn(): readonly Endpoint[] {
    const all = [this.#lastAnswering ?? [], this.#options.bootstrap, this.#brokers].flat();
    return [...new Map(all.map((server) => [addressOf(server), server])).values()];
  }

  /** Like `ask`, but hedged across brokers so that a frozen one cannot use up the timeout. For reads only. */
  #lookUp<A extends AnyApi>(question: ClientRequest<A>): Promise<DecodedResponseOf<A>> {
    const { timers, timeoutMs, hedgeMs = HEDGE_DELAY_MS } = this.#options;
    const waits: TimerHandle[] = [];
    return new Promise<DecodedResponseOf<A>>((resolve, reject) => {
      const askToo = async (server: Endpoint): Promise<void> => {
        const response = await this.askOnce(server, question, timeoutMs);
        if (isRetriable(question.codeOf?.(response) ?? ErrorCode.NONE)) return;
        this.#lastAnswering = server;
        resolve(response);
      };
      const servers = this.#serversInTurn();
      const hedge = (index: number): void => {
        // The next server could respond before this one's own timer reports it.
        this.#reportUnanswered(servers[index - 1]!, SILENT);
        askToo(servers[index]!).catch(() => undefined);
      };
      for (let index = 1; index < servers.length; index++) {
        waits.push(timers.after(index * hedgeMs, () => hedge(index)));
      }
      this.ask(question).then(resolve, reject);
    }).finally(() => {
      for (const wait of waits) wait.cancel();
    });
  }

  async #retry<A extends AnyApi>(
    question: ClientRequest<A>,
    find: (attempt: number) => Promise<Endpoint | undefined>,
  ): Promise<DecodedResponseOf<A>> {
    const { clock, timeoutMs, bootstrap } = this.#options;
    const deadlineMs = clock.monotonicMs() + timeoutMs;
    let problem = 'the responsible broker is unknown or offline';
    let cause: unknown;
    let attemptMs = question.firstAttemptMs ?? Number.POSITIVE_INFINITY;
    for (let attempt = 0; ; attempt++) {
      this.#expectOpen();
      const leftMs = deadlineMs - clock.monotonicMs();
      const isLast = leftMs <= RETRY_MS;
      try {
        const endpoint = await find(attempt);
        if (endpoint !== undefined) {
          const response = await this.askOnce(endpoint, question, Math.max(1, Math.min(leftMs, attemptMs)));
          const code = question.codeOf?.(response) ?? ErrorCode.NONE;
          if (!isRetriable(code) || isLast) return response;
          problem = errorName(code);
          cause = undefined;
        }
      } catch (error) {
        if (isFinalError(error)) throw error;
        if (error === TIMED_OUT) attemptMs *= 2;
        // The last attempt has so little time that its failure would hide the real cause.
        if (!isLast || attempt === 0) {
          problem = (error as Error).message;
          cause = error;
        }
      }
      if (isLast) {
        const servers = bootstrap.map(addressOf).join(', ');
        const message = `No response to ${question.api.name} from ${servers} within ${timeoutMs / 1000} s: ${problem}`;
        throw new NoResponseError(message, { cause });
      }
      // Back off only after all bootstrap servers have been tried.
      if ((attempt + 1) % bootstrap.length === 0) await this.pause();
    }
  }

  async #connect(endpoint: Endpoint, timeoutMs: number): Promise<OpenBroker> {
    const name = addressOf(endpoint);
    for (;;) {
      const known = this.#open.get(name);
      const opening = known ?? this.#openBroker(endpoint, timeoutMs);
      if (known === undefined) this.#open.set(name, opening);
      const forget = (): void => {
        if (this.#open.get(name) === opening) this.#open.delete(name);
      };
      try {
        const broker = await opening;
        if (!broker.connection.isOpen) forget();
        else if (this.#options.clock.monotonicMs() < broker.renewAtMs) return broker;
        // Reauthenticate on the same connection, once for all waiting requests.
        else if (this.#open.get(name) === opening) this.#open.set(name, this.#logIn(broker));
      } catch (error) {
        forget();
        throw error;
      }
    }
  }

  async #openBroker(endpoint: Endpoint, timeoutMs: number): Promise<OpenBroker> {
    const { timers, clientId, connect, onUnanswered, onDisconnected } = this.#options;
    const silence = onUnanswered && timers.after(HEDGE_DELAY_MS, () => this.#reportUnanswered(endpoint, SILENT));
    try {
      const connection = new Connection(await connect(endpoint, timeoutMs), { timers, clientId, onDisconnected });
      if (this.#isClosed) connection.close();
      // Every broker supports version 0.
      const { apiKeys } = await connection.request(apiVersionsApi, 0, {}, timeoutMs);
      this.#hasReachedBroker = true;
      const versions = new Map(apiKeys.map((api) => [api.apiKey, { min: api.minVersion, max: api.maxVersion }]));
      return this.#logIn({ connection, versions, renewAtMs: Number.POSITIVE_INFINITY });
    } catch (error) {
      this.#reportUnanswered(endpoint, isConnectionRefused(error) ? 'connection refused' : (error as Error).message);
      throw error;
    } finally {
      silence?.cancel();
    }
  }

  #reportUnanswered(endpoint: Endpoint, reason: string): void {
    if (!this.#hasReachedBroker && !this.#isClosed) this.#options.onUnanswered?.(endpoint, reason);
  }

  async #logIn(broker: OpenBroker): Promise<OpenBroker> {
    const { login, clock } = this.#options;
    if (login === undefined) return broker;
    try {
      const startedMs = clock.monotonicMs();
      const options = { random: login.random, timeoutMs: LOGIN_TIMEOUT_MS };
      const sessionMs = await logIn(broker.connection, login.credentials, options);
      return {
        ...broker,
        renewAtMs: sessionMs === 0 ? Number.POSITIVE_INFINITY : startedMs + sessionMs * RENEWAL_SHARE,
      };
    } catch (error) {
      broker.connection.close();
      throw error;
    }
  }
}

export function metadataRequest(topics: readonly string[] | null): ClientRequest<typeof metadataApi> {
  const body = { topics: topics?.map((name) => ({ name })) ?? null, allowAutoTopicCreation: false };
  return { api: metadataApi, body };
}

function lacksPartition({ topics }: Metadata, wanted: readonly Wanted[]): boolean {
  const known = topics.filter(({ errorCode }) => errorCode === ErrorCode.NONE);
  const counts = new Map(known.map(({ name, partitions }) => [name, partitions.length]));
  return wanted.some(({ topic, partition }) => partition >= (counts.get(topic) ?? Number.POSITIVE_INFINITY));
}

/** Whether the error is final, so that a retry cannot help. */
export function isFinalError(error: unknown): boolean {
  return error instanceof RequestError || error instanceof UnsupportedApiError;
}

export function addressOf({ host, port }: Endpoint): string {
  return `${host}:${port}`;
}

/** The retries of a request have used up the timeout. Its `cause` is the last failure, unless that was an error code. */
export class NoResponseError extends Error {}

export class UnsupportedApiError extends Error {
  override name = 'UnsupportedApiError';
}
