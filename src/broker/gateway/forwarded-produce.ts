/**
 * One Produce request at a gateway. Its batches are forwarded to their leaders and retried until they are stored, the
 * request times out, or the client disconnects.
 */

import { ApiKey } from '../../kafka-protocol/api-keys.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { assert } from '../../std/assert.ts';
import type { BrokerId, GroupId } from '../../std/brands.ts';
import { BATCH_BYTES_MAX } from '../../std/size-limits.ts';
import type { PartitionPlacement, TopicImage } from '../cluster/metadata/metadata-image.ts';
import { failedProduce, type ProduceRoute } from '../handlers/produce.ts';
import type { RequestContext } from '../network/dispatch.ts';
import { isKafkajsBatch } from '../network/known-clients.ts';
import type { ProduceOptions, ProduceResult } from '../partition/partition-log.ts';
import type { BatchContent } from '../partition/producers/batch-content.ts';
import { appendForwarded, isIdempotentBatch, readResults, writeBatches } from './forwarded-batches.ts';
import { closeClient, type GatewayParts, HOLD_MS_MAX, isOffline, RETRY_MS, reachableLeader } from './gateway-parts.ts';
import type { PartitionPipeline, SentBatch } from './partition-pipeline.ts';
import type { CallControl, CallOutcome } from './peer-calls.ts';
import type { SequenceTracker } from './sequence-tracker.ts';

/** Too few replicas or a full disk can persist, so report it about as soon as a broker without a gateway would. */
const REJECTION_HOLD_MS = 2_000;
/** Batches are grouped into calls of up to this size. A larger batch gets its own call. */
const CALL_BYTES_MAX = 4 * 2 ** 20;
const NOT_LEADER = failedProduce(ErrorCode.NOT_LEADER_OR_FOLLOWER);
const OFFLINE = failedProduce(ErrorCode.LEADER_NOT_AVAILABLE);

/** What a request needs from its connection and from the other requests of its broker. */
export interface ProduceContext {
  pipelineOf(groupId: GroupId): PartitionPipeline;
  mayPredatePause(arrivedMs: number): boolean;
  /** `plannedBytes` are about to be sent there, and not counted yet. */
  hasRoomAt(leader: BrokerId, plannedBytes: number): boolean;
  /** `bytes` is positive when a call is sent and negative when it ends. */
  countInFlight(leader: BrokerId, bytes: number): void;
  /** Sends the connection's waiting batches, in order of arrival. */
  sendWaiting(): void;
  /** Like `sendWaiting`, after the current turn of the event loop. */
  sendWaitingSoon(): void;
}

interface Batch extends SentBatch {
  readonly topicId: string;
  readonly placement: PartitionPlacement;
  readonly groupId: GroupId;
  readonly records: Uint8Array;
  readonly content: BatchContent | undefined;
  readonly tracker: SequenceTracker | undefined;
  /** False for non-idempotent batches of clients other than kafkajs: they decide whether to risk a duplicate. */
  readonly mayRetry: boolean;
  /** Its retry is stored as a new batch, after the later ones that were in flight with it. */
  readonly mayDuplicate: boolean;
  readonly pipeline: PartitionPipeline;
  readonly done: (result: ProduceResult) => void;
  state: 'waiting' | 'sent' | 'answered';
  /** The leader's term at the last attempt; -1 before the first. */
  term: number;
  /** Until this time, the batch is retried only if there is a newer leader. */
  retryAtMs: number;
  lastFailure: ProduceResult;
}

interface Call {
  readonly leader: BrokerId;
  readonly batches: Batch[];
  sizeBytes: number;
  /** Set while a response from another broker is awaited. */
  control: CallControl | undefined;
}

export class ForwardedProduce implements ProduceRoute {
  readonly arrivedMs: number;
  /** Its records stay in the broker's request memory until the last batch is answered. */
  sizeBytes = 0;
  readonly #parts: GatewayParts;
  readonly #produceContext: ProduceContext;
  readonly #context: RequestContext;
  readonly #options: ProduceOptions;
  readonly #batches: Batch[] = [];
  #calls: Call[] = [];
  #waiting = 0;
  #unanswered = 0;
  #isChallenged = false;

  constructor(parts: GatewayParts, produceContext: ProduceContext, context: RequestContext, options: ProduceOptions) {
    this.#parts = parts;
    this.#produceContext = produceContext;
    this.#context = context;
    this.#options = options;
    this.arrivedMs = parts.clock.monotonicMs();
  }

  get isAnswered(): boolean {
    return this.#unanswered === 0;
  }

  get hasWaiting(): boolean {
    return this.#waiting > 0;
  }

