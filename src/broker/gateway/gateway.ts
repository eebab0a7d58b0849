/**
 * A broker as the gateway of kafkajs clients, and as the leader that other gateways call (docs/kafkajs.md).
 *
 * When kafkajs retries a send, it skips the brokers that have responded, although their partitions or its records may
 * have moved since. So it is told that one broker leads everything. A send is then one request, a retry repeats all of
 * it, and that broker forwards to the true leaders.
 */
import { ApiKey } from '../../kafka-protocol/api-keys.ts';
import type { FetchRequest } from '../../kafka-protocol/messages/fetch.ts';
import type { MetadataResponse } from '../../kafka-protocol/messages/metadata.ts';
import type { ProduceRequest } from '../../kafka-protocol/messages/produce.ts';
import type { ForwardChannel } from '../../raft/forward-channel.ts';
import type { Random, TimerHandle } from '../../std/environment.ts';
import { LEVEL } from '../../std/feature-level.ts';
import { isExemptClient } from '../config/gateway-properties.ts';
import { deleteRecordsHandler } from '../handlers/delete-records.ts';
import { fetchHandler } from '../handlers/fetch.ts';
import type { HandlerServices } from '../handlers/handler-services.ts';
import { listOffsetsHandler } from '../handlers/list-offsets.ts';
import { metadataHandler } from '../handlers/metadata.ts';
import { produceHandler } from '../handlers/produce.ts';
import type { AnyHandler, RequestContext } from '../network/dispatch.ts';
import type { MemoryBudget } from '../network/memory-budget.ts';
import { forwardOffsets } from './forward-offsets.ts';
import { batchService } from './forwarded-batches.ts';
import { ForwardedFetch } from './forwarded-fetch.ts';
import { GatewayChoice } from './gateway-choice.ts';
import type { GatewayMetrics } from './gateway-metrics.ts';
import { closeClient, type GatewayParts } from './gateway-parts.ts';
import { isKafkajs, mayHaveGateway } from './kafkajs-fingerprint.ts';
import { leaderService } from './leader-requests.ts';
import { LossPrompts } from './loss-prompts.ts';
import { PauseWatch } from './pause-watch.ts';
import { type CallService, PeerCalls } from './peer-calls.ts';
import { ProduceForwarder } from './produce-forwarder.ts';
import { ProducerShedding } from './producer-shedding.ts';

const TICK_MS = 250;

export interface GatewayOptions {
  readonly channel: ForwardChannel;
  readonly random: Random;
  readonly metrics: GatewayMetrics;
  /** Limits the batches that other gateways have pending here. */
  readonly forwardedMemory: MemoryBudget;
  /** A broker with a full or stalled disk may be unable to apply metadata, so it is not chosen as a gateway. */
  readonly isDiskWorking: () => boolean;
  readonly onFailure: (error: unknown) => void;
}

export class Gateway {
  /** These replace the ordinary handlers of their APIs, and delegate to them for all other clients. */
  readonly handlers: readonly AnyHandler[];
  readonly #parts: GatewayParts;
  readonly #pauses: PauseWatch;
  readonly #produces: ProduceForwarder;
  readonly #prompts: LossPrompts;
  #timer: TimerHandle | undefined;

  constructor(services: HandlerServices, options: GatewayOptions) {
    const { channel, random, metrics, forwardedMemory, isDiskWorking, onFailure } = options;
    const { cluster, raft, config, clock, timers } = services;
    const fetch = fetchHandler(services);
    const offsets = [listOffsetsHandler(services), deleteRecordsHandler(services)];
    const served = new Map<number, CallService>([[ApiKey.Produce, batchService(services, forwardedMemory, clock)]]);
    for (const each of [fetch, ...offsets])
      served.set(each.api.key, leaderService(each, { channel, timers, onFailure }));
    const peers = new PeerCalls({ channel, raft, services: served, isFit: isDiskWorking });
    const choice = new GatewayChoice({ cluster, peers, clock, registeredListener: config.advertised[0]!.name });
    this.#parts = { ...services, random, channel, peers, choice, metrics };
    this.#pauses = new PauseWatch(
      clock,
      Math.max(config['raft.liveness.timeout.ms'], 2 * TICK_MS),
      () => choice.isCutOff,
    );
    this.#produces = new ProduceForwarder(this.#parts, this.#pauses);
    this.#prompts = new LossPrompts(clock);
    this.handlers = [
      this.#metadata(),
      this.#produce(),
      this.#fetch(fetch),
      ...offsets.map((each) => this.#offsets(each)),
    ];
  }

