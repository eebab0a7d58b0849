/**
 * The partitions of one fetch session (KIP-227). The session listens to their logs for as long as it lives, so a
 * request costs as much as what has changed, however many partitions are quiet.
 *
 * Invariant: a partition that is not due has nothing to report, and its log will say when it has.
 */
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import type { FetchRequest } from '../../../kafka-protocol/messages/fetch.ts';
import type { RequestContext } from '../../network/dispatch.ts';
import type { PartitionLog } from '../../partition/partition-log.ts';
import type { FetchScope, PartitionResponse, ScopeWatcher, TopicResponse } from './fetch-scope.ts';
import {
  type FetchTarget,
  type TargetResolver,
  TOPIC_IDS_FROM_VERSION,
  type TopicName,
  type WantedPartition,
} from './fetch-target.ts';
import { NO_REPLICA } from './replica-selector.ts';

/** The heap that a topic or a partition takes, with its subscription. */
const ENTRY_BYTES = 512;
const EPOCH_MAX = 2 ** 31 - 1;
const UNREPORTED = -1;
const NO_POSITION = -1;

interface SessionTopic extends TopicName {
  readonly partitions: Map<number, SessionPartition>;
}

interface SessionPartition {
  readonly topic: SessionTopic;
  wanted: WantedPartition;
  /** The offsets that the client was last told. */
  highWatermark: number;
  lastStableOffset: number;
  logStartOffset: number;
  log: PartitionLog | undefined;
  unsubscribe: (() => void) | undefined;
  isDue: boolean;
  isForgotten: boolean;
  /** Its place among the targets of the current request. */
  position: number;
}

export class FetchSession {
  readonly id: number;
  readonly usesTopicIds: boolean;
  /** The epoch that the next request must have. */
  epoch = 0;
  partitionCount = 0;
  sizeBytes = 0;
  readonly #topics = new Map<string, SessionTopic>();
  /** The partitions that the next request looks at, in the order in which they get room in its response. */
  #due: SessionPartition[] = [];
  /** The partitions of the last response, in case a quota withheld it. */
  #listed: SessionPartition[] = [];
  #withheldResponses = 0;
  /** The circumstances of the last request. Any change can alter the result for a quiet partition. */
  #circumstances: readonly unknown[] = [];
  #waiting: { changed(partition: SessionPartition): void; ended(): void } | undefined;

  constructor(id: number, usesTopicIds: boolean) {
    this.id = id;
    this.usesTopicIds = usesTopicIds;
  }

  /** The most that a request can add to {@link sizeBytes}. */
  static bytesFor({ topics }: FetchRequest): number {
    let sizeBytes = 0;
    // Java's consumer names a topic again whenever its order of partitions returns to it.
    const counted = new Set<string>();
    for (const named of topics) {
      const key = named.topic || named.topicId;
      sizeBytes += named.partitions.length * ENTRY_BYTES + (counted.has(key) ? 0 : bytesOf(named));
      counted.add(key);
    }
    return sizeBytes;
  }

  static usesTopicIds({ apiVersion }: RequestContext): boolean {
    return apiVersion >= TOPIC_IDS_FROM_VERSION;
  }

  get isWaiting(): boolean {
    return this.#waiting !== undefined;
  }

  /** Adds, changes and forgets partitions, and advances the epoch. */
  update({ topics, forgottenTopicsData }: FetchRequest): void {
    this.epoch = (this.epoch % EPOCH_MAX) + 1;
    for (const named of topics) for (const wanted of named.partitions) this.#want(named, wanted);
    for (const named of forgottenTopicsData) for (const partition of named.partitions) this.#forget(named, partition);
  }

  /** The scope of the request that {@link update} got. The session's own order needs no `rotation`. */
  scopeOf(request: FetchRequest, context: RequestContext, resolver: TargetResolver, rotation = 0): FetchScope {
    this.#review(request, context);
    const partitions: SessionPartition[] = [];
    const targets: FetchTarget[] = [];
    const add = (partition: SessionPartition, topic = resolver.topic(partition.topic)): void => {
      const target = resolver.partition(topic, partition.wanted);
      partition.position = partitions.push(partition) - 1;
      targets.push(target);
      this.#listen(partition, target.log);
    };
    let topic: ReturnType<TargetResolver['topic']> | undefined;
    for (const partition of this.#due.splice(0)) {
      partition.isDue = false;
      if (partition.isForgotten) continue;
      if (partition.topic !== partitions.at(-1)?.topic) topic = resolver.topic(partition.topic);
      add(partition, topic);
    }
    const watch = (watcher: ScopeWatcher): (() => void) => {
      const changed = (partition: SessionPartition): void => {
        if (partition.position === NO_POSITION) add(partition);
        watcher.changed(partition.position);
      };
      this.#waiting = { changed, ended: watcher.ended };
      return () => {
        this.#waiting = undefined;
      };
    };
    const toTopics = (answers: PartitionResponse[]): TopicResponse[] => this.#settle(partitions, targets, answers);
    return { sessionId: this.id, targets, rotation, isEmpty: false, watch, toTopics };
  }

