/**
 * Produce (0).
 *
 * - Batches are handed to their logs synchronously, so a connection's pipelined requests keep their order. A partition
 *   keeps that order while batches are validated and recompressed (partition/validation-line.ts).
 * - acks=1 and acks=-1 both wait for a flush on a quorum. acks=0 gets no response, and a failure closes the connection,
 *   as in Kafka.
 * - A transactional batch waits until its partition knows that the transaction is open
 *   (partition/transactions/transaction-gate.ts). v12 adds the partition to the transaction implicitly.
 * - v8+ names the records that caused a rejection, so that clients do not blame the others.
 */

import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { type ProduceRequest, type ProduceResponse, produceApi } from '../../kafka-protocol/messages/produce.ts';
import { assert } from '../../std/assert.ts';
import type { PartitionPlacement, TopicImage } from '../cluster/metadata/metadata-image.ts';
import { type AnyHandler, defineHandler, type RequestContext } from '../network/dispatch.ts';
import { mayReuseSequences } from '../network/known-clients.ts';
import { storedProducerId, storedRecordCount } from '../partition/log/stored-batch.ts';
import type { ProduceOptions, ProduceResult } from '../partition/partition-log.ts';
import { TOPIC, TRANSACTIONAL_ID } from '../security/rights.ts';
import { mayBeFalseDuplicate } from './false-duplicates.ts';
import type { HandlerServices, RecordCounters } from './handler-services.ts';
import { endpointsOf, localPartition, otherLeaderHint } from './partition-access.ts';
import { produceCopies } from './produce-copies.ts';
import { produceTimeoutMs } from './produce-timeout.ts';

type TopicResponse = ProduceResponse['responses'][number];
type PartitionResponse = TopicResponse['partitionResponses'][number];

const HINTED_FROM_VERSION = 10;

/** Forwards the batches of one request to their leaders. */
export interface ProduceRoute {
  add(
    topic: TopicImage,
    partition: PartitionPlacement,
    records: Uint8Array,
    done: (result: ProduceResult) => void,
  ): void;
  /** After the last batch was added. */
  start(): void;
  /** Every partition of the request succeeded. */
  acknowledged(): void;
}

type RouteProduce = (context: RequestContext, options: ProduceOptions) => ProduceRoute;

/** Without `routeOf`, batches go to the local replicas. */
export function produceHandler(services: HandlerServices, routeOf?: RouteProduce): AnyHandler {
  return defineHandler({
    api: produceApi,
    access: [TOPIC.write, TRANSACTIONAL_ID.write],
    isPipelined: true,
    handle(request, context) {
      // A disconnected client retries its unanswered requests, except those with acks=0.
      if (context.isClosed && request.acks !== 0) return undefined;
      return new Promise((resolve) => produce(services, request, context, routeOf, resolve));
    },
  });
}

