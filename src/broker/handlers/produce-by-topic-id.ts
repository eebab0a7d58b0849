/**
 * Produce v13 names topics by id. The ids are resolved in the same turn in which the batches reach their logs, so a
 * batch for a deleted topic never lands in a new one of the same name.
 */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { ProduceRequest, ProduceResponse } from '../../kafka-protocol/messages/produce.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { AnyHandler, RequestContext } from '../network/dispatch.ts';
import { failedProduce } from './produce.ts';

type TopicData = ProduceRequest['topicData'][number];

const TOPIC_IDS_FROM_VERSION = 13;

/** `byName` must respond for the topics in the order of the request. */
export function produceByTopicId(cluster: Pick<Cluster, 'image'>, byName: AnyHandler): AnyHandler {
  const byId = async (request: ProduceRequest, context: RequestContext): Promise<ProduceResponse | undefined> => {
    const [known, unknown]: [TopicData[], TopicData[]] = [[], []];
    for (const data of request.topicData) {
      const topic = cluster.image.topicById(data.topicId);
      if (topic === undefined) unknown.push(data);
      else known.push({ ...data, name: topic.name });
    }
    const response = (await byName.handle({ ...request, topicData: known }, context)) as ProduceResponse | undefined;
    if (response === undefined) {
      if (unknown.length > 0 && !context.isClosed)
        context.closeConnection('Produce with acks 0 names an unknown topic id');
      return undefined;
    }
    const responses = response.responses.map(({ partitionResponses }, at) => ({
      topicId: known[at]!.topicId,
      partitionResponses,
    }));
    return { ...response, responses: unknown.length === 0 ? responses : [...responses, ...unknown.map(unknownTopic)] };
  };
  return {
    ...byName,
    handle: (request, context) =>
      context.apiVersion < TOPIC_IDS_FROM_VERSION
        ? byName.handle(request, context)
        : byId(request as ProduceRequest, context),
  };
}

function unknownTopic({ topicId, partitionData }: TopicData): ProduceResponse['responses'][number] {
  const failure = failedProduce(ErrorCode.UNKNOWN_TOPIC_ID);
  return { topicId, partitionResponses: partitionData.map(({ index }) => ({ index, ...failure })) };
}
