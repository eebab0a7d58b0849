/** A connection that sends Fetch requests to a {@link FakeBroker}'s handler, and keeps track of its session. */
import type { PartitionResponse } from '../../src/broker/handlers/fetch/fetch-scope.ts';
import { fetchHandler } from '../../src/broker/handlers/fetch.ts';
import type { AnyHandler, DirectConnection } from '../../src/broker/network/dispatch.ts';
import { type FetchResponse, fetchApi } from '../../src/kafka-protocol/messages/fetch.ts';
import type { FakeBroker } from './fake-broker.ts';

/** By default, offset 0 of partition 0 of the topic `t`. */
interface Wanted {
  readonly topic?: string;
  readonly partition?: number;
  readonly fetchOffset?: number;
  readonly currentLeaderEpoch?: number;
  readonly lastFetchedEpoch?: number;
}

export class FakeConsumer implements DirectConnection {
  withheldResponses = 0;
  mayIdle = false;
  sessionId = 0;
  /** From the last response. */
  errorCode = 0;
  answers: PartitionResponse[] = [];
  #sessionEpoch = -1;
  readonly #broker: FakeBroker;
  readonly #handler: AnyHandler;
  readonly #rackId: string;
  readonly #closedListeners: (() => void)[] = [];

  constructor(broker: FakeBroker, rackId = '') {
    this.#broker = broker;
    this.#handler = fetchHandler(broker.services);
    this.#rackId = rackId;
  }

  get listed(): number[] {
    return this.answers.map(({ partitionIndex }) => partitionIndex);
  }

  whenClosed(listener: () => void): void {
    this.#closedListeners.push(listener);
  }

  disconnect(): void {
    for (const listener of this.#closedListeners) listener();
  }

  /** Continues the session, if there is one. `more` overrides fields of the request. */
  send(wanted: readonly Wanted[], more: object = {}, version = 12): { response?: FetchResponse } {
    const topics = wanted.map(({ topic = 't', ...partition }) => ({
      topic,
      partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1_000_000, ...partition }],
    }));
    const session = { sessionId: this.sessionId, sessionEpoch: this.#sessionEpoch, forgottenTopicsData: [] };
    const body = { maxWaitMs: 0, minBytes: 1, rackId: this.#rackId, topics, ...session, ...more };
    const request = fetchApi.request.decode(Buffer.concat(fetchApi.request.encode(body, version)), version);
    const context = Object.assign(this.#broker.context(version), { direct: this });
    const sent: { response?: FetchResponse } = {};
    void Promise.resolve(this.#handler.handle(request, context) as FetchResponse).then((response) => {
      sent.response = response;
      this.errorCode = response.errorCode!;
      this.answers = response.responses.flatMap(({ partitions }) => partitions);
      if (response.errorCode !== 0) return;
      this.sessionId = response.sessionId!;
      this.#sessionEpoch = response.sessionId === 0 ? -1 : request.sessionEpoch + 1;
    });
    return sent;
  }

  /** As {@link send}, and lets a second pass. */
  async next(wanted: readonly Wanted[] = [], more: object = {}): Promise<PartitionResponse[]> {
    const sent = this.send(wanted, more);
    await this.#broker.time.runFor(1_000);
    if (sent.response === undefined) throw new Error('The Fetch is not answered');
    return this.answers;
  }

  /** Asks for a new session. */
  open(wanted: readonly Wanted[], more: object = {}): Promise<PartitionResponse[]> {
    return this.next(wanted, { sessionEpoch: 0, ...more });
  }
}
