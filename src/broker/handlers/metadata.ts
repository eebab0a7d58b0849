/**
 * Metadata (3). Served from the local metadata image and leader announcements.
 *
 * - An unknown topic triggers a refresh from the controller, and then auto-creation if allowed. The response includes
 *   the new topic's leaders, so clients that do not retry work at once.
 *   Without a controller, this broker cannot know that the topic does not exist, and says LEADER_NOT_AVAILABLE.
 * - A partition without a leader has -1 with LEADER_NOT_AVAILABLE, unless one is presumed (leader-history.ts).
 * - The list of all topics omits those that are still being created.
 */

import { ZERO_UUID } from '../../kafka-protocol/byte-reader.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { type MetadataRequest, type MetadataResponse, metadataApi } from '../../kafka-protocol/messages/metadata.ts';
import { type BrokerId, brokerId } from '../../std/brands.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { TopicImage } from '../cluster/metadata/metadata-image.ts';
import { topicNameProblem } from '../cluster/metadata/topic-name.ts';
import { type AnyHandler, defineHandler, type RequestContext } from '../network/dispatch.ts';
import { CLUSTER, TOPIC } from '../security/rights.ts';
import { operationsOnCluster, operationsOnTopic } from './authorized-operations.ts';
import { mayCreateTopic } from './create-topics.ts';
import { closeDeadEnd } from './dead-ends.ts';
import { distinctBy } from './distinct.ts';
import type { HandlerServices } from './handler-services.ts';
import { lingeringBrokers } from './lingering-brokers.ts';
import { listedBrokers } from './listed-brokers.ts';
import { holdBackFor, mutationPayer } from './mutation-payer.ts';
import { partitionDescriber } from './partition-describer.ts';

type TopicResponse = MetadataResponse['topics'][number];
type RequestedTopic = NonNullable<MetadataRequest['topics']>[number];

const REFRESH_TIMEOUT_MS = 2000;
const AUTO_CREATE_TIMEOUT_MS = 10_000;
/** For one request, whose topics could otherwise fill the heap. Clients ask again for the rest. */
const AUTO_CREATED_MAX = 1_000;
/** Creation errors that may be temporary. Clients retry only if Metadata reports LEADER_NOT_AVAILABLE. */
const NOT_YET: ReadonlySet<ErrorCode> = new Set([
  ErrorCode.REQUEST_TIMED_OUT,
  ErrorCode.NOT_CONTROLLER,
  // The cluster is waiting for a restore, which may create the topic.
  ErrorCode.POLICY_VIOLATION,
]);
const LISTENER_ERROR_FROM_VERSION = 6;
const NULL_NAME_FROM_VERSION = 12;

export function metadataHandler(services: HandlerServices): AnyHandler {
  return defineHandler({
    api: metadataApi,
    mayRunEarly: true,
    access: [TOPIC.describe, TOPIC.create, CLUSTER.create, CLUSTER.describe],
    handle(request, context) {
      const topics = request.topics && distinctBy(request.topics, keyOf);
      return describe(services, { ...request, topics }, context);
    },
  });
}

/** Topic names contain no spaces, so ids cannot collide with them. */
function keyOf({ name, topicId }: RequestedTopic): string | null {
  return topicId === ZERO_UUID ? name : ` ${topicId}`;
}

function describe(
  services: HandlerServices,
  request: MetadataRequest,
  context: RequestContext,
): MetadataResponse | undefined | Promise<MetadataResponse | undefined> {
  const { topics } = request;
  const describeTopic = topicDescriber(services, request, context);
  const all = topics === null || (context.apiVersion === 0 && topics.length === 0);
  if (all) {
    const { rights } = context;
    const listed = services.cluster.listedTopics().filter(({ name }) => rights.has(TOPIC.describe, name));
    return respond(services, request, context, listed.map(describeTopic));
  }
  const found = topics.map((topic) => findTopic(services.cluster, topic));
  const forbidden = new Set(
    topics.filter((topic, position) => {
      const name = topic.topicId === ZERO_UUID ? topic.name : found[position]?.name;
      return name != null && !context.isAllowed(TOPIC.describe, name);
    }),
  );
  if (forbidden.size === 0 && !found.includes(undefined)) {
    return respond(services, request, context, (found as TopicImage[]).map(describeTopic));
  }
  return describeWithUnknown(services, request, context, forbidden);
}

