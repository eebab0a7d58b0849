/**
 * The history of a run: client requests, responses and faults, as JSONL.
 *
 * `time` is monotonic nanoseconds since the run began, and `index` is dense. A process is sequential: each `invoke` is
 * followed by one `ok` (it happened), `fail` (it did not) or `info` (unknown). After `info` the process is retired,
 * because its operation may take effect at any later time.
 */
import type { TextRecord } from '../../support/clients/committed-records.ts';
import type { Operation } from './operation.ts';

/** [offset, value]; the offset is null where the client was not told. */
export type Placed = readonly [offset: number | null, value: number];
/** key → records in the order received. Keys are integers that stand for topic-partitions. */
export type Polled = Readonly<Record<string, readonly (readonly [offset: number, value: number])[]>>;
export type OffsetsByKey = Readonly<Record<string, number>>;

export type SendMop = readonly ['send', key: number, value: number | Placed];
export type PollMop = readonly ['poll'] | readonly ['poll', Polled];

export interface Transaction {
  /** The transaction advances this group's committed offset from `input` by one. */
  readonly group: string;
  readonly input: number;
  /** All were acknowledged. */
  readonly writes: readonly (readonly [partition: string, record: TextRecord])[];
  /** A newer producer had been given its transactional id before the commit. */
  readonly isFenced: boolean;
}

export interface CommittedRead {
  readonly partition: string;
  readonly isCompacted: boolean;
  readonly from: number;
  /** Exclusive. */
  readonly to: number;
  readonly records: readonly TextRecord[];
}

/** What an operation does; the shape of `value` follows from `f`. */
export interface OperationValues {
  /** Appends records; unique values per key. One operation is one produce request, or one call of kafkajs. */
  send: readonly SendMop[];
  /** Reads what follows the process' position. */
  poll: readonly PollMop[];
  /** Takes over keys and forgets its positions. */
  assign: readonly number[];
  commit: { readonly group: string; readonly offsets: OffsetsByKey };
  /** Reads a group's committed offsets; −1 if none. */
  committed: { readonly group: string; readonly offsets: OffsetsByKey };
  /** Reads end offsets. */
  'list-offsets': OffsetsByKey;
  /** Deletes all records below these offsets; completed with the new starts of the logs. */
  'delete-records': OffsetsByKey;
  /** A transaction that never gets this far is not in the history: nothing of it may be read. */
  'commit-transaction': Transaction;
  /** The values of a transaction of kafkajs. It fails if it is never asked to commit. */
  'kafkajs-transaction': readonly number[];
  /** Reads up to the last stable offset; a compacted partition from its start. */
  'read-committed': CommittedRead;
}
export type OperationName = keyof OperationValues;
export type EventType = 'invoke' | 'ok' | 'fail' | 'info';

/** Facts about an operation that the checker needs beside its value. */
export interface Attributes {
  /** [name, details …] of what went wrong. */
  readonly error?: readonly (string | number)[];
  /** The record may be stored twice. On a completion: only because of how the send ended. */
  readonly mayDuplicate?: true;
  /** The style of the kafkajs producer that sent it. */
  readonly kafkajs?: string;
  /** Partitions are unknown, so records have the first key of their topic. This maps it to the partition count. */
  readonly keyless?: Readonly<Record<number, number>>;
  readonly acks?: number;
  /** A batch may be appended only after all of its producer's lower-numbered batches. */
  readonly sequence?: readonly [producer: string, number: number];
  /** High watermarks that came with a poll. */
  readonly highWatermarks?: OffsetsByKey;
  /** Fetch offsets, for clients that can go back: kafkajs may fetch twice, and buffers across rebalances. */
  readonly asked?: OffsetsByKey;
  readonly group?: string;
  /** Part of the final read. */
  readonly final?: true;
  /** Keys whose positions changed by a rebalance during the operation. */
  readonly rebalanced?: readonly number[];
}

export interface ClientEvent<F extends OperationName = OperationName> extends Attributes {
  readonly index: number;
  readonly time: number;
  readonly process: number;
  readonly type: EventType;
  readonly f: F;
  readonly value: OperationValues[F];
}

/** What was done to the brokers. */
export interface NemesisEvent {
  readonly index: number;
  readonly time: number;
  readonly process: 'nemesis';
  readonly type: 'info';
  readonly f: string;
  readonly value: unknown;
}

export type HistoryEvent = ClientEvent | NemesisEvent;

/** Names that the checker understands in nemesis events. */
export const Mark = {
  /** A send that starts after this and ends before `quorumBack` cannot have been replicated. */
  quorumLost: 'quorum-lost',
  /** From here on a majority may take part again. */
  quorumBack: 'quorum-back',
  /** A fault has taken effect; value {kind, brokers, evidence}. */
  faultBegins: 'fault-begins',
  faultEnds: 'fault-ends',
  /** Value: keys that were read from their beginning to their end after everything was healed. */
  finalReads: 'final-reads',
  /** Value: each group's transactionally committed offset after healing. */
  finalPositions: 'final-positions',
  /** Value: by partition, the values of kafkajs's transactions that a read_committed consumer got in the end. */
  committedValues: 'committed-values',
  /** Value: the exported table's rows after healing, by key, as in a poll. */
  tableRead: 'table-read',
  /** From here on a topic may be gone; value: its keys. */
  topicDeleted: 'topic-deleted',
  /** Value: {keys, replaces}, the keys of the new and the old partitions. */
  topicRecreated: 'topic-recreated',
} as const;

export interface TopicRecreated {
  readonly keys: readonly number[];
  readonly replaces: readonly number[];
}

export function isClientEvent(event: HistoryEvent): event is ClientEvent {
  return event.process !== 'nemesis';
}

export function parseHistory(jsonl: string): HistoryEvent[] {
  return jsonl
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => JSON.parse(line) as HistoryEvent);
}

/** Pairs invocations with completions, in invocation order. Incomplete ones are `info`. Throws if malformed. */
export function pairOperations(events: readonly HistoryEvent[]): Operation[] {
  const operations: Operation[] = [];
  const open = new Map<number, { invoke: ClientEvent; position: number }>();
  const retired = new Set<number>();
  events.forEach((event, index) => {
    if (event.index !== index) throw new Error(`Event ${index} of the history has index ${event.index}`);
    if (!isClientEvent(event)) return;
    const { process, type } = event;
    const pending = open.get(process);
    if (type === 'invoke') {
      if (pending !== undefined) throw new Error(`Process ${process} invokes at ${index} before it completed`);
      if (retired.has(process)) throw new Error(`Process ${process} continues at ${index} after an unknown outcome`);
      open.set(process, { invoke: event, position: operations.length });
      operations.push({ f: event.f, process, type: 'info', invoke: event, completion: undefined } as Operation);
      return;
    }
    if (pending === undefined || pending.invoke.f !== event.f) {
      throw new Error(`Process ${process} completes at ${index} what it did not invoke`);
    }
    open.delete(process);
    if (type === 'info') retired.add(process);
    operations[pending.position] = {
      f: event.f,
      process,
      type,
      invoke: pending.invoke,
      completion: event,
    } as Operation;
  });
  return operations;
}