function produce(
  services: HandlerServices,
  request: ProduceRequest,
  context: RequestContext,
  routeOf: RouteProduce | undefined,
  resolve: (response: ProduceResponse | undefined) => void,
): void {
  const { cluster } = services;
  const { acks } = request;
  const refusal = refusalOf(request, context) ?? refusalOfAll(services);
  const options: ProduceOptions | undefined =
    refusal === undefined && isAcks(acks)
      ? {
          acks,
          timeoutMs: produceTimeoutMs(request, cluster.image),
          apiVersion: context.apiVersion,
          transactionalId: request.transactionalId,
          client: context,
          waitingSinceMs: context.waitingSinceMs,
        }
      : undefined;
  const route = options && routeOf?.(context, options);
  const hinted = new Set<number>();
  const responses: { name: string; partitionResponses: PartitionResponse[] }[] = [];
  let failure: ProduceResult | undefined;
  // Starts at 1, so that the request cannot complete before all partitions are handed over.
  let unanswered = 1;
  const answered = (): void => {
    if (--unanswered > 0) return;
    if (failure === undefined) route?.acknowledged();
    if (acks !== 0) {
      resolve({ responses, nodeEndpoints: hinted.size === 0 ? [] : endpointsOf(cluster, hinted, context.listener) });
      return;
    }
    resolve(undefined);
    // New metadata would not help a gateway's client, whose other requests would be lost with the connection.
    if (route !== undefined && failure?.errorCode === ErrorCode.LEADER_NOT_AVAILABLE) return;
    if (failure !== undefined) context.closeConnection(`Produce with acks 0 failed with error ${failure.errorCode}`);
  };

  for (const { name, partitionData } of request.topicData) {
    const isAllowed = context.isAllowed(TOPIC.write, name);
    const known = isAllowed ? cluster.image.topics.get(name) : undefined;
    // kafkajs partitions the records again after this error, so any that were stored now would be stored twice.
    const isMisrouted =
      route !== undefined && partitionData.some(({ index }) => known?.partitions[index] === undefined);
    const topic = isMisrouted ? undefined : known;
    const partitionResponses: PartitionResponse[] = new Array(partitionData.length);
    responses.push({ name, partitionResponses });
    for (let position = 0; position < partitionData.length; position++) {
      const { index, records, jobIds, partitionCount, mirrorOf } = partitionData[position]!;
      const hasIds = jobIds.length > 0;
      unanswered++;
      const stream =
        records !== null && mayReuseSequences(records, context)
          ? `${storedProducerId(records, 0)} ${topic?.topicId} ${index}`
          : undefined;
      const done = (result: ProduceResult): void => {
        if (stream !== undefined && mayBeFalseDuplicate(context.connection, stream, result))
          return done(failedProduce(ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER));
        assert(partitionResponses[position] === undefined, 'A partition answered a Produce twice');
        if (result.errorCode !== ErrorCode.NONE) failure = result;
        else count(services.records, records!);
        partitionResponses[position] = toResponse(services, topic, index, result, context.apiVersion, hinted);
        answered();
      };
      // A gateway would forward neither the ids nor the source.
      const placement = route && !hasIds && mirrorOf === '' ? topic?.partitions[index] : undefined;
      const access = placement === undefined ? localPartition(cluster, topic, index) : undefined;
      if (!isAllowed) done(failedProduce(TOPIC.write.errorCode));
      else if (options === undefined)
        done(failedProduce(refusal?.errorCode ?? ErrorCode.INVALID_REQUIRED_ACKS, refusal?.message));
      else if (access?.kind === 'error') done(failedProduce(access.errorCode));
      else if (topic!.isInternal)
        done(
          failedProduce(
            ErrorCode.INVALID_TOPIC_EXCEPTION,
            `Topic ${name} is internal and can only be written by brokers`,
          ),
        );
      else if (records === null) done(failedProduce(ErrorCode.INVALID_RECORD, 'Records are missing'));
      else if (hasIds && partitionCount !== -1 && partitionCount !== topic!.partitions.length)
        done(failedProduce(ErrorCode.NOT_ENOUGH_REPLICAS, 'The job ids were placed by another number of partitions'));
      else if (access === undefined) route!.add(topic!, placement!, records, done);
      else if (mirrorOf !== '') produceCopies(access.log, records, { ...options, mirrorOf }, done);
      else access.log.produce(records, hasIds ? { ...options, jobIds } : options, done);
    }
  }
  route?.start();
  answered();
}

function count(counters: RecordCounters, records: Uint8Array): void {
  counters.recordsIn += storedRecordCount(records, 0);
  counters.recordBytesIn += records.length;
}

function isAcks(acks: number): acks is -1 | 0 | 1 {
  return acks === -1 || acks === 0 || acks === 1;
}

function refusalOf(
  request: ProduceRequest,
  context: RequestContext,
): { errorCode: ErrorCode; message: string | null } | undefined {
  if (!isAcks(request.acks)) {
    return { errorCode: ErrorCode.INVALID_REQUIRED_ACKS, message: `Acks ${request.acks} is not -1, 0 or 1` };
  }
  if (request.transactionalId !== null) {
    const { errorCode } = TRANSACTIONAL_ID.write;
    if (!context.isAllowed(TRANSACTIONAL_ID.write, request.transactionalId)) return { errorCode, message: null };
  }
  return undefined;
}

/** Clients do not retry POLICY_VIOLATION, and Java clients show its message. */
function refusalOfAll(services: HandlerServices): ReturnType<typeof refusalOf> {
  const message = services.recordRefusal();
  return message === undefined ? undefined : { errorCode: ErrorCode.POLICY_VIOLATION, message };
}

export function failedProduce(errorCode: ErrorCode, message: string | null = null): ProduceResult {
  return { errorCode, baseOffset: -1, logAppendTimeMs: -1, logStartOffset: -1, errorMessage: message };
}

function toResponse(
  services: HandlerServices,
  topic: TopicImage | undefined,
  index: number,
  result: ProduceResult,
  apiVersion: number,
  hinted: Set<number>,
): PartitionResponse {
  const { errorCode, baseOffset, logAppendTimeMs, logStartOffset, errorMessage, badRecords = [] } = result;
  const recordErrors = badRecords.map(({ index, message }) => ({ batchIndex: index, batchIndexErrorMessage: message }));
  const response = { index, errorCode, baseOffset, logAppendTimeMs, logStartOffset, recordErrors, errorMessage };
  if (result.takenIds !== undefined) return { ...response, takenIds: result.takenIds };
  if (result.successors?.length) return { ...response, successors: result.successors };
  const isMoved = errorCode === ErrorCode.NOT_LEADER_OR_FOLLOWER || errorCode === ErrorCode.FENCED_LEADER_EPOCH;
  if (!isMoved || apiVersion < HINTED_FROM_VERSION) return response;
  const currentLeader = otherLeaderHint(services.cluster, topic, index);
  if (currentLeader === undefined) return response;
  hinted.add(currentLeader.leaderId);
  return { ...response, currentLeader };
}