async function describeWithUnknown(
  services: HandlerServices,
  request: MetadataRequest,
  context: RequestContext,
  /** Neither refreshed nor created, so that their existence is not revealed. */
  forbidden: ReadonlySet<RequestedTopic>,
): Promise<MetadataResponse | undefined> {
  const { apiVersion } = context;
  const { cluster, config } = services;
  const topics = request.topics ?? [];
  const mayCreate = request.allowAutoTopicCreation || apiVersion < 4;
  const isLegal = (topic: RequestedTopic): boolean => topic.name === null || topicNameProblem(topic.name) === undefined;
  const isMissing = (topic: RequestedTopic): boolean =>
    !forbidden.has(topic) && isLegal(topic) && findTopic(cluster, topic) === undefined;
  const isCurrent = !topics.some(isMissing) || (await cluster.refresh(REFRESH_TIMEOUT_MS));
  const absent = (errorCode: ErrorCode): ErrorCode => (isCurrent ? errorCode : ErrorCode.LEADER_NOT_AVAILABLE);
  const failures = new Map<string, ErrorCode>();
  if (mayCreate && config['auto.create.topics.enable']) {
    const names = new Set<string>();
    for (const topic of topics) {
      if (topic.topicId !== ZERO_UUID || topic.name === null || !isLegal(topic) || forbidden.has(topic)) continue;
      if (findTopic(cluster, topic) !== undefined) continue;
      if (!mayCreateTopic(context, topic.name)) failures.set(topic.name, TOPIC.create.errorCode);
      else if (names.size < AUTO_CREATED_MAX) names.add(topic.name);
      else failures.set(topic.name, ErrorCode.LEADER_NOT_AVAILABLE);
    }
    if (names.size > 0) await createTopics(services, [...names], failures, context);
  }
  const describeTopic = topicDescriber(services, request, context);
  return respond(
    services,
    request,
    context,
    topics.map((requested): TopicResponse => {
      const topic = findTopic(cluster, requested);
      const { topicId } = requested;
      const named = topic?.name ?? requested.name;
      // Check again: the refresh may have brought new ACLs, or the name of a topic id.
      if (forbidden.has(requested) || (named !== null && !context.isAllowed(TOPIC.describe, named))) {
        const name = requested.name ?? (apiVersion < NULL_NAME_FROM_VERSION ? '' : null);
        return unknownTopic(TOPIC.describe.errorCode, name, topicId);
      }
      if (topic !== undefined) return describeTopic(topic);
      // The name is nullable from v10 in requests, but only from v12 in responses.
      const name = requested.name ?? (apiVersion < NULL_NAME_FROM_VERSION ? '' : null);
      if (topicId !== ZERO_UUID) return unknownTopic(absent(ErrorCode.UNKNOWN_TOPIC_ID), name, topicId);
      if (requested.name === null) return unknownTopic(ErrorCode.INVALID_REQUEST, name, topicId);
      if (!isLegal(requested)) return unknownTopic(ErrorCode.INVALID_TOPIC_EXCEPTION, name, topicId);
      return unknownTopic(failures.get(requested.name) ?? absent(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION), name, topicId);
    }),
  );
}

