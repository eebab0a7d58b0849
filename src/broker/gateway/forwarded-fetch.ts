/**
 * One Fetch request at a gateway. Each leader gets a Fetch for its partitions. When the first responds, the others are
 * told to respond at once ("hurried"), so one wait covers all leaders and no records are read and then discarded.
 *
 * A leaderless partition is omitted from the response: NOT_LEADER_OR_FOLLOWER would make kafkajs rejoin its group.
 */

import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { FetchRequest, FetchResponse } from '../../kafka-protocol/messages/fetch.ts';
import type { BrokerId } from '../../std/brands.ts';
import { sleep } from '../../std/sleep.ts';
import { responseLimit } from '../handlers/fetch/response-limit.ts';
import type { AnyHandler, RequestContext } from '../network/dispatch.ts';
import { TOPIC } from '../security/rights.ts';
import { closeClient, type GatewayParts, RETRY_MS } from './gateway-parts.ts';
import { askBroker, brokerToAsk, byTopic, isWrongBroker, type LeaderRequest } from './leader-requests.ts';

/** A hurried leader responds much sooner, unless it is alive but its forward channel is stuck. */
const HURRY_MS_MAX = 10_000;

type Answer = FetchResponse['responses'][number]['partitions'][number];

interface Item {
  readonly topic: string;
  readonly wanted: FetchRequest['topics'][number]['partitions'][number];
  answer: Answer | undefined;
}

export class ForwardedFetch {
  readonly #parts: GatewayParts;
  readonly #handler: AnyHandler;
  readonly #request: FetchRequest;
  readonly #context: RequestContext;
  readonly #items: readonly Item[];
  #deadlineMs: number;
  #stopWaiting: (() => void) | undefined;
  /** Records that wait for the other leaders' responses count against the broker's response memory. */
  #heldBytes = 0;

