/**
 * DescribeTopicPartitions (75). Describes topics in the order of their names, a limited number of partitions at a time.
 * It never creates a topic. It names the true leaders, because no client that gets a gateway knows this API.
 */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import {
  type DescribeTopicPartitionsRequest,
  type DescribeTopicPartitionsResponse,
  describeTopicPartitionsApi,
} from '../../kafka-protocol/messages/describe-topic-partitions.ts';
import type { TopicImage } from '../cluster/metadata/metadata-image.ts';
import { topicNameProblem } from '../cluster/metadata/topic-name.ts';
import { type AnyHandler, defineHandler, type RequestContext } from '../network/dispatch.ts';
import { TOPIC } from '../security/rights.ts';
import { operationsOnTopic } from './authorized-operations.ts';
import type { HandlerServices } from './handler-services.ts';
import { partitionDescriber } from './partition-describer.ts';

type TopicResponse = DescribeTopicPartitionsResponse['topics'][number];

const REFRESH_TIMEOUT_MS = 2000;
/** Every replica in the ISR is eligible, and no other. Java's client fails on null. */
const NO_ELIGIBLE_REPLICAS = { eligibleLeaderReplicas: [], lastKnownElr: [] };

export function describeTopicPartitionsHandler(services: HandlerServices): AnyHandler {
  const { cluster } = services;
  return defineHandler({
    api: describeTopicPartitionsApi,
    access: [TOPIC.describe],
    async handle(request, context) {
      const { cursor } = request;
      const named = new Set(request.topics.map(({ name }) => name));
      if (cursor !== null && (cursor.partitionIndex < 0 || (named.size > 0 && !named.has(cursor.topicName)))) {
        return { topics: Array.from(named, (name) => failed(name, ErrorCode.INVALID_REQUEST)) };
      }
      const isAhead = (name: string): boolean => name >= (cursor?.topicName ?? '');
      if (named.size === 0) {
        const { rights } = context;
        const listed = cluster.listedTopics().filter(({ name }) => isAhead(name) && rights.has(TOPIC.describe, name));
        return page(
          services,
          request,
          context,
          listed.sort((some, other) => (some.name < other.name ? -1 : 1)),
          [],
        );
      }
      const names = [...named].filter(isAhead).sort();
      const isMissing = (name: string): boolean =>
        context.rights.has(TOPIC.describe, name) && !cluster.image.topics.has(name) && isLegal(name);
      const isCurrent = !names.some(isMissing) || (await cluster.refresh(REFRESH_TIMEOUT_MS));
      const absent = isCurrent ? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION : ErrorCode.LEADER_NOT_AVAILABLE;
      const [found, failures]: [TopicImage[], TopicResponse[]] = [[], []];
      for (const name of names) {
        const topic = cluster.image.topics.get(name);
        if (!context.isAllowed(TOPIC.describe, name)) failures.push(failed(name, TOPIC.describe.errorCode));
        else if (topic !== undefined) found.push(topic);
        else if (isLegal(name)) failures.push(failed(name, absent));
        else failures.push(failed(name, ErrorCode.INVALID_TOPIC_EXCEPTION));
      }
      return page(services, request, context, found, failures);
    },
  });
}

/** Each failure is on the page that covers its name. */
function page(
  services: HandlerServices,
  { cursor, responsePartitionLimit }: DescribeTopicPartitionsRequest,
  context: RequestContext,
  sorted: readonly TopicImage[],
  failures: readonly TopicResponse[],
): DescribeTopicPartitionsResponse {
  const { rights } = context;
  const describePartition = partitionDescriber(
    services,
    describeTopicPartitionsApi.key,
    context,
    ErrorCode.LISTENER_NOT_FOUND,
  );
  let room = Math.max(1, Math.min(responsePartitionLimit, services.config['max.request.partition.size.limit']));
  const topics: TopicResponse[] = [];
  const cutAt = (topicName: string, partitionIndex: number): DescribeTopicPartitionsResponse => ({
    topics: [...topics, ...failures.filter(({ name }) => name! < topicName)],
    nextCursor: { topicName, partitionIndex },
  });
  for (const { name, topicId, isInternal, partitions } of sorted) {
    if (room === 0) return cutAt(name, 0);
    const from = name === cursor?.topicName ? cursor.partitionIndex : 0;
    const shown = partitions.slice(from, from + room);
    room -= shown.length;
    topics.push({
      errorCode: ErrorCode.NONE,
      name,
      topicId,
      isInternal,
      partitions: shown.map((placement) => ({ ...describePartition(placement), ...NO_ELIGIBLE_REPLICAS })),
      topicAuthorizedOperations: operationsOnTopic(rights, name),
    });
    if (from + shown.length < partitions.length) return cutAt(name, from + shown.length);
  }
  return { topics: [...topics, ...failures] };
}

function isLegal(name: string): boolean {
  return topicNameProblem(name) === undefined;
}

function failed(name: string, errorCode: ErrorCode): TopicResponse {
  return { errorCode, name, partitions: [] };
}
