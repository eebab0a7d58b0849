/** One member's share session with one broker. It reports all that it sends and receives to the oracle. */
import type { Connection } from '../../../../src/client/connection.ts';
import type { EncodableRequestOf } from '../../../../src/kafka-protocol/api.ts';
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import {
  ACKNOWLEDGE_TYPE,
  ACQUIRE_MODE,
  SHARE_SESSION_EPOCH,
  shareAcknowledgeApi,
  shareFetchApi,
} from '../../../../src/kafka-protocol/messages/share-fetch.ts';
import type { LogRecord } from '../../../../src/kafka-protocol/records.ts';
import { recordsIn } from '../combined/keyed-history.ts';
import type { QueueOracle } from './queue-oracle.ts';
import { QUEUE_GROUP } from './queue-plan.ts';

export type AcknowledgeType = keyof typeof ACKNOWLEDGE_TYPE;

export interface Source {
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
}

export interface Job {
  readonly source: Source;
  readonly offset: number;
  readonly attempt: number;
  /** Undefined for a gap. */
  readonly record: LogRecord | undefined;
}

export type Decision = readonly [Job, AcknowledgeType];

export interface SessionOptions {
  readonly memberId: string;
  readonly version: number;
  readonly mode: keyof typeof ACQUIRE_MODE;
  readonly timeoutMs: number;
  readonly oracle: QueueOracle | undefined;
}

export interface Reply {
  readonly jobs: Job[];
  /** The errors of the request and of its partitions. A lost connection is NETWORK_EXCEPTION. */
  readonly errors: number[];
}

export class MemberSession {
  readonly connection: Connection;
  readonly #options: SessionOptions;
  /** By topic id. */
  readonly #topics = new Map<string, string>();
  #epoch: number = SHARE_SESSION_EPOCH.open;

  constructor(connection: Connection, options: SessionOptions) {
    this.connection = connection;
    this.#options = options;
  }

  /** Adds the source to the session, and fetches from all of the session's partitions. */
  async fetch(
    added: Source,
    maxRecords: number,
    maxWaitMs: number,
    decisions: readonly Decision[] = [],
  ): Promise<Reply> {
    const { version, mode, timeoutMs, oracle } = this.#options;
    const positions = oracle?.positions();
    const limits = oracle?.limitChecks;
    const sentMs = limits?.nowMs ?? 0;
    const body = {
      ...this.#request(decisions, [added]),
      maxWaitMs,
      minBytes: 1,
      maxBytes: 50_000,
      maxRecords,
      batchSize: maxRecords,
      shareAcquireMode: ACQUIRE_MODE[mode],
      forgottenTopicsData: [],
    };
    const response = await this.connection
      .request(shareFetchApi, version, body, maxWaitMs + timeoutMs)
      .catch(() => undefined);
    const codes = [response?.errorCode ?? ErrorCode.NETWORK_EXCEPTION];
    const jobs: Job[] = [];
    for (const { topicId, partitions } of response?.responses ?? []) {
      for (const each of partitions) {
        const source = this.#sourceOf(topicId, each.partitionIndex);
        const records = new Map(recordsIn(each.records).map((record) => [record.offset, record]));
        codes.push(each.errorCode, each.acknowledgeErrorCode);
        if (each.acknowledgeErrorCode === ErrorCode.NONE) this.#confirm(source, decisions);
        for (const { firstOffset, lastOffset, deliveryCount: attempt } of each.acquiredRecords) {
          for (let offset = firstOffset; offset <= lastOffset; offset++)
            jobs.push({ source, offset, attempt, record: records.get(offset) });
        }
      }
    }
    for (const job of jobs) {
      const asked = positions?.get(nameOf(job.source)) ?? { index: 0, term: 0 };
      oracle?.check(nameOf(job.source), job.offset, (ledger) => ledger.deliver(job, asked));
      oracle?.check(nameOf(job.source), job.offset, () => limits?.response(jobs.length) ?? limits?.start(sentMs));
    }
    return { jobs, errors: codes.filter((code) => code !== ErrorCode.NONE) };
  }

  async acknowledge(decisions: readonly Decision[], isLast = false): Promise<Reply> {
    const { memberId, version, timeoutMs, oracle } = this.#options;
    if (isLast) {
      this.#epoch = SHARE_SESSION_EPOCH.close;
      oracle?.closing(memberId);
    }
    const body = this.#request(decisions, []);
    const response = await this.connection
      .request(shareAcknowledgeApi, version, body, timeoutMs)
      .catch(() => undefined);
    const codes = [response?.errorCode ?? ErrorCode.NETWORK_EXCEPTION];
    for (const { topicId, partitions } of response?.responses ?? []) {
      for (const { partitionIndex, errorCode } of partitions) {
        codes.push(errorCode);
        if (errorCode === ErrorCode.NONE) this.#confirm(this.#sourceOf(topicId, partitionIndex), decisions);
      }
    }
    if (isLast) this.connection.close();
    return { jobs: [], errors: codes.filter((code) => code !== ErrorCode.NONE) };
  }

  #request(decisions: readonly Decision[], added: readonly Source[]): EncodableRequestOf<typeof shareAcknowledgeApi> {
    const { memberId, oracle } = this.#options;
    const sources = new Map([...added, ...decisions.map(([job]) => job.source)].map((each) => [nameOf(each), each]));
    for (const { topicId, topic } of added) this.#topics.set(topicId, topic);
    for (const [{ source, offset }, type] of decisions)
      oracle?.check(nameOf(source), offset, (ledger) => void ledger.send(offset, type));
    const topics = Array.from(sources.values(), (source) => {
      const acknowledgementBatches = decisionsAbout(source, decisions)
        .map(([{ offset }, type]) => ({
          firstOffset: offset,
          lastOffset: offset,
          acknowledgeTypes: [ACKNOWLEDGE_TYPE[type]],
        }))
        .sort((some, other) => some.firstOffset - other.firstOffset);
      return { topicId: source.topicId, partitions: [{ partitionIndex: source.partition, acknowledgementBatches }] };
    });
    const isRenewAck = decisions.some(([, type]) => type === 'renew');
    return { groupId: QUEUE_GROUP, memberId, shareSessionEpoch: this.#epoch++, isRenewAck, topics };
  }

  #confirm(source: Source, decisions: readonly Decision[]): void {
    for (const [{ offset }, type] of decisionsAbout(source, decisions))
      this.#options.oracle?.check(nameOf(source), offset, (ledger) => ledger.confirm(offset, type));
  }

  #sourceOf(topicId: string, partition: number): Source {
    return { topic: this.#topics.get(topicId)!, topicId, partition };
  }
}

export function nameOf({ topic, partition }: Source): string {
  return `${topic}-${partition}`;
}

function decisionsAbout(source: Source, decisions: readonly Decision[]): Decision[] {
  return decisions.filter(([job]) => nameOf(job.source) === nameOf(source));
}