  constructor(parts: GatewayParts, handler: AnyHandler, request: FetchRequest, context: RequestContext) {
    this.#parts = parts;
    this.#handler = handler;
    this.#request = request;
    this.#context = context;
    this.#deadlineMs = parts.clock.monotonicMs() + request.maxWaitMs;
    this.#items = request.topics.flatMap(({ topic, partitions }) =>
      partitions.map((wanted): Item => ({ topic, wanted, answer: undefined })),
    );
  }

  async run(): Promise<FetchResponse | undefined> {
    const context = this.#context;
    const { rights } = context;
    for (let isOver = false; !isOver && !context.isClosed;) {
      const wasComplete = await this.#askLeaders();
      isOver = wasComplete || this.#leftMs <= 0 || this.#items.some(hasRecordsOrError);
      if (!isOver) await sleep(this.#parts.timers, RETRY_MS);
    }
    this.#parts.responseMemory.release(this.#heldBytes);
    if (context.isClosed) return undefined;
    if (context.rights !== rights) this.#dropUnauthorized();
    const answered = this.#items.filter(({ answer }) => answer !== undefined);
    return { errorCode: ErrorCode.NONE, sessionId: 0, responses: byTopic(answered, ({ answer }) => answer!) };
  }

  /** Responds with the records that are there, without waiting for more. */
  hurry(): void {
    this.#deadlineMs = this.#parts.clock.monotonicMs();
    this.#stopWaiting?.();
  }

  get #leftMs(): number {
    return this.#deadlineMs - this.#parts.clock.monotonicMs();
  }

  #brokerFor({ topic, wanted }: Item): BrokerId | undefined {
    return brokerToAsk(this.#parts, this.#context, TOPIC.read, topic, wanted.partition);
  }

  /** One round. True if every partition was answered by its leader. */
  async #askLeaders(): Promise<boolean> {
    const { timers, choice } = this.#parts;
    for (const item of this.#items) item.answer = undefined;
    const shares = Map.groupBy(this.#items, (item) => this.#brokerFor(item));
    const leaderless = shares.get(undefined);
    if (leaderless !== undefined && choice.isBetterElsewhere) {
      closeClient(this.#parts, this.#context, 'cut_off');
      return false;
    }
    const requests: LeaderRequest<FetchResponse>[] = [];
    const responses: Promise<void>[] = [];
    for (const [broker, share] of shares) {
      if (broker === undefined) continue;
      const maxBytes = this.#bytesMaxFor(share);
      const request = this.#ask(broker, share, maxBytes);
      requests.push(request);
      responses.push(request.response.then((response) => this.#take(broker, share, maxBytes, response)));
    }
    const cancel = (): void => {
      for (const request of requests) request.cancel();
    };
    await this.#firstOf(responses, leaderless);
    if (this.#context.isClosed) cancel();
    else for (const request of requests) request.hurry();
    const timer = timers.after(HURRY_MS_MAX, cancel);
    await Promise.all(responses).finally(() => timer.cancel());
    return this.#items.every(({ answer }) => answer !== undefined);
  }

  /** Resolves at the first response, when the wait or the connection ends, or when a missing leader appears. */
  #firstOf(responses: readonly Promise<void>[], leaderless: readonly Item[] | undefined): Promise<void> {
    const parts = this.#parts;
    return new Promise((resolve) => {
      const finish = (): void => {
        timer.cancel();
        unsubscribe();
        resolve();
      };
      const check = (): void => {
        if (leaderless === undefined || leaderless.some((item) => this.#brokerFor(item) !== undefined)) return finish();
        if (this.#leftMs <= 0 || parts.choice.isBetterElsewhere) return finish();
        timer = parts.timers.after(RETRY_MS, check);
      };
      let timer = parts.timers.after(Math.max(0, leaderless === undefined ? this.#leftMs : RETRY_MS), check);
      const unsubscribe = this.#context.onClosed(finish);
      this.#stopWaiting = finish;
      for (const response of responses) response.then(finish, finish);
    });
  }

  /** Splits the response's size limit among leaders in proportion to their partitions. */
  #bytesMaxFor(share: readonly Item[]): number {
    const bytesMax = Math.max(0, responseLimit(this.#parts, this.#context, this.#request.maxBytes));
    return Math.floor((bytesMax * share.length) / this.#items.length);
  }

  #ask(broker: BrokerId, share: readonly Item[], maxBytes: number): LeaderRequest<FetchResponse> {
    const minBytes = Math.ceil((Math.max(0, this.#request.minBytes) * share.length) / this.#items.length);
    const part = {
      ...this.#request,
      maxWaitMs: Math.max(0, Math.ceil(this.#leftMs)),
      minBytes,
      // A limit of 0 would end the leader's wait at once. It returns one batch either way.
      maxBytes: Math.max(1, maxBytes),
      topics: byTopic(share, ({ wanted }) => wanted),
      forgottenTopicsData: [],
    };
    return askBroker(this.#parts, broker, this.#handler, part, this.#context);
  }

  #take(broker: BrokerId, share: readonly Item[], maxBytes: number, response: FetchResponse | undefined): void {
    const { responseMemory } = this.#parts;
    const answers = response?.responses.flatMap(({ partitions }) => partitions) ?? [];
    const sizeBytes = answers.reduce((sum, answer) => sum + bytesOf(answer), 0);
    // Response memory has run out since `maxBytes` was computed. The next round asks for less.
    if (maxBytes > 1 && sizeBytes > 0 && responseMemory.isExhausted) {
      // Only this broker's own part borrows pages.
      if (broker === this.#parts.cluster.brokerId) this.#context.pages?.release();
      return;
    }
    responseMemory.take(sizeBytes);
    this.#heldBytes += sizeBytes;
    for (const [position, answer] of answers.entries()) {
      if (!isWrongBroker(this.#parts, broker, answer.errorCode)) share[position]!.answer = answer;
    }
  }

  /** ACLs changed while the request waited. */
  #dropUnauthorized(): void {
    for (const item of this.#items) {
      if (item.answer?.errorCode !== ErrorCode.NONE || this.#context.isAllowed(TOPIC.read, item.topic)) continue;
      const { errorCode } = TOPIC.read;
      item.answer = { partitionIndex: item.wanted.partition, errorCode, highWatermark: -1, records: [] };
    }
  }
}

function hasRecordsOrError({ answer }: Item): boolean {
  return answer !== undefined && (answer.errorCode !== ErrorCode.NONE || bytesOf(answer) > 0);
}

function bytesOf({ records }: Answer): number {
  if (records === null || records === undefined) return 0;
  return records instanceof Uint8Array ? records.length : records.reduce((sum, { length }) => sum + length, 0);
}