  /** Releases the logs. A waiting request is answered. */
  close(): void {
    for (const partition of this.#all()) this.#listen(partition, undefined);
    this.#waiting?.ended();
  }

  #want(named: TopicName, wanted: WantedPartition): void {
    let topic = this.#topics.get(this.#keyOf(named));
    if (topic === undefined) {
      topic = { topic: named.topic, topicId: named.topicId, partitions: new Map() };
      this.#topics.set(this.#keyOf(named), topic);
      this.sizeBytes += bytesOf(topic);
    }
    let partition = topic.partitions.get(wanted.partition);
    if (partition === undefined) {
      partition = newPartition(topic, wanted);
      topic.partitions.set(wanted.partition, partition);
      this.partitionCount++;
      this.sizeBytes += ENTRY_BYTES;
    }
    partition.wanted = wanted;
    this.#makeDue(partition);
  }

  #forget(named: TopicName, index: number): void {
    const partition = this.#topics.get(this.#keyOf(named))?.partitions.get(index);
    if (partition === undefined) return;
    const { topic } = partition;
    partition.isForgotten = true;
    this.#listen(partition, undefined);
    topic.partitions.delete(index);
    this.partitionCount--;
    this.sizeBytes -= ENTRY_BYTES;
    if (topic.partitions.size > 0) return;
    this.#topics.delete(this.#keyOf(named));
    this.sizeBytes -= bytesOf(topic);
  }

  /** Makes partitions due for the reasons that their logs do not know. */
  #review({ isolationLevel, rackId }: FetchRequest, { rights, direct }: RequestContext): void {
    const circumstances = [rights, isolationLevel, rackId];
    if (circumstances.some((each, at) => each !== this.#circumstances[at])) {
      for (const partition of this.#all()) this.#makeDue(partition);
    }
    this.#circumstances = circumstances;
    if (direct!.withheldResponses !== this.#withheldResponses) {
      for (const partition of this.#listed) {
        partition.highWatermark = UNREPORTED;
        this.#makeDue(partition);
      }
    }
    this.#withheldResponses = direct!.withheldResponses;
  }

  /** Lists the partitions that have news, and decides which ones the next request looks at first. */
  #settle(
    partitions: readonly SessionPartition[],
    targets: readonly FetchTarget[],
    answers: readonly PartitionResponse[],
  ): TopicResponse[] {
    const changed = this.#due.splice(0);
    for (const partition of changed) partition.isDue = false;
    const unsettled: SessionPartition[] = [];
    const topics = new Map<SessionTopic, PartitionResponse[]>();
    this.#listed = [];
    for (const [position, partition] of partitions.entries()) {
      const answer = answers[position]!;
      partition.position = NO_POSITION;
      const isUnsettled = hasRecords(answer) || isRefusal(answer);
      if (isUnsettled) unsettled.push(partition);
      // Partitions whose records found no room go first, so that full responses starve none.
      else if (hasUnread(targets[position]!, answer)) this.#makeDue(partition);
      if (!isUnsettled && isKnown(partition, answer)) continue;
      // When a refusal is over, the partition is listed once more.
      partition.highWatermark = isRefusal(answer) ? UNREPORTED : answer.highWatermark;
      partition.lastStableOffset = answer.lastStableOffset!;
      partition.logStartOffset = answer.logStartOffset!;
      this.#listed.push(partition);
      const others = topics.get(partition.topic);
      if (others === undefined) topics.set(partition.topic, [answer]);
      else others.push(answer);
    }
    // Records and refusals are repeated until the client moves on.
    for (const partition of unsettled) this.#makeDue(partition);
    for (const partition of changed) this.#makeDue(partition);
    return Array.from(topics, ([{ topic, topicId }, listed]) => ({ topic, topicId, partitions: listed }));
  }

  #listen(partition: SessionPartition, log: PartitionLog | undefined): void {
    if (partition.log === log) return;
    partition.unsubscribe?.();
    partition.log = log;
    partition.unsubscribe = log?.onChange(() => {
      this.#makeDue(partition);
      this.#waiting?.changed(partition);
    });
  }

  #makeDue(partition: SessionPartition): void {
    if (partition.isDue) return;
    partition.isDue = true;
    this.#due.push(partition);
  }

  *#all(): Generator<SessionPartition> {
    for (const { partitions } of this.#topics.values()) yield* partitions.values();
  }

  #keyOf({ topic, topicId }: TopicName): string {
    return this.usesTopicIds ? topicId : topic;
  }
}

function newPartition(topic: SessionTopic, wanted: WantedPartition): SessionPartition {
  return {
    topic,
    wanted,
    highWatermark: UNREPORTED,
    lastStableOffset: UNREPORTED,
    logStartOffset: UNREPORTED,
    log: undefined,
    unsubscribe: undefined,
    isDue: false,
    isForgotten: false,
    position: NO_POSITION,
  };
}

function bytesOf({ topic }: TopicName): number {
  return ENTRY_BYTES + 2 * topic.length;
}

function hasRecords({ records }: PartitionResponse): boolean {
  return records!.length > 0;
}

/** The client has to act before it gets records. */
function isRefusal({ errorCode, divergingEpoch, preferredReadReplica = NO_REPLICA }: PartitionResponse): boolean {
  return errorCode !== ErrorCode.NONE || divergingEpoch !== undefined || preferredReadReplica !== NO_REPLICA;
}

function hasUnread({ fetchOffset, isolation }: FetchTarget, answer: PartitionResponse): boolean {
  return fetchOffset < (isolation === 'uncommitted' ? answer.highWatermark : answer.lastStableOffset!);
}

function isKnown(partition: SessionPartition, answer: PartitionResponse): boolean {
  return (
    partition.highWatermark === answer.highWatermark &&
    partition.lastStableOffset === answer.lastStableOffset &&
    partition.logStartOffset === answer.logStartOffset
  );
}
