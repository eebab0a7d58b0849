/**
 * A Kafka client for administration: finds the broker that answers a question, in a version that both know, and keeps one
 * connection to each. What a broker can not answer at the moment is asked again until the time is over.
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
import { Connection, isConnectionRefused } from './connection.ts';
import { type Credentials, logIn } from './log-in.ts';
import { RequestError } from './request-error.ts';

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
  /** Undefined: the brokers ask nobody who they are. */
  readonly login?: { readonly credentials: Credentials; readonly random: Random } | undefined;
  /** For each question, however often it is asked. */
  readonly timeoutMs: number;
  /** Called while no broker has answered yet, whenever one fails or stays silent for a second. */
  readonly onUnanswered?: ((endpoint: Endpoint, reason: string) => void) | undefined;
}

export type Metadata = DecodedResponseOf<typeof metadataApi>;

const RETRY_MS = 100;
/** After so long without an answer, a question that any broker can answer goes to the next one too. */
const SECOND_OPINION_MS = 1_000;
/** One broker that does not answer must not take the time in which others would. */
const CONNECT_TIMEOUT_MS = 3_000;
/** Refusals wait at the broker. */
const LOGIN_TIMEOUT_MS = 10_000;
/** Of a session, until the client logs in again. */
const RENEWAL_SHARE = 0.8;

/** `maxVersion` keeps to the form of a message that `body` has. `codeOf` finds the error for which it is worth to ask again. */
export interface Question<A extends AnyApi> {
  readonly api: A;
  readonly body: EncodableRequestOf<A>;
  readonly maxVersion?: number;
  readonly codeOf?: (response: DecodedResponseOf<A>) => number | undefined;
}

interface OpenBroker {
  readonly connection: Connection;
  readonly versions: ReadonlyMap<number, VersionRange>;
  /** When to log in again, before the session ends. */
  readonly renewAtMs: number;
}

export class KafkaClient {
  readonly #options: KafkaClientOptions;
  /** Also those that are being opened, so that questions at the same time share one. */
  readonly #open = new Map<string, Promise<OpenBroker>>();
  /** As the last Metadata response had them. */
  #brokers: Metadata['brokers'] = [];
  #lastAnswering: Endpoint | undefined;
  #hasReachedBroker = false;
  #isClosed = false;

  constructor(options: KafkaClientOptions) {
    this.#options = options;
  }

  get timeoutMs(): number {
    return this.#options.timeoutMs;
  }

  get clock(): Clock {
    return this.#options.clock;
  }

