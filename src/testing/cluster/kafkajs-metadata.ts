import { isExemptClient } from '../../broker/config/exempt-clients.ts';
import { GROUP_KEY_TYPE } from '../../broker/coordinator/coordinator.ts';
import { withLeader } from '../../broker/gateway/gateway-choice.ts';
import type { AnyHandler, RequestContext } from '../../broker/network/dispatch.ts';
import { isKafkajs } from '../../broker/network/known-clients.ts';
import { ApiKey } from '../../kafka-protocol/api-keys.ts';
import type { FetchResponse } from '../../kafka-protocol/messages/fetch.ts';
import type { MetadataRequest, MetadataResponse } from '../../kafka-protocol/messages/metadata.ts';
import type { Assembly } from '../../server/assemble.ts';
import type { BrokerId } from '../../std/brands.ts';
import { brokerId } from '../../std/brands.ts';
import { KafkajsRoles } from './kafkajs-roles.ts';
import type { TestBrokers } from './test-brokers.ts';
import type { Obstacle } from './wait-until.ts';

const ELECTION_MS_MAX = 1_000;

/**
 * A kafkajs consumer runs a fetcher for each listed broker. One without partitions sleeps for five seconds, and every
 * rebalance, retry and `disconnect()` waits for it. So the group coordinator becomes the gateway, and only
 * coordinators are listed. Any gateway is safe, as long as a response names the same one for all partitions.
 * A client that needs the other brokers gets them too.
 */
export class KafkajsMetadata {
  /** The kinds of coordinators that clients have asked for. */
  readonly keyTypes = new Set([GROUP_KEY_TYPE]);
  readonly roles = new KafkajsRoles();
  readonly #brokers: () => TestBrokers;

  constructor(brokers: () => TestBrokers) {
    this.#brokers = brokers;
  }

  async handle(
    handler: AnyHandler,
    request: MetadataRequest,
    context: RequestContext,
    asked: number,
  ): Promise<unknown> {
    // An admin client names no topics, and gets all brokers.
    if (!request.topics?.length || !this.#hasGateway(context)) return handler.handle(request, context);
    await this.#awaitElection();
    await this.#brokers().moveCoordinatorsOffSeed();
    await this.#awaitElection();
    const response = (await handler.handle(request, context)) as MetadataResponse | undefined;
    const needed = this.#coordinators(this.#brokers().mainSide());
    const [gateway] = needed;
    const brokers = response?.brokers.filter(({ nodeId }) => needed.has(brokerId(nodeId))) ?? [];
    if (response === undefined || gateway === undefined || brokers.length < needed.size) return response;
    if (this.roles.needsAllBrokers(request, context, asked === gateway)) return withLeader(response, gateway);
    // Every broker forwards requests to the controller.
    return withLeader({ ...response, brokers, controllerId: gateway }, gateway);
  }

  /** Without a coordinator, the client gets the ordinary response. */
  #awaitElection(): Promise<void> {
    const check = (): Obstacle =>
      this.#coordinators(this.#brokers().majority()).has(undefined) ? 'no leader' : undefined;
    return this.#brokers()
      .until(check, ELECTION_MS_MAX)
      .catch(() => undefined);
  }

  #hasGateway(context: RequestContext): boolean {
    const [broker] = this.#brokers().mainSide();
    if (broker === undefined || !isKafkajs(ApiKey.Metadata, context)) return false;
    const { config } = this.#brokers().cluster.broker(broker.id)!;
    return !isExemptClient(context.clientId ?? '', broker.stateMachine.image.brokerConfigs.get(''), config);
  }

  /** The group coordinator comes first. Undefined stands for one that is being elected. */
  #coordinators([broker]: readonly Assembly[]): Set<BrokerId | undefined> {
    const partitions = broker?.coordinators
      .filter(({ definition }) => this.keyTypes.has(definition.keyType))
      .flatMap(({ definition }) => broker.stateMachine.image.topics.get(definition.topic)?.partitions ?? []);
    return new Set(partitions?.map(({ groupId }) => this.#brokers().leaderOf(groupId)?.id));
  }
}

/** Keeps a consumer at its gateway, since it knows no other broker. */
export function withoutRedirects(response: FetchResponse): FetchResponse {
  const responses = response.responses.map((topic) => ({
    ...topic,
    partitions: topic.partitions.map((partition) => ({ ...partition, preferredReadReplica: -1 })),
  }));
  return { ...response, responses };
}