  /** Call once clients can connect, because other brokers may then name this one as a gateway. */
  start(): void {
    const { peers, raft } = this.#parts;
    peers.start();
    raft.onLeadersChanged(() => this.#produces.wake());
    raft.onBrokerLivenessChanged((_, isLive) => isLive || this.#prompts.brokerLost());
    // Noticed only at the next tick, the end of an isolation would close the connections that were opened since.
    raft.onLeadersChanged(() => this.#pauses.review());
    this.#tick();
  }

  /** The first step of a graceful stop. Its clients are still served, but it gets no new ones. */
  resign(): void {
    this.#parts.peers.resign();
  }

  /** Call after client connections are closed. */
  stop(): void {
    this.#timer?.cancel();
    this.#produces.stop();
  }

  #tick(): void {
    this.#pauses.review();
    this.#parts.peers.announce();
    this.#parts.choice.review();
    this.#timer = this.#parts.timers.after(TICK_MS, () => this.#tick());
  }

  get #isEnabled(): boolean {
    return this.#parts.cluster.image.featureLevel >= LEVEL.gateway;
  }

  /** Also true for exempt clients, whose metadata may predate the exemption. */
  #forwards(apiKey: number, context: RequestContext): boolean {
    return mayHaveGateway(apiKey, context) && this.#isEnabled;
  }

  #isProtected({ clientId }: RequestContext): boolean {
    const { cluster, config } = this.#parts;
    return this.#isEnabled && !isExemptClient(clientId ?? '', cluster.image.brokerConfigs.get(''), config);
  }

  #metadata(): AnyHandler {
    const ordinary = metadataHandler(this.#parts);
    const nameGateway = (response: MetadataResponse, context: RequestContext): MetadataResponse | undefined => {
      if (!this.#isProtected(context)) return response;
      const named = this.#parts.choice.nameGateway(response, context);
      if (named === undefined) closeClient(this.#parts, context, 'cut_off');
      return named;
    };
    return {
      ...ordinary,
      handle(request, context) {
        const response = ordinary.handle(request, context) as
          | MetadataResponse
          | undefined
          | Promise<MetadataResponse | undefined>;
        if (!isKafkajs(ApiKey.Metadata, context)) return response;
        return Promise.resolve(response).then(
          (ordinaryResponse) => ordinaryResponse && nameGateway(ordinaryResponse, context),
        );
      },
    };
  }

  #produce(): AnyHandler {
    const ordinary = produceHandler(this.#parts);
    const forwarding = produceHandler(this.#parts, (context, options) => this.#produces.route(context, options));
    const shedding = new ProducerShedding(this.#parts);
    const handle = (body: unknown, context: RequestContext): unknown => {
      const request = body as ProduceRequest;
      const isFromKafkajs = isKafkajs(ApiKey.Produce, context);
      if (isFromKafkajs && !this.#isProtected(context)) this.#parts.metrics.unprotectedRequests++;
      if (!this.#forwards(ApiKey.Produce, context)) return ordinary.handle(request, context);
      if (!isFromKafkajs) return forwarding.handle(request, context);
      if (request.topicData.length === 0) return closeClient(this.#parts, context, 'empty_request');
      const redirect = this.#isProtected(context) ? shedding.redirect(request, context) : undefined;
      if (redirect !== undefined) return redirect;
      return this.#prompts.forProduce(request, context.connection) ?? forwarding.handle(request, context);
    };
    return { ...ordinary, handle };
  }

  #fetch(ordinary: AnyHandler): AnyHandler {
    const handle = (body: unknown, context: RequestContext): unknown => {
      const request = body as FetchRequest;
      if (!this.#forwards(ApiKey.Fetch, context) || request.sessionEpoch > 0) return ordinary.handle(request, context);
      const { connection } = context;
      const prompt = isKafkajs(ApiKey.Fetch, context) ? this.#prompts.forFetch(request, connection) : undefined;
      if (prompt !== undefined) return prompt;
      const fetch = new ForwardedFetch(this.#parts, ordinary, request, context);
      return fetch.run().finally(() => this.#prompts.fetched(connection));
    };
    return { ...ordinary, handle };
  }

  #offsets(ordinary: AnyHandler): AnyHandler {
    const handle = (request: unknown, context: RequestContext): unknown =>
      this.#forwards(ordinary.api.key, context)
        ? forwardOffsets(this.#parts, ordinary, request as never, context)
        : ordinary.handle(request, context);
    return { ...ordinary, handle };
  }
}