  /** A client with connections of its own: a broker answers in order, so a request that waits holds up all behind it. */
  fork(): KafkaClient {
    return new KafkaClient({ ...this.#options, bootstrap: this.#serversInTurn(), onUnanswered: undefined });
  }

  /** The wait between two attempts. */
  async pause(): Promise<void> {
    this.#expectOpen();
    await sleep(this.#options.timers, RETRY_MS);
  }

  /** Asks any broker, first the one that answered last. */
  async ask<A extends AnyApi>(question: Question<A>): Promise<DecodedResponseOf<A>> {
    const servers = this.#serversInTurn();
    let asked: Endpoint | undefined;
    const response = await this.#retry(question, async (attempt) => {
      asked = servers[attempt % servers.length];
      return asked;
    });
    this.#lastAnswering = asked;
    return response;
  }

  /** The brokers, and these topics (null: all). Creates none. */
  async metadata(topics: readonly string[] | null): Promise<Metadata> {
    const body = { topics: topics?.map((name) => ({ name })) ?? null, allowAutoTopicCreation: false };
    const metadata = await this.#lookUp({ api: metadataApi, body });
    this.#brokers = metadata.brokers;
    return metadata;
  }

  askController<A extends AnyApi>(question: Question<A>): Promise<DecodedResponseOf<A>> {
    return this.#retry(question, async () => {
      const { brokers, controllerId } = await this.metadata([]);
      return brokers.find(({ nodeId }) => nodeId === controllerId);
    });
  }

  askBroker<A extends AnyApi>(id: number, question: Question<A>): Promise<DecodedResponseOf<A>> {
    return this.#retry(question, async (attempt) => {
      const known = (): Endpoint | undefined => this.#brokers.find(({ nodeId }) => nodeId === id);
      if (attempt > 0 || known() === undefined) await this.metadata([]);
      return known();
    });
  }

  /** Asks who leads a partition of a topic. */
  askLeader<A extends AnyApi>(topic: string, partition: number, question: Question<A>): Promise<DecodedResponseOf<A>> {
    return this.#retry(question, async () => {
      const { brokers, topics } = await this.metadata([topic]);
      const [found] = topics;
      const code = found?.errorCode ?? ErrorCode.NONE;
      // A broker looks twice before it says so.
      const isFinal = code === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION || !isRetriable(code);
      if (code !== ErrorCode.NONE && isFinal) throw new RequestError(`Topic ${topic}`, code);
      const leader = found?.partitions.find(({ partitionIndex }) => partitionIndex === partition)?.leaderId;
      return brokers.find(({ nodeId }) => nodeId === leader);
    });
  }

  askCoordinator<A extends AnyApi>(group: string, question: Question<A>): Promise<DecodedResponseOf<A>> {
    return this.#retry(question, async () => {
      const found = await this.#lookUp({
        api: findCoordinatorApi,
        body: { key: group, keyType: 0 },
        maxVersion: 3,
        codeOf: ({ errorCode }) => errorCode,
      });
      if (found.errorCode !== ErrorCode.NONE) {
        throw new RequestError(`Coordinator of group ${group}`, found.errorCode, found.errorMessage);
      }
      return found;
    });
  }

  /** One attempt, for callers that decide themselves whom to ask next. */
  async askOnce<A extends AnyApi>(
    endpoint: Endpoint,
    { api, body, maxVersion = Number.POSITIVE_INFINITY }: Question<A>,
    timeoutMs: number,
  ): Promise<DecodedResponseOf<A>> {
    const { connection, versions } = await this.#connect(endpoint, Math.min(timeoutMs, CONNECT_TIMEOUT_MS));
    const served = api.isPrivate ? api.versions : versions.get(api.key);
    const version = Math.min(api.versions.max, maxVersion, served?.max ?? -1);
    if (served === undefined || version < Math.max(api.versions.min, served.min)) {
      throw new UnservedApiError(`The broker at ${addressOf(endpoint)} does not serve ${api.name} as needed`);
    }
    return connection.request(api, version, body, timeoutMs);
  }

  /** Questions that are under way reject. */
  close(): void {
    this.#isClosed = true;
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

  /** Like `ask`, for questions that change nothing: a frozen broker does not take the time in which others would answer. */
  #lookUp<A extends AnyApi>(question: Question<A>): Promise<DecodedResponseOf<A>> {
    const { timers, timeoutMs } = this.#options;
    const waits: TimerHandle[] = [];
    return new Promise<DecodedResponseOf<A>>((resolve, reject) => {
      const askToo = async (server: Endpoint): Promise<void> => {
        const response = await this.askOnce(server, question, timeoutMs);
        if (isRetriable(question.codeOf?.(response) ?? ErrorCode.NONE)) return;
        this.#lastAnswering = server;
        resolve(response);
      };
      for (const [index, server] of this.#serversInTurn().entries()) {
        if (index > 0) waits.push(timers.after(index * SECOND_OPINION_MS, () => askToo(server).catch(() => undefined)));
      }
      this.ask(question).then(resolve, reject);
    }).finally(() => {
      for (const wait of waits) wait.cancel();
    });
  }

  async #retry<A extends AnyApi>(
    question: Question<A>,
    find: (attempt: number) => Promise<Endpoint | undefined>,
  ): Promise<DecodedResponseOf<A>> {
    const { clock, timeoutMs, bootstrap } = this.#options;
    const deadlineMs = clock.monotonicMs() + timeoutMs;
    let problem = 'nobody says who answers it';
    let cause: unknown;
    for (let attempt = 0; ; attempt++) {
      this.#expectOpen();
      const leftMs = deadlineMs - clock.monotonicMs();
      const isLast = leftMs <= RETRY_MS;
      try {
        const endpoint = await find(attempt);
        if (endpoint !== undefined) {
          const response = await this.askOnce(endpoint, question, Math.max(1, leftMs));
          const code = question.codeOf?.(response) ?? ErrorCode.NONE;
          if (!isRetriable(code) || isLast) return response;
          [problem, cause] = [errorName(code), undefined];
        }
      } catch (error) {
        if (isRefusal(error)) throw error;
        // The last attempt has so little time that its failure would hide the real cause.
        if (!isLast || attempt === 0) [problem, cause] = [(error as Error).message, error];
      }
      if (isLast) {
        const servers = bootstrap.map(addressOf).join(', ');
        const message = `No answer to ${question.api.name} from ${servers} within ${timeoutMs / 1000} s: ${problem}`;
        throw new Error(message, { cause });
      }
      // The next bootstrap server is tried at once.
      if ((attempt + 1) % bootstrap.length === 0) await this.pause();
    }
  }

  async #connect(endpoint: Endpoint, timeoutMs: number): Promise<OpenBroker> {
    this.#expectOpen();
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
        // On the same connection, and once for all who wait.
        else if (this.#open.get(name) === opening) this.#open.set(name, this.#logIn(broker));
      } catch (error) {
        forget();
        throw error;
      }
    }
  }

  async #openBroker(endpoint: Endpoint, timeoutMs: number): Promise<OpenBroker> {
    const { timers, clientId, connect, onUnanswered } = this.#options;
    const report = (reason: string): void => {
      if (!this.#hasReachedBroker && !this.#isClosed) onUnanswered?.(endpoint, reason);
    };
    const silence = onUnanswered && timers.after(SECOND_OPINION_MS, () => report('silent for 1 s'));
    try {
      const connection = new Connection(await connect(endpoint, timeoutMs), { timers, clientId });
      if (this.#isClosed) connection.close();
      // Version 0 is what every broker answers.
      const { apiKeys } = await connection.request(apiVersionsApi, 0, {}, timeoutMs);
      this.#hasReachedBroker = true;
      const versions = new Map(apiKeys.map((api) => [api.apiKey, { min: api.minVersion, max: api.maxVersion }]));
      return this.#logIn({ connection, versions, renewAtMs: Number.POSITIVE_INFINITY });
    } catch (error) {
      report(isConnectionRefused(error) ? 'connection refused' : (error as Error).message);
      throw error;
    } finally {
      silence?.cancel();
    }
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

/** Whether asking again would be in vain. */
export function isRefusal(error: unknown): boolean {
  return error instanceof RequestError || error instanceof UnservedApiError;
}

export function addressOf({ host, port }: Endpoint): string {
  return `${host}:${port}`;
}

class UnservedApiError extends Error {
  override name = 'UnservedApiError';
}
