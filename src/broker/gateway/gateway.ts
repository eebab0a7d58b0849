/**
 * A broker as the gateway of kafkajs clients, and as the leader that other gateways call (docs/internals/gateway.md).
 *
 * When kafkajs retries a send, it skips the brokers that have responded, although their partitions or its records may
 * have moved since. So it is told that one broker leads everything. A send is then one request, a retry repeats all of
 * it, and that broker forwards to the true leaders. Consumers are then redirected by a field that only they read.
 */

import { ApiKey } from '../../kafka-protocol/api-keys.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { FetchRequest } from '../../kafka-protocol/messages/fetch.ts';
import type { MetadataRequest, MetadataResponse } from '../../kafka-protocol/messages/metadata.ts';
import type { ProduceRequest, ProduceResponse } from '../../kafka-protocol/messages/produce.ts';
import type { ForwardChannel } from '../../raft/forward-channel.ts';
import type { BrokerId } from '../../std/brands.ts';
import type { Random, TimerHandle } from '../../std/environment.ts';
import { onSharedTimer, TICK_MS } from '../../std/shared-timer.ts';
import { sleep } from '../../std/sleep.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { isExemptClient } from '../config/exempt-clients.ts';
import { type Coordinator, GROUP_KEY_TYPE } from '../coordinator/coordinator.ts';
import { deleteRecordsHandler } from '../handlers/delete-records.ts';
import { fetchHandler } from '../handlers/fetch.ts';
import { findCoordinatorHandler } from '../handlers/find-coordinator.ts';
import type { HandlerServices } from '../handlers/handler-services.ts';
import { listOffsetsHandler } from '../handlers/list-offsets.ts';
import { metadataHandler } from '../handlers/metadata.ts';
import { produceHandler } from '../handlers/produce.ts';
import { withConnectionOrder } from '../handlers/producer-connections.ts';
import type { AnyHandler, RequestContext } from '../network/dispatch.ts';
import { isKafkajs, isKafkajsFetch, isKafkajsProduce, mayHaveGateway } from '../network/known-clients.ts';
import type { MemoryBudget } from '../network/memory-budget.ts';
import { ClientStarts } from './client-starts.ts';
import { ConsumerFetches } from './consumer-fetches.ts';
import { forwardOffsets } from './forward-offsets.ts';
import { batchService } from './forwarded-batches.ts';
import { forwardedCommitHandler, withForwardedCommits } from './forwarded-commits.ts';
import { ForwardedFetch } from './forwarded-fetch.ts';
import { GatewayChoice } from './gateway-choice.ts';
import type { GatewayMetrics } from './gateway-metrics.ts';
import { closeClient, type GatewayParts } from './gateway-parts.ts';
import { leaderService } from './leader-requests.ts';
import { MetadataRefreshTrigger, promptDelayMs, strandedKeys } from './metadata-refresh-trigger.ts';
import { OfflinePartitions } from './offline-partitions.ts';
import { PartitionHomes } from './partition-homes.ts';
import { PauseWatch } from './pause-watch.ts';
import { type CallService, PeerCalls } from './peer-calls.ts';
import { ProduceForwarder } from './produce-forwarder.ts';
import { ProducerShedding } from './producer-shedding.ts';
import { resendsSafely } from './resends-safely.ts';
import { RewindChallenges } from './rewind-challenges.ts';

export interface GatewayOptions {
  readonly channel: ForwardChannel;
  readonly coordinators: readonly Coordinator[];
  /** The ordinary handler of OffsetCommit. */
  readonly commit: AnyHandler;
  /** The ordinary handler of InitProducerId. */
  readonly initProducerId: AnyHandler;
  readonly random: Random;
  readonly metrics: GatewayMetrics;
  /** Limits the batches that other gateways have pending here. */
  readonly forwardedMemory: MemoryBudget;
  /** A broker with a full or stalled disk may be unable to apply metadata, so it is not chosen as a gateway. */
  readonly isDiskWorking: () => boolean;
  /** It lacks the CPU time or the bandwidth to forward well. */
  readonly isStarved: () => boolean;
  readonly onFailure: (error: unknown) => void;
}

export class Gateway {
  /** These replace the ordinary handlers of their APIs, and delegate to them for all other clients. */
  readonly handlers: readonly AnyHandler[];
  readonly #parts: GatewayParts;
  readonly #pauses: PauseWatch;
  readonly #produces: ProduceForwarder;
  readonly #prompts: MetadataRefreshTrigger;
  readonly #coordinators: readonly Coordinator[];
  readonly #homes: PartitionHomes;
  readonly #consumers: ConsumerFetches;
  /** The brokers that could be a gateway at the last review. */
  #candidates: readonly BrokerId[] = [];
  #isReviewDue = false;
  #timer: TimerHandle | undefined;

