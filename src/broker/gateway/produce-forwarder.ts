/** Manages the order, deadlines and memory of the Produce requests that a gateway holds. */
import { assert } from '../../std/assert.ts';
import type { BrokerId, GroupId } from '../../std/brands.ts';
import type { TimerHandle } from '../../std/environment.ts';
import type { ProduceRoute } from '../handlers/produce.ts';
import type { ConnectionFacts, RequestContext } from '../network/dispatch.ts';
import type { ProduceOptions } from '../partition/partition-log.ts';
import { ForwardedProduce, type ProduceContext } from './forwarded-produce.ts';
import { type GatewayParts, RETRY_MS } from './gateway-parts.ts';
import { PartitionPipeline } from './partition-pipeline.ts';
import type { PauseWatch } from './pause-watch.ts';

/** Requests older than this may use half of the request memory in total, leaving the rest for healthy partitions. */
const STUCK_MS = 2_000;
/** The share of the request memory that may be in flight to one leader. Further batches wait at the gateway. */
const LEADER_SHARE = 1 / 8;
/** A producer that waits for no more than this passes those that fill a link, within twice that share. */
const LIGHT_BYTES_MAX = 16 * 1024;
/** Above this, a connection's pipelines are cleared. Only pipelines of deleted topics can add up to so many. */
const PIPELINES_MAX = 100_000;

interface Producer {
  readonly pipelines: Map<GroupId, PartitionPipeline>;
  /** In order of arrival. */
  requests: ForwardedProduce[];
  readonly produceContext: ProduceContext;
  isScheduled: boolean;
  forwardedInPass: number;
}

export class ProduceForwarder {
  readonly #parts: GatewayParts;
  readonly #pauses: PauseWatch;
  readonly #producers = new WeakMap<ConnectionFacts, Producer>();
  /** Producers with a request since the last sweep. */
  readonly #busy = new Set<Producer>();
  readonly #inFlightBytes = new Map<BrokerId, number>();
  #sweepTimer: TimerHandle | undefined;
  #lacksRoom = false;
  #pass = 0;

  constructor(parts: GatewayParts, pauses: PauseWatch) {
    this.#parts = parts;
    this.#pauses = pauses;
  }

  route(context: RequestContext, options: ProduceOptions): ProduceRoute {
    const producer = this.#producerOf(context.connection);
    if (producer.pipelines.size > PIPELINES_MAX && producer.requests.length === 0) producer.pipelines.clear();
    const request = new ForwardedProduce(this.#parts, producer.produceContext, context, options);
    producer.requests.push(request);
    this.#busy.add(producer);
    this.#sweepTimer ??= this.#parts.timers.after(RETRY_MS, () => this.#sweep());
    return request;
  }

  /** Call when leaders change or one has room again. */
  wake(): void {
    for (const producer of this.#longestWaitingFirst()) this.#sendWaitingSoon(producer);
  }

  /** Call after client connections are closed. */
  stop(): void {
    this.#sweepTimer?.cancel();
    for (const { requests } of this.#busy) for (const request of requests) request.giveUp();
  }

  #longestWaitingFirst(): Producer[] {
    return [...this.#busy].sort((some, other) => some.forwardedInPass - other.forwardedInPass);
  }

  #producerOf(connection: ConnectionFacts): Producer {
    const known = this.#producers.get(connection);
    if (known !== undefined) return known;
    const { openedMs } = connection;
    const pipelines = new Map<GroupId, PartitionPipeline>();
    const producer: Producer = {
      pipelines,
      requests: [],
      isScheduled: false,
      forwardedInPass: 0,
      produceContext: {
        pipelineOf: (groupId) =>
          pipelines.get(groupId) ?? pipelines.set(groupId, new PartitionPipeline()).get(groupId)!,
        mayPredatePause: (arrivedMs) => this.#pauses.mayPredatePause(openedMs, arrivedMs),
        hasRoomAt: (leader, plannedBytes) => this.#hasRoomAt(leader, producer, plannedBytes),
        countInFlight: (leader, bytes) => {
          if (bytes > 0) producer.forwardedInPass = this.#pass;
          this.#countInFlight(leader, bytes);
        },
        sendWaiting: () => this.#sendWaiting(producer),
        sendWaitingSoon: () => this.#sendWaitingSoon(producer),
      },
    };
    this.#producers.set(connection, producer);
    return producer;
  }

  #sendWaiting(producer: Producer): void {
    const pass = ++this.#pass;
    const nowMs = this.#parts.clock.monotonicMs();
    for (const request of producer.requests) request.send(pass, nowMs);
    forgetAnswered(producer);
  }

  #sendWaitingSoon(producer: Producer): void {
    forgetAnswered(producer);
    if (producer.isScheduled || !producer.requests.some(({ hasWaiting }) => hasWaiting)) return;
    producer.isScheduled = true;
    this.#parts.timers.soon(() => {
      producer.isScheduled = false;
      this.#sendWaiting(producer);
    });
  }

  #hasRoomAt(leader: BrokerId, producer: Producer, plannedBytes: number): boolean {
    const { channel, config } = this.#parts;
    const inFlightBytes = this.#inFlightBytes.get(leader) ?? 0;
    const bytes = Math.max(inFlightBytes, channel.backlogBytes(leader));
    const bytesMax = config['queued.max.request.bytes'] * LEADER_SHARE;
    // Fetch responses share the link, and must not keep all batches out of it.
    const fitsLink = plannedBytes < channel.roomBytes(leader) || inFlightBytes + plannedBytes < LIGHT_BYTES_MAX;
    if ((bytes < bytesMax && fitsLink) || (bytes < 2 * bytesMax && isLight(producer))) return true;
    this.#lacksRoom = true;
    return false;
  }

  #countInFlight(leader: BrokerId, bytes: number): void {
    const totalBytes = (this.#inFlightBytes.get(leader) ?? 0) + bytes;
    assert(totalBytes >= 0, 'A call releases its bytes once');
    this.#inFlightBytes.set(leader, totalBytes);
    if (bytes > 0 || !this.#lacksRoom) return;
    this.#lacksRoom = false;
    this.wake();
  }

  #sweep(): void {
    const { clock, timers, config } = this.#parts;
    const nowMs = clock.monotonicMs();
    let stuckBytes = 0;
    for (const producer of this.#longestWaitingFirst()) {
      this.#sendWaiting(producer);
      for (const request of producer.requests) {
        const isStuck = nowMs - request.arrivedMs > STUCK_MS;
        if (isStuck) stuckBytes += request.sizeBytes;
        const takesTooMuch = isStuck && stuckBytes > config['queued.max.request.bytes'] / 2;
        if (takesTooMuch || request.isOverdue(nowMs)) request.giveUp();
      }
      if (producer.requests.length === 0) this.#busy.delete(producer);
    }
    this.#sweepTimer = this.#busy.size === 0 ? undefined : timers.after(RETRY_MS, () => this.#sweep());
  }
}

function isLight({ requests }: Producer): boolean {
  let bytes = 0;
  for (const { sizeBytes } of requests) {
    bytes += sizeBytes;
    if (bytes > LIGHT_BYTES_MAX) return false;
  }
  return true;
}

/** Replaces the array, because a loop over it may be running. */
function forgetAnswered(producer: Producer): void {
  if (producer.requests.some(({ isAnswered }) => isAnswered)) {
    producer.requests = producer.requests.filter(({ isAnswered }) => !isAnswered);
  }
}
