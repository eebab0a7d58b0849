/**
 * CreateTopics (19). Any broker validates names, configs and duplicates, then forwards to the controller. Responds once
 * every live broker has applied the change and each partition has a leader, or with REQUEST_TIMED_OUT. Too few brokers
 * is INVALID_REPLICATION_FACTOR; the factor is never reduced.
 *
 * Kafka accepts -1 for the broker's defaults from v4. Here all versions do, because kafkajs relies on it.
 */

import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { isInternalTopic } from '../../kafka-protocol/internal-topics.ts';
import {
  type CreateTopicsRequest,
  type CreateTopicsResponse,
  createTopicsApi,
} from '../../kafka-protocol/messages/create-topics.ts';
import type { NewTopic, NewTopicOutcome } from '../cluster/controller/change-requests.ts';
import { topicNameProblem } from '../cluster/metadata/topic-name.ts';
import { changeTopicConfigs } from '../config/config-change.ts';
import { type AnyHandler, defineHandler, type RequestContext } from '../network/dispatch.ts';
import { CLUSTER, TOPIC } from '../security/rights.ts';
import { describeTopicConfigs } from './config-entries.ts';
import type { HandlerServices } from './handler-services.ts';
import { logInertConfigs } from './log-inert-configs.ts';
import { holdBackFor, mutationPayer } from './mutation-payer.ts';

type TopicRequest = CreateTopicsRequest['topics'][number];
type TopicResponse = CreateTopicsResponse['topics'][number];

const STRICT_QUOTA_FROM_VERSION = 6;

export function createTopicsHandler(services: HandlerServices): AnyHandler {
  return defineHandler({
    api: createTopicsApi,
    access: [CLUSTER.create, TOPIC.create, TOPIC.describeConfigs],
    async handle(request, context) {
      const { validateOnly, timeoutMs } = request;
      const counts = new Map<string, number>();
      for (const { name } of request.topics) counts.set(name, (counts.get(name) ?? 0) + 1);
      const refusals = new Map<string, TopicResponse>();
      const accepted: NewTopic[] = [];
      for (const topic of request.topics) {
        const refusal = accessRefusal(context, topic) ?? refusalOf(topic, counts.get(topic.name)!);
        if (refusal !== undefined) refusals.set(topic.name, refusal);
        else accepted.push(toNewTopic(topic));
      }
      const outcomes = new Map<string, NewTopicOutcome>();
      if (accepted.length > 0) {
        for (const outcome of await services.cluster.createTopics(accepted, {
          validateOnly,
          timeoutMs,
          asker: context.asker,
          payer: mutationPayer(context, STRICT_QUOTA_FROM_VERSION),
        })) {
          outcomes.set(outcome.name, outcome);
        }
      }
      holdBackFor(context, outcomes.values());
      const created = [...outcomes.values()].filter(({ errorCode }) => errorCode === ErrorCode.NONE);
      if (created.length > 0 && !validateOnly) {
        services.audit.changed(context, 'topics', { created: created.map(({ name }) => name) });
        for (const { name, configs } of accepted) {
          if (outcomes.get(name)?.errorCode === ErrorCode.NONE) logInertConfigs(services.log, name, configs);
        }
      }
      const topics: TopicResponse[] = [];
      for (const topic of request.topics) {
        const refusal = refusals.get(topic.name);
        const outcome = outcomes.get(topic.name);
        // A duplicated name gets one result, as in Kafka.
        refusals.delete(topic.name);
        outcomes.delete(topic.name);
        if (refusal !== undefined) topics.push(refusal);
        else if (outcome !== undefined) topics.push(toResponse(services, topic, outcome, context));
      }
      return { topics };
    },
  });
}

export function mayCreateTopic(context: RequestContext, name: string): boolean {
  return context.rights.has(CLUSTER.create) || context.isAllowed(TOPIC.create, name);
}

function accessRefusal(context: RequestContext, { name }: TopicRequest): TopicResponse | undefined {
  if (mayCreateTopic(context, name)) return undefined;
  return { name, errorCode: TOPIC.create.errorCode, errorMessage: 'Authorization failed.', configs: null };
}

function refusalOf(topic: TopicRequest, timesNamed: number): TopicResponse | undefined {
  const refused = (errorCode: ErrorCode, errorMessage: string): TopicResponse => ({
    name: topic.name,
    errorCode,
    errorMessage,
    configs: null,
  });
  if (timesNamed > 1) return refused(ErrorCode.INVALID_REQUEST, 'The topic is named more than once in this request');
  const problem = topicNameProblem(topic.name);
  if (problem !== undefined) return refused(ErrorCode.INVALID_TOPIC_EXCEPTION, problem);
  if (isInternalTopic(topic.name)) {
    return refused(ErrorCode.INVALID_REQUEST, `Topic ${topic.name} is internal and can only be created by brokers`);
  }
  if (topic.assignments.length > 0 && (topic.numPartitions !== -1 || topic.replicationFactor !== -1)) {
    return refused(
      ErrorCode.INVALID_REQUEST,
      'A replica assignment cannot be combined with a partition count or replication factor',
    );
  }
  const outcome = changeTopicConfigs(
    new Map(),
    topic.configs.map(({ name, value }) => ({ name, operation: 'set', value })),
  );
  return outcome.kind === 'refused' ? refused(outcome.errorCode, outcome.message) : undefined;
}

function toNewTopic(topic: TopicRequest): NewTopic {
  return {
    name: topic.name,
    partitionCount: topic.numPartitions,
    replicationFactor: topic.replicationFactor,
    assignments: topic.assignments.map(({ partitionIndex, brokerIds }) => ({ partition: partitionIndex, brokerIds })),
    configs: topic.configs,
  };
}

function toResponse(
  services: HandlerServices,
  topic: TopicRequest,
  outcome: NewTopicOutcome,
  { rights }: RequestContext,
): TopicResponse {
  const { name, topicId, errorCode, errorMessage, partitionCount, replicationFactor } = outcome;
  if (errorCode !== ErrorCode.NONE) return { name, errorCode, errorMessage, configs: null };
  if (!rights.has(TOPIC.describeConfigs, name)) {
    const topicConfigErrorCode = TOPIC.describeConfigs.errorCode;
    return { name, topicId, errorCode, errorMessage: null, topicConfigErrorCode, configs: [] };
  }
  const own = new Map(topic.configs.map((config) => [config.name, config.value ?? '']));
  return {
    name,
    topicId,
    errorCode,
    errorMessage: null,
    numPartitions: partitionCount,
    replicationFactor,
    configs: describeTopicConfigs(services, own).map(({ name, value, readOnly, configSource, isSensitive }) => ({
      name,
      value,
      readOnly,
      configSource,
      isSensitive,
    })),
  };
}