  constructor(services: HandlerServices, options: GatewayOptions) {
    const { channel, coordinators, random, metrics, forwardedMemory, isDiskWorking, isStarved, onFailure } = options;
    const { cluster, raft, config, clock, timers, responseMemory } = services;
    const fetch = fetchHandler(services);
    const offsets = [listOffsetsHandler(services), deleteRecordsHandler(services)];
    const groups = coordinators.find(({ definition }) => definition.keyType === GROUP_KEY_TYPE)!;
    const served = new Map<number, CallService>([[ApiKey.Produce, batchService(services, forwardedMemory, clock)]]);
    for (const each of [fetch, ...offsets, forwardedCommitHandler(options.commit, groups)])
      served.set(each.api.key, leaderService(each, { channel, timers, responseMemory, onFailure }));
    const onStatus = (): void => this.#reviewConsumersSoon();
    const peers = new PeerCalls({ channel, raft, services: served, isFit: isDiskWorking, onStatus });
    const choice = new GatewayChoice({ cluster, peers, clock, registeredListener: config.advertised[0]!.name });
    const offline = new OfflinePartitions(services);
    this.#parts = {
      ...services,
      random,
      channel,
      peers,
      choice,
      offline,
      rewinds: new RewindChallenges(),
      isStarved,
      metrics,
    };
    this.#coordinators = coordinators;
    this.#homes = new PartitionHomes(this.#parts);
    cluster.onImageChanged((image) => this.#homes.imageChanged(image));
    this.#consumers = new ConsumerFetches(this.#parts, this.#homes, fetch);
    this.#pauses = new PauseWatch(
      clock,
      Math.max(config['raft.liveness.timeout.ms'], 2 * TICK_MS),
      () => choice.isCutOff,
    );
    this.#produces = new ProduceForwarder(this.#parts, this.#pauses);
    this.#prompts = new MetadataRefreshTrigger(clock);
    const starts = new ClientStarts(services);
    this.handlers = [
      this.#metadata(starts),
      starts.withFirstEpoch(options.initProducerId),
      withConnectionOrder(this.#produce(), services),
      this.#fetch(fetch),
      withForwardedCommits(this.#parts, options.commit, groups),
      withPendingCoordinator(findCoordinatorHandler(services, coordinators), cluster),
      ...offsets.map((each) => this.#offsets(each)),
    ];
  }

  /** Call once clients are served, because other brokers may then name this one as a gateway. */
  invite(): void {
    this.#parts.peers.invite();
  }

  start(): void {
    const { peers, raft, offline } = this.#parts;
    peers.start();
    raft.onLeadersChanged(() => this.#produces.wake());
    raft.onBrokerLivenessChanged((broker, isLive) => {
      if (isLive) return;
      offline.brokerLost(broker);
      this.#prompts.brokerLost(broker);
      this.#homes.review();
      this.#consumers.hurry();
    });
    // Noticed only at the next tick, the end of an isolation would close the connections that were opened since.
    raft.onLeadersChanged(() => this.#pauses.review());
    raft.onLeadersChanged(() => this.#reviewConsumersSoon());
    // The other brokers must know before the consumer has rejoined, or they would make it rejoin once more.
    for (const each of this.#coordinators) each.onClientFound = () => this.#reviewConsumersSoon();
    this.#tick();
  }

  /** The first step of a graceful stop. Its producers are still served, but it gets no new clients. */
  resign(): void {
    this.#parts.peers.resign();
    this.#consumers.release();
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
    this.#parts.offline.review();
    this.#homes.review();
    this.#reviewConsumers();
    this.#timer = onSharedTimer(this.#parts.timers, TICK_MS, () => this.#tick());
  }

  #reviewConsumersSoon(): void {
    if (!this.#isReviewDue) this.#parts.timers.soon(() => this.#isReviewDue && this.#reviewConsumers());
    this.#isReviewDue = true;
  }

  #reviewConsumers(): void {
    this.#isReviewDue = false;
    const { cluster, peers, choice } = this.#parts;
    const isGone = (broker: BrokerId): boolean => !choice.isCandidate(broker);
    const stranded = strandedKeys(this.#coordinators.flatMap((each) => each.strandedClients(isGone)));
    this.#prompts.setStranded(peers.shareStranded(stranded));
    const candidates = cluster.liveBrokers().filter((broker) => choice.isCandidate(broker));
    if (candidates.length < this.#candidates.length) this.#consumers.hurry();
    this.#candidates = candidates;
  }

  #isProtected({ clientId }: RequestContext): boolean {
    const { cluster, config } = this.#parts;
    return !isExemptClient(clientId ?? '', cluster.image.brokerConfigs.get(''), config);
  }

  #metadata(starts: ClientStarts): AnyHandler {
    const ordinary = metadataHandler(this.#parts);
    const nameGateway = async (request: MetadataRequest, context: RequestContext): Promise<unknown> => {
      const response = (await ordinary.handle(request, context)) as MetadataResponse | undefined;
      if (response === undefined || !this.#isProtected(context)) return response;
      // kafkajs asks only connected brokers for metadata, so this may be its only way to leave a silent gateway.
      if (context.direct !== undefined) context.direct.mayIdle = true;
      const named = this.#parts.choice.nameGateway(response, context);
      if (named === undefined) return closeClient(this.#parts, context, 'cut_off');
      if (request.topics === null) return named;
      // This applies at any feature level, because other brokers may know of a raise before this one does.
      return this.#homes.suspendPreferences(this.#parts.choice.withoutLeavingBrokers(named), context.listener);
    };
    const handle = (body: unknown, context: RequestContext): unknown => {
      const request = body as MetadataRequest;
      const observed = starts.observe(request, context);
      if (!isKafkajs(ApiKey.Metadata, context)) return ordinary.handle(request, context);
      return request.topics === null
        ? observed.then(() => nameGateway(request, context))
        : nameGateway(request, context);
    };
    return { ...ordinary, handle };
  }

  #produce(): AnyHandler {
    const ordinary = produceHandler(this.#parts);
    const forwarding = produceHandler(this.#parts, (context, options) => this.#produces.route(context, options));
    const shedding = new ProducerShedding(this.#parts);
    const handle = (body: unknown, context: RequestContext): unknown => {
      const request = body as ProduceRequest;
      const isFromKafkajs = isKafkajsProduce(request, context);
      const { direct } = context;
      if (direct !== undefined && direct.resendsSafely !== false)
        direct.resendsSafely = resendsSafely(request, isFromKafkajs);
      const isEmpty = request.topicData.length === 0;
      if (isFromKafkajs && !isEmpty && !this.#isProtected(context)) this.#parts.metrics.unprotectedRequests++;
      if (!mayHaveGateway(ApiKey.Produce, context)) return ordinary.handle(request, context);
      if (!isFromKafkajs) return forwarding.handle(request, context);
      if (isEmpty) return rejectEmpty(this.#parts, request, context);
      const redirect = this.#isProtected(context) ? shedding.redirect(request, context) : undefined;
      if (redirect !== undefined) return redirect;
      const response = this.#prompts.forProduce(request, context.connection) ?? forwarding.handle(request, context);
      if (response instanceof Promise) this.#parts.metrics.serialProducers.observe(request, context, response);
      return response;
    };
    return { ...ordinary, handle };
  }

  #fetch(ordinary: AnyHandler): AnyHandler {
    const { cluster, timers } = this.#parts;
    const handle = (body: unknown, context: RequestContext): unknown => {
      const request = body as FetchRequest;
      if (!mayHaveGateway(ApiKey.Fetch, context) || request.sessionEpoch > 0) return ordinary.handle(request, context);
      if (!isKafkajsFetch(request, context)) return new ForwardedFetch(this.#parts, ordinary, request, context).run();
      const usesHomes = this.#isProtected(context);
      const serve = (): unknown => this.#consumers.serve(request, context, usesHomes);
      if (!this.#prompts.isDue(request, context)) return serve();
      const delayMs = usesHomes ? promptDelayMs(cluster.brokerId, this.#candidates) : 0;
      return sleep(timers, delayMs).then(() =>
        context.isClosed ? undefined : (this.#prompts.forFetch(request, context) ?? serve()),
      );
    };
    return { ...ordinary, handle };
  }

  #offsets(ordinary: AnyHandler): AnyHandler {
    const handle = (request: unknown, context: RequestContext): unknown =>
      mayHaveGateway(ordinary.api.key, context)
        ? forwardOffsets(this.#parts, ordinary, request as never, context)
        : ordinary.handle(request, context);
    return { ...ordinary, handle };
  }
}

/**
 * kafkajs must see a Produce without partitions fail. Sarama sends one at each change of its epoch, and mixes up its
 * sequences if the connection closes then. It ignores an error for a partition that it did not send, unlike kafkajs.
 */
function rejectEmpty(
  parts: GatewayParts,
  request: ProduceRequest,
  context: RequestContext,
): ProduceResponse | undefined {
  if (request.acks !== 0) {
    const failure = { index: 0, errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER, baseOffset: -1, recordErrors: [] };
    return { responses: [{ name: '', partitionResponses: [failure] }], nodeEndpoints: [] };
  }
  closeClient(parts, context, 'empty_request');
  return undefined;
}

/**
 * Wraps FindCoordinator. A kafkajs consumer that runs out of retries on COORDINATOR_NOT_AVAILABLE never restarts. So
 * it gets a broker id that it does not know: it retries that just as often, as its admin does, and then restarts.
 * A client that only resembles kafkajs uses the address, and gets NOT_COORDINATOR there.
 */
function withPendingCoordinator(ordinary: AnyHandler, cluster: Cluster): AnyHandler {
  const handle = async (request: unknown, context: RequestContext): Promise<unknown> => {
    const response = (await ordinary.handle(request, context)) as { readonly errorCode?: number } | undefined;
    const own = cluster.addressOf(cluster.brokerId, context.listener);
    const isPending =
      response?.errorCode === ErrorCode.COORDINATOR_NOT_AVAILABLE &&
      (request as { readonly keyType: number }).keyType === GROUP_KEY_TYPE;
    if (!isPending || own === undefined || !isKafkajs(ApiKey.FindCoordinator, context)) return response;
    return { errorCode: ErrorCode.NONE, errorMessage: null, nodeId: -1, host: own.host, port: own.port };
  };
  return { ...ordinary, handle };
}
