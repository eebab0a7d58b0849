import { failedProduce } from '../../broker/handlers/produce.ts';
import type { AnyApi, RequestOf, ResponseOf } from '../../kafka-protocol/api.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { endTxnApi } from '../../kafka-protocol/messages/end-txn.ts';
import type { fetchApi } from '../../kafka-protocol/messages/fetch.ts';
import type { offsetCommitApi } from '../../kafka-protocol/messages/offset-commit.ts';
import type { produceApi } from '../../kafka-protocol/messages/produce.ts';
import { refuseCommit } from '../../modules/groups/handlers/offsets-to-commit.ts';
import type { Match } from '../testing.d.cts';

/** Whether a topic, as a request or response names it, is the one that a fault is meant for. */
export type IsTarget = (name: string | undefined, topicId?: string) => boolean;

/** How to find a topic in the requests and responses of one API. */
export interface RequestShape<Request = unknown, Response = unknown> {
  names(request: Request, isTarget: IsTarget): boolean;
  /** What remains to be executed without the target; undefined if nothing does. */
  without(request: Request, isTarget: IsTarget): Request | undefined;
  /** Adds the target's error to the response for the rest. */
  fail(request: Request, isTarget: IsTarget, errorCode: ErrorCode, rest: Response | undefined): Response;
  hasSucceeded(response: Response, isTarget: IsTarget): boolean;
}

type ShapeOf<A extends AnyApi> = RequestShape<RequestOf<A>, ResponseOf<A>>;

const isSuccess = ({ errorCode }: { readonly errorCode?: number | undefined }): boolean => !errorCode;

const produce: ShapeOf<typeof produceApi> = {
  names: ({ topicData }, isTarget) => topicData.some(({ name, topicId }) => isTarget(name, topicId)),
  without(request, isTarget) {
    const topicData = request.topicData.filter(({ name, topicId }) => !isTarget(name, topicId));
    return topicData.length === 0 ? undefined : { ...request, topicData };
  },
  fail({ topicData }, isTarget, errorCode, rest) {
    const failed = topicData
      .filter(({ name, topicId }) => isTarget(name, topicId))
      .map(({ name, topicId, partitionData }) => ({
        name,
        topicId,
        partitionResponses: partitionData.map(({ index }) => ({
          index,
          ...failedProduce(errorCode),
          recordErrors: [],
        })),
      }));
    return { ...rest, responses: [...(rest?.responses ?? []), ...failed] };
  },
  hasSucceeded: ({ responses }, isTarget) =>
    responses.some(
      ({ name, topicId, partitionResponses }) => isTarget(name, topicId) && partitionResponses.some(isSuccess),
    ),
};

const fetch: ShapeOf<typeof fetchApi> = {
  names: ({ topics }, isTarget) => topics.some(({ topic, topicId }) => isTarget(topic, topicId)),
  without(request, isTarget) {
    const topics = request.topics.filter(({ topic, topicId }) => !isTarget(topic, topicId));
    return topics.length === 0 ? undefined : { ...request, topics };
  },
  fail({ topics }, isTarget, errorCode, rest) {
    const failed = topics
      .filter(({ topic, topicId }) => isTarget(topic, topicId))
      .map(({ topic, topicId, partitions }) => ({
        topic,
        topicId,
        partitions: partitions.map(({ partition }) => ({
          partitionIndex: partition,
          errorCode,
          highWatermark: -1,
          abortedTransactions: [],
          records: [],
        })),
      }));
    return { errorCode: ErrorCode.NONE, sessionId: 0, ...rest, responses: [...(rest?.responses ?? []), ...failed] };
  },
  hasSucceeded: ({ responses }, isTarget) =>
    responses.some(({ topic, topicId, partitions }) => isTarget(topic, topicId) && partitions.some(isSuccess)),
};

const offsetCommit: ShapeOf<typeof offsetCommitApi> = {
  names: ({ topics }, isTarget) => topics.some(({ name, topicId }) => isTarget(name, topicId)),
  without(request, isTarget) {
    const topics = request.topics.filter(({ name, topicId }) => !isTarget(name, topicId));
    return topics.length === 0 ? undefined : { ...request, topics };
  },
  fail({ topics }, isTarget, errorCode, rest) {
    const targets = topics.filter(({ name, topicId }) => isTarget(name, topicId));
    return { topics: [...(rest?.topics ?? []), ...refuseCommit(targets, errorCode).topics] };
  },
  hasSucceeded: ({ topics }, isTarget) =>
    topics.some(({ name, topicId, partitions }) => isTarget(name, topicId) && partitions.some(isSuccess)),
};

const endTxn: ShapeOf<typeof endTxnApi> = {
  names: () => true,
  without: () => undefined,
  fail: (_request, _isTarget, errorCode) => ({ errorCode }),
  hasSucceeded: isSuccess,
};

export const REQUEST_SHAPES: Readonly<Record<Match['api'], RequestShape>> = {
  Produce: produce,
  Fetch: fetch,
  OffsetCommit: offsetCommit,
  EndTxn: endTxn,
};