  add(topic: TopicImage, placement: PartitionPlacement, records: Uint8Array, done: Batch['done']): void {
    if (records.length > BATCH_BYTES_MAX) return done(failedProduce(ErrorCode.MESSAGE_TOO_LARGE));
    const { groupId } = placement;
    const { rewinds, random } = this.#parts;
    const pipeline = this.#produceContext.pipelineOf(groupId);
    const isIdempotent = isIdempotentBatch(records);
    const isFromKafkajs = isKafkajsBatch(records, this.#context);
    const tracker = isFromKafkajs && isIdempotent ? pipeline.trackerOf(records) : undefined;
    const { openedMs } = this.#context.connection;
    this.#batches.push({
      topicId: topic.topicId,
      placement,
      groupId,
      records,
      content: tracker?.contentOf(records, this.arrivedMs, rewinds.isConfirmed(groupId, records, openedMs), random),
      tracker,
      mayRetry: isFromKafkajs || isIdempotent,
      mayDuplicate: isFromKafkajs && !isIdempotent,
      pipeline,
      onOldest: undefined,
      done,
      state: 'waiting',
      term: -1,
      retryAtMs: 0,
      lastFailure: NOT_LEADER,
    });
    this.sizeBytes += records.length;
    this.#waiting++;
    this.#unanswered++;
  }

  start(): void {
    // kafkajs retries the whole request, and each retry would store its other batches again.
    if (this.#options.acks !== 0 && this.#batches.some((batch) => batch.mayRetry && this.#isOffline(batch))) {
      for (const batch of this.#batches) this.#answer(batch, OFFLINE);
    }
    this.#produceContext.sendWaiting();
  }

  acknowledged(): void {
    for (const { content, tracker } of this.#batches) tracker?.acknowledged(content!);
  }

  /** Sends the batches that are due. Called for a connection's requests in order, all with the same `pass`. */
  send(pass: number, nowMs: number): void {
    if (this.#waiting === 0) return;
    if (this.#isAbandoned()) return this.giveUp();
    const calls: Call[] = [];
    let lacksLeader = false;
    for (const batch of this.#batches) {
      if (batch.state !== 'waiting') continue;
      const target = reachableLeader(this.#parts, batch.groupId);
      const failure = this.#finalFailure(batch, target === undefined);
      if (failure !== undefined) {
        this.#answer(batch, failure);
        continue;
      }
      lacksLeader ||= target === undefined;
      const isDue = target !== undefined && (target.term > batch.term || nowMs >= batch.retryAtMs);
      if (!isDue || !this.#hasRoomAt(target.leader, calls) || !batch.pipeline.admit(batch, target.term, pass)) {
        batch.pipeline.holdBack(pass);
        continue;
      }
      if (batch.term !== -1) this.#parts.metrics.retriedBatches++;
      batch.state = 'sent';
      batch.term = target.term;
      this.#waiting--;
      addTo(calls, target.leader, batch);
    }
    for (const call of calls) this.#start(call);
    if (lacksLeader && this.#parts.choice.isBetterElsewhere) {
      closeClient(this.#parts, this.#context, 'cut_off');
      this.giveUp();
    }
  }

  isOverdue(nowMs: number): boolean {
    const { acks, timeoutMs } = this.#options;
    return nowMs - this.arrivedMs > (acks === -1 ? Math.min(timeoutMs, HOLD_MS_MAX) : HOLD_MS_MAX);
  }

  /** Fails every pending batch with a retriable error. */
  giveUp(): void {
    for (const call of this.#calls) {
      call.control?.cancel();
      this.#endCall(call);
    }
    for (const batch of this.#batches) {
      if (batch.state === 'waiting') this.#answer(batch, batch.lastFailure);
      else if (batch.state === 'sent') this.#answer(batch, failedProduce(ErrorCode.REQUEST_TIMED_OUT));
    }
  }

  /** The response to a waiting batch that is not worth sending. */
  #finalFailure(batch: Batch, lacksLeader: boolean): ProduceResult | undefined {
    // Its client has timed out. Stored again, it would hide the later batch with its sequence from the duplicate check.
    if (batch.tracker?.isAwaited(batch.content!) === false) return batch.lastFailure;
    if (!lacksLeader) return undefined;
    const isDeleted = this.#parts.cluster.image.topicById(batch.topicId) === undefined;
    if (isDeleted) return failedProduce(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
    return this.#isOffline(batch) ? OFFLINE : undefined;
  }

  #hasRoomAt(leader: BrokerId, planned: readonly Call[]): boolean {
    const plannedBytes = planned.reduce((sum, call) => sum + (call.leader === leader ? call.sizeBytes : 0), 0);
    return this.#produceContext.hasRoomAt(leader, plannedBytes);
  }

  #isOffline({ placement }: Batch): boolean {
    return isOffline(this.#parts, placement);
  }

  /** With acks=0 the client never retries, so its batches are sent even if it has disconnected. */
  #isAbandoned(): boolean {
    if (this.#options.acks === 0) return false;
    const { waitingSinceMs = this.arrivedMs } = this.#options;
    if (this.#produceContext.mayPredatePause(waitingSinceMs)) closeClient(this.#parts, this.#context, 'paused');
    return this.#context.isClosed;
  }

  #start(call: Call): void {
    const parts = this.#parts;
    const { leader, batches } = call;
    if (leader === parts.cluster.brokerId) {
      for (const batch of batches) appendForwarded(parts, batch, this.#options, (each) => this.#settle(batch, each));
      return;
    }
    const ended = (outcome: CallOutcome): void => {
      this.#endCall(call);
      if (outcome.kind === 'stale' && this.#options.acks !== 0) closeClient(parts, this.#context, 'paused');
      const results = outcome.kind === 'answered' ? readResults(outcome.response) : undefined;
      assert(results === undefined || results.length === batches.length, 'A leader responds to each batch of a call');
      for (const [position, batch] of batches.entries()) this.#settle(batch, results?.[position] ?? NOT_LEADER);
    };
    const body = writeBatches(this.#options, batches, parts.clock.monotonicMs());
    call.control = parts.peers.call(leader, ApiKey.Produce, body, ended);
    if (call.control === undefined) return ended({ kind: 'failed' });
    parts.metrics.forwardedRequests++;
    this.#produceContext.countInFlight(leader, call.sizeBytes);
    this.#calls.push(call);
  }

  #endCall(call: Call): void {
    if (call.control === undefined) return;
    call.control = undefined;
    this.#calls = this.#calls.filter((other) => other !== call);
    this.#produceContext.countInFlight(call.leader, -call.sizeBytes);
  }

  #settle(batch: Batch, result: ProduceResult): void {
    if (batch.state !== 'sent') return;
    if (batch.mayDuplicate && !batch.pipeline.isOldest(batch)) {
      batch.onOldest = () => this.#settle(batch, result);
      return;
    }
    // An earlier batch is being retried. Resend this one after it, or a key's old value could follow the new one.
    const isOvertaken = batch.mayDuplicate && batch.pipeline.hasFailure && result.errorCode === ErrorCode.NONE;
    if (isOvertaken) return this.#settle(batch, NOT_LEADER);
    if (result.errorCode === ErrorCode.NONE) {
      batch.pipeline.rejectedSinceMs = undefined;
      return this.#answer(batch, result);
    }
    const nowMs = this.#parts.clock.monotonicMs();
    if (result.errorCode === ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER && batch.content !== undefined) {
      this.#parts.rewinds.challenge(batch.groupId, batch.records, nowMs);
      this.#isChallenged = true;
      return this.#answer(batch, NOT_LEADER);
    }
    const isRetried = batch.mayRetry && isWorthRetrying(result.errorCode, batch.pipeline, nowMs);
    if (!isRetried) return this.#answer(batch, result);
    batch.state = 'waiting';
    batch.retryAtMs = nowMs + RETRY_MS;
    if (result.errorCode !== ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER) batch.lastFailure = result;
    this.#waiting++;
    batch.pipeline.ended(batch, true);
    this.#produceContext.sendWaitingSoon();
  }

  #answer(batch: Batch, result: ProduceResult): void {
    const wasSent = batch.state === 'sent';
    assert(batch.state !== 'answered', 'A batch gets one response');
    assert(wasSent || result.errorCode !== ErrorCode.NONE, 'Only a leader can acknowledge a batch');
    batch.state = 'answered';
    if (wasSent) batch.pipeline.ended(batch, false);
    else this.#waiting--;
    this.#unanswered--;
    if (this.#unanswered === 0 || batch.pipeline.isIdle) this.#produceContext.sendWaitingSoon();
    // The other batches may be challenged too, and one retry should confirm them all.
    if (this.#unanswered === 0 && this.#isChallenged) closeClient(this.#parts, this.#context, 'rewind');
    batch.done(result);
  }
}

function isWorthRetrying(errorCode: ErrorCode, pipeline: PartitionPipeline, nowMs: number): boolean {
  switch (errorCode) {
    case ErrorCode.NOT_LEADER_OR_FOLLOWER:
    // The replica was reassigned. A deleted topic is detected before the next attempt.
    case ErrorCode.UNKNOWN_TOPIC_OR_PARTITION:
      return true;
    case ErrorCode.NOT_ENOUGH_REPLICAS:
    case ErrorCode.KAFKA_STORAGE_ERROR:
      pipeline.rejectedSinceMs ??= nowMs;
      return nowMs - pipeline.rejectedSinceMs < REJECTION_HOLD_MS;
    case ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER:
      return pipeline.hasFailure;
    default:
      return false;
  }
}

function addTo(calls: Call[], leader: BrokerId, batch: Batch): void {
  const call = calls.findLast((each) => each.leader === leader);
  if (call === undefined || call.sizeBytes + batch.records.length > CALL_BYTES_MAX) {
    calls.push({ leader, batches: [batch], sizeBytes: batch.records.length, control: undefined });
    return;
  }
  call.batches.push(batch);
  call.sizeBytes += batch.records.length;
}
