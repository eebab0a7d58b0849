import type { AnyHandler, RequestContext } from '../../broker/network/dispatch.ts';
import type { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { ProduceRequest } from '../../kafka-protocol/messages/produce.ts';
import { produceApi } from '../../kafka-protocol/messages/produce.ts';
import { nodeClock } from '../../node/node-time.ts';
import type { Match } from '../testing.d.cts';
import { type IsTarget, REQUEST_SHAPES, type RequestShape } from './request-shapes.ts';

/** Newer requests name a topic by its id alone. */
type TopicName = (name: string | undefined, topicId: string | undefined) => string | undefined;

interface RequestFault {
  readonly shape: RequestShape;
  readonly isTarget: IsTarget;
  /** Undefined for a lost response. */
  readonly errorCode: ErrorCode | undefined;
  hit(): void;
}

/** Fails requests and loses responses. All brokers share the faults, so each counts its hits once. */
export class RequestFaults {
  readonly #topicName: TopicName;
  readonly #faults = new Set<RequestFault>();
  #fetchesEndMs = 0;

  constructor(topicName: TopicName) {
    this.#topicName = topicName;
  }

  /** Returns the function that ends the fault. */
  add({ api, topic, times = 1 }: Match, errorCode: ErrorCode | undefined, onHit: () => void): () => void {
    if (api === 'EndTxn' && topic !== undefined) throw new Error('EndTxn names no topic. Leave out match.topic');
    let left = times;
    const end = (): void => void this.#faults.delete(fault);
    const fault: RequestFault = {
      shape: REQUEST_SHAPES[api],
      isTarget: (name, topicId) => topic === undefined || this.#topicName(name, topicId) === topic,
      errorCode,
      hit() {
        onHit();
        if (--left === 0) end();
      },
    };
    this.#faults.add(fault);
    return end;
  }

  /** How much longer the fetches that have already arrived may wait for records. */
  get fetchesLeftMs(): number {
    return Math.max(0, this.#fetchesEndMs - nodeClock.monotonicMs());
  }

  noteFetch(maxWaitMs: number): void {
    this.#fetchesEndMs = Math.max(this.#fetchesEndMs, nodeClock.monotonicMs() + maxWaitMs);
  }

  handle(handler: AnyHandler, request: unknown, context: RequestContext): unknown {
    const shape = REQUEST_SHAPES[handler.api.name as Match['api']];
    const fault = [...this.#faults].find((each) => each.shape === shape && shape.names(request, each.isTarget));
    if (fault === undefined || context.isClosed) return handler.handle(request, context);
    return this.#apply(fault, handler, request, context);
  }

  async #apply(fault: RequestFault, handler: AnyHandler, request: unknown, context: RequestContext): Promise<unknown> {
    const { shape, isTarget, errorCode } = fault;
    if (errorCode === undefined) {
      const response = await handler.handle(request, context);
      // A request that failed anyway does not use the fault up: its retry is the one that stores the records.
      const isLost = response !== undefined && !context.isClosed && shape.hasSucceeded(response, isTarget);
      if (!isLost || !this.#faults.has(fault)) return response;
      fault.hit();
      return context.closeConnection('A test has asked to lose this response');
    }
    fault.hit();
    const rest = shape.without(request, isTarget);
    const response = rest === undefined ? undefined : await this.handle(handler, rest, context);
    const hasNoResponse = handler.api === produceApi && (request as ProduceRequest).acks === 0;
    if (hasNoResponse) return context.closeConnection('A test has asked to fail this request');
    return shape.fail(request, isTarget, errorCode, response);
  }
}
