/** Finds and cancels the jobs of one topic by their ids. It remembers the leaders, so a call usually needs no lookup. */

import { ErrorCode, isRetriable } from '../../kafka-protocol/error-codes.ts';
import {
  type CancelOutcome,
  type DecodedJobIdsResponse,
  type FoundState,
  type JOB_ID_ACTIONS,
  jobIdsApi,
} from '../../kafka-protocol/job-ids-api.ts';
import { RecordBatch } from '../../kafka-protocol/record-batch.ts';
import { type LogRecord, readRecords } from '../../kafka-protocol/records.ts';
import { LEVEL } from '../../std/feature-level.ts';
import { messageOf } from '../../std/message-of.ts';
import type { OffsetRange } from '../../std/offset-range.ts';
import { isConnectionRefused } from '../connection.ts';
import { readFeatureLevel, whyLacking } from '../feature-level.ts';
import { jobIdHash } from '../job-id-hash.ts';
import { type Endpoint, isFinalError, type KafkaClient, NoResponseError } from '../kafka-client.ts';
import { partitionForKey } from '../partition-for-key.ts';
import { expectGranted, expectNone, RequestError } from '../request-error.ts';

/** After this time, the leader is looked up again. It doubles with each attempt. */
const FIRST_ATTEMPT_MS = 2000;

export interface JobName {
  readonly id: string;
  readonly key: Uint8Array | null;
}

export interface JobWithId {
  readonly partition: number;
  readonly offset: number;
  readonly state: FoundState;
  /** Those that have begun. Undefined once the job is finished. */
  readonly attempts: number | undefined;
  /** When the job or its next attempt is due, if that is ahead. */
  readonly nextMs: number | undefined;
  /** The offset of the started job with the same id that this one waits for. */
  readonly predecessor: number | undefined;
  /** Its running attempt is then the last. */
  readonly isCancelled: boolean;
  /** Undefined if retention has deleted it. */
  readonly record: LogRecord | undefined;
}

interface Layout {
  readonly topicId: string;
  readonly leaders: readonly (Endpoint | undefined)[];
}

interface Question {
  readonly action: (typeof JOB_ID_ACTIONS)[number];
  readonly groupId?: string;
  readonly offset?: number;
  readonly isRepeated?: boolean;
}

export interface Cancelled {
  readonly count: number;
  /** Only the first of them. */
  readonly ranges: readonly OffsetRange[];
}

type Response = DecodedJobIdsResponse & { readonly partition: number };

export class JobsById {
  readonly #client: KafkaClient;
  readonly #topic: string;
  #layout: Layout | undefined;

  constructor(client: KafkaClient, topic: string) {
    this.#client = client;
    this.#topic = topic;
  }

  /** Without a group, the state is that in the group that has got furthest. */
  async get(name: JobName, groupId = ''): Promise<JobWithId | undefined> {
    const found = await this.#ask(name, { action: 'get', groupId });
    const { partition, offset, state, attempts, nextMs, predecessor, isCancelled, batch } = found;
    if (offset === -1) return undefined;
    const known = (number: number): number | undefined => (number < 0 ? undefined : number);
    const record = batch === null ? undefined : readRecords(RecordBatch.at(batch)!)[0];
    return {
      partition,
      offset,
      state: state as FoundState,
      attempts: known(attempts),
      nextMs: known(nextMs),
      predecessor: known(predecessor),
      isCancelled,
      record,
    };
  }

  /** The offset of the job that has the id. */
  async find(name: JobName): Promise<number | undefined> {
    const { offset } = await this.#ask(name, { action: 'find' });
    return offset === -1 ? undefined : offset;
  }

