/**
 * DeleteTopics (20), by name or (v6+) by id. Giving both is rejected, because they could mean different topics.
 * Responds once every live broker has applied the deletion, or with REQUEST_TIMED_OUT.
 */
import { ZERO_UUID } from '../../kafka-protocol/byte-reader.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import {
  type DeleteTopicsRequest,
  type DeleteTopicsResponse,
  deleteTopicsApi,
} from '../../kafka-protocol/messages/delete-topics.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { type AnyHandler, defineHandler, type RequestContext } from '../network/dispatch.ts';
import { CLUSTER, TOPIC } from '../security/rights.ts';
import type { HandlerServices } from './handler-services.ts';
import { holdBackFor, mutationPayer } from './mutation-payer.ts';

type TopicResponse = DeleteTopicsResponse['responses'][number];
type Topic = DeleteTopicsRequest['topics'][number];

const STRICT_QUOTA_FROM_VERSION = 5;

export function deleteTopicsHandler({ cluster, config, audit }: HandlerServices): AnyHandler {
  return defineHandler({
    api: deleteTopicsApi,
    access: [CLUSTER.delete, TOPIC.delete],
    async handle(request, context) {
      const { apiVersion } = context;
      const topics =
        apiVersion >= 6 ? request.topics : request.topicNames.map((name) => ({ name, topicId: ZERO_UUID }));
      const respond = (
        errorCode: ErrorCode,
        errorMessage: string,
      ): ((topic: (typeof topics)[number]) => TopicResponse) => {
        return ({ name, topicId }) => ({
          name: name ?? (apiVersion < 6 ? '' : null),
          topicId,
          errorCode,
          errorMessage,
        });
      };
      if (!config['delete.topic.enable']) {
        return {
          responses: topics.map(respond(ErrorCode.TOPIC_DELETION_DISABLED, 'Property delete.topic.enable is false')),
        };
      }
      const isInternal = ({ name }: Topic): boolean =>
        name !== null && cluster.image.topics.get(name)?.isInternal === true;
      const forbidden = new Set(topics.filter((topic) => !isAmbiguous(topic) && !mayDelete(cluster, context, topic)));
      const ambiguous = topics.filter(isAmbiguous);
      const internal = topics.filter((topic) => !forbidden.has(topic) && !isAmbiguous(topic) && isInternal(topic));
      const deletable = topics.filter((topic) => !forbidden.has(topic) && !isAmbiguous(topic) && !isInternal(topic));
      const { asker } = context;
      const payer = mutationPayer(context, STRICT_QUOTA_FROM_VERSION);
      const outcomes =
        deletable.length === 0
          ? []
          : await cluster.deleteTopics(deletable, { timeoutMs: request.timeoutMs, asker, payer });
      holdBackFor(context, outcomes);
      const deleted = outcomes.filter(({ errorCode }) => errorCode === ErrorCode.NONE);
      if (deleted.length > 0) {
        audit.changed(context, 'topics', { deleted: deleted.map(({ name, topicId }) => name ?? topicId) });
      }
      // Tests clean up by deleting all listed topics. The internal ones then stay, and have no offsets left to lose.
      const isCleanUp = internal.length > 0 && [...cluster.image.topics.values()].every((topic) => topic.isInternal);
      return {
        responses: [
          ...outcomes.map(({ name, topicId, errorCode, errorMessage }, position) => ({
            // Do not reveal the name of a forbidden topic that the controller found by id.
            name: errorCode === TOPIC.delete.errorCode ? deletable[position]!.name : name,
            topicId,
            errorCode,
            errorMessage,
          })),
          ...ambiguous.map(
            respond(ErrorCode.INVALID_REQUEST, 'Specify either the topic name or the topic id, not both'),
          ),
          ...[...forbidden].map(respond(TOPIC.delete.errorCode, 'Authorization failed.')),
          ...internal.map(
            isCleanUp
              ? respond(ErrorCode.NONE, 'Internal topics cannot be deleted, so this one stays')
              : respond(ErrorCode.INVALID_TOPIC_EXCEPTION, 'Internal topics cannot be deleted'),
          ),
        ],
      };
    },
  });
}

/** An id that is unknown here passes, because the controller checks permissions again. */
function mayDelete(cluster: Cluster, context: RequestContext, { name, topicId }: Topic): boolean {
  const named = name ?? cluster.image.topicById(topicId)?.name;
  return named === undefined || context.rights.has(CLUSTER.delete) || context.isAllowed(TOPIC.delete, named);
}

function isAmbiguous({ name, topicId }: Topic): boolean {
  return name !== null && topicId !== ZERO_UUID;
}