async function createTopics(
  { cluster, audit }: HandlerServices,
  names: string[],
  failures: Map<string, ErrorCode>,
  context: RequestContext,
): Promise<void> {
  const { asker } = context;
  const payer = mutationPayer(context, Number.POSITIVE_INFINITY);
  const outcomes = await cluster.createTopics(
    names.map((name) => ({ name, partitionCount: -1, replicationFactor: -1, assignments: [], configs: [] })),
    { validateOnly: false, timeoutMs: AUTO_CREATE_TIMEOUT_MS, asker, payer },
  );
  holdBackFor(context, outcomes);
  const created = outcomes.filter(({ errorCode }) => errorCode === ErrorCode.NONE).map(({ name }) => name);
  if (created.length > 0) audit.changed(context, 'topics', { created });
  for (const { name, errorCode, limit } of outcomes) {
    if (errorCode === ErrorCode.TOPIC_ALREADY_EXISTS) await cluster.refresh(REFRESH_TIMEOUT_MS);
    else if (NOT_YET.has(errorCode) && limit === undefined) failures.set(name, ErrorCode.LEADER_NOT_AVAILABLE);
    else if (errorCode !== ErrorCode.NONE) failures.set(name, errorCode);
  }
}

function findTopic(cluster: Cluster, requested: RequestedTopic): TopicImage | undefined {
  const { image } = cluster;
  if (requested.topicId !== ZERO_UUID) return image.topicById(requested.topicId);
  return requested.name === null ? undefined : image.topics.get(requested.name);
}

function unknownTopic(errorCode: ErrorCode, name: string | null, topicId: string): TopicResponse {
  return { errorCode, name, topicId, partitions: [] };
}

function respond(
  services: HandlerServices,
  { topics: named, includeClusterAuthorizedOperations }: MetadataRequest,
  context: RequestContext,
  topics: TopicResponse[],
): MetadataResponse | undefined {
  const { cluster } = services;
  // Monitoring tools poll the list of all topics, and need it most during an outage.
  const isUnsure = (): boolean => Boolean(named?.length) && topics.some((topic) => !hasKnownLeaders(cluster, topic));
  if (closeDeadEnd(services, metadataApi.key, context, isUnsure)) return undefined;
  const alsoListed = new Set([...lingeringBrokers(services, context), ...leadersIn(topics)]);
  const listed = listedBrokers(services, context, [...alsoListed]);
  if (listed === undefined) return undefined;
  const { brokers, controllerId } = listed;
  return {
    brokers: brokers.map(({ brokerId, ...address }) => ({ nodeId: brokerId, ...address })),
    clusterId: cluster.image.clusterId,
    controllerId,
    topics,
    ...(includeClusterAuthorizedOperations ? { clusterAuthorizedOperations: operationsOnCluster(context.rights) } : {}),
  };
}

function hasKnownLeaders({ image, routes }: Cluster, { errorCode, name, partitions }: TopicResponse): boolean {
  if ([{ errorCode }, ...partitions].some((each) => each.errorCode !== ErrorCode.NONE)) return false;
  return image.topics.get(name!)!.partitions.every(({ groupId }) => routes.leaderOf(groupId) !== undefined);
}

function leadersIn(topics: readonly TopicResponse[]): Set<BrokerId> {
  const leaders = new Set<BrokerId>();
  for (const { partitions } of topics) {
    for (const { leaderId } of partitions) if (leaderId !== -1) leaders.add(brokerId(leaderId));
  }
  return leaders;
}

function topicDescriber(
  services: HandlerServices,
  { includeTopicAuthorizedOperations }: MetadataRequest,
  context: RequestContext,
): (topic: TopicImage) => TopicResponse {
  const { rights, apiVersion } = context;
  const unreachable =
    apiVersion < LISTENER_ERROR_FROM_VERSION ? ErrorCode.LEADER_NOT_AVAILABLE : ErrorCode.LISTENER_NOT_FOUND;
  const describePartition = partitionDescriber(services, metadataApi.key, context, unreachable);
  return (topic) => ({
    errorCode: ErrorCode.NONE,
    name: topic.name,
    topicId: topic.topicId,
    isInternal: topic.isInternal,
    partitions: topic.partitions.map(describePartition),
    ...(includeTopicAuthorizedOperations ? { topicAuthorizedOperations: operationsOnTopic(rights, topic.name) } : {}),
  });
}