  /** It cancels no job at another offset. Only if it `isRepeated` does it report a cancellation from before the call. */
  async cancel(name: JobName, offset: number, isRepeated = false): Promise<CancelOutcome> {
    return (await this.#ask(name, { action: 'cancel', offset, isRepeated })).state as CancelOutcome;
  }

  /** Whether the job at this offset of the id's partition is cancelled or replaced. */
  async isCancelled(name: JobName, offset: number): Promise<boolean> {
    return (await this.#ask(name, { action: 'listCancelled', offset })).cancelled[0]?.from === offset;
  }

  /** The cancelled jobs of a partition, from an offset on. */
  async cancelledIn(partition: number, offset: number): Promise<Cancelled> {
    const { cancelledCount: count, cancelled: ranges } = await this.#ask(partition, {
      action: 'listCancelled',
      offset,
    });
    return { count, ranges };
  }

  async #ask(target: JobName | number, question: Question): Promise<Response> {
    const client = this.#client;
    const topic = this.#topic;
    const deadlineMs = client.clock.monotonicMs() + client.timeoutMs;
    const hash = Buffer.from(typeof target === 'number' ? '' : jobIdHash(target.id, target.key), 'latin1');
    let { isRepeated = false } = question;
    let firstTopicId: string | undefined;
    for (let attempt = 0; ; attempt++) {
      const { topicId, leaders } = this.#layout ?? (await this.#lookUp());
      firstTopicId ??= topicId;
      // A newer job could have the same id and offset there.
      if (question.action === 'cancel' && topicId !== firstTopicId)
        throw new Error(`Topic ${topic} was deleted and created again`);
      const partition = typeof target === 'number' ? target : partitionOf(target, leaders.length);
      const leader = leaders[partition];
      const body = { ...question, topic, topicId, partition, partitionCount: leaders.length, hash, isRepeated };
      const leftMs = Math.max(1, deadlineMs - client.clock.monotonicMs());
      try {
        if (leader === undefined) throw new Error(`Partition ${topic}-${partition} has no leader`);
        const response = await client.askOnce(
          leader,
          { api: jobIdsApi, body },
          Math.min(FIRST_ATTEMPT_MS * 2 ** attempt, leftMs),
        );
        expectGranted(
          `Job ids of topic ${topic}`,
          permissionFor(question, response.errorCode),
          response.errorCode,
          response.errorMessage,
        );
        return { ...response, partition };
      } catch (cause) {
        if (!isTransient(cause)) throw cause;
        isRepeated ||= leader !== undefined && !isConnectionRefused(cause);
        this.#layout = undefined;
        if (client.clock.monotonicMs() >= deadlineMs)
          throw new NoResponseError(
            `No leader has responded within ${client.timeoutMs / 1000} s: ${messageOf(cause)}`,
            { cause },
          );
        if (attempt > 0) await client.pause();
      }
    }
  }

  async #lookUp(): Promise<Layout> {
    const [{ before: level }, { brokers, topics }] = await Promise.all([
      readFeatureLevel(this.#client),
      this.#client.metadata([this.#topic]),
    ]);
    const problem = whyLacking('Finding a job by its id', LEVEL.cancelledJobs, level);
    if (problem !== undefined) throw new Error(problem);
    const { errorCode, topicId, partitions } = topics[0]!;
    expectNone(`Topic ${this.#topic}`, errorCode);
    const leaders = partitions
      .toSorted((some, other) => some.partitionIndex - other.partitionIndex)
      .map(({ leaderId }) => brokers.find(({ nodeId }) => nodeId === leaderId));
    this.#layout = { topicId, leaders };
    return this.#layout;
  }
}

function partitionOf({ id, key }: JobName, count: number): number {
  return partitionForKey(key ?? Buffer.from(id), count);
}

function permissionFor({ action }: Question, errorCode: number): string {
  if (errorCode === ErrorCode.GROUP_AUTHORIZATION_FAILED) return 'Describe on the group';
  return `${action === 'cancel' || action === 'find' ? 'Write' : 'Read'} on the topic`;
}

function isTransient(error: unknown): boolean {
  if (!(error instanceof RequestError)) return !isFinalError(error);
  return error.code === ErrorCode.INVALID_PARTITIONS || isRetriable(error.code);
}
