/** Keeps a consumer in its group: joins, sends heartbeats, commits what the consumer has finished, and leaves. */
import { ErrorCode, isRetriable } from '../../kafka-protocol/error-codes.ts';
import { type CommittedOffset, committedOffsets, NOT_IN_GENERATION } from '../admin/group-positions.ts';
import { isFinalError, type KafkaClient } from '../kafka-client.ts';
import { RequestError } from '../request-error.ts';
import { nameOf, type TopicPartition } from '../topic-partition.ts';
import { GroupMembership } from './group-membership.ts';

export interface Assignment {
  readonly partitions: readonly TopicPartition[];
  /** Keyed by `nameOf`. */
  readonly committed: ReadonlyMap<string, number>;
  /** Aborts when the consumer must give up the partitions. */
  readonly revoked: AbortSignal;
  /** Allows this offset to be committed. */
  advance(next: CommittedOffset): void;
}

export interface GroupConsumer {
  readonly group: string;
  readonly topics: readonly string[];
  /** Aborting it makes the member commit and leave. */
  readonly signal: AbortSignal;
  readonly outlastsOutages: boolean;
  /** Called for each generation. Resolves to true to leave the group, or to false after a revocation. */
  consume(assignment: Assignment): Promise<boolean>;
  onProblem(message: string): void;
}

const HEARTBEAT_MS = 500;

export async function runGroupMember(client: KafkaClient, consumer: GroupConsumer): Promise<void> {
  const { group, topics, signal } = consumer;
  const membership = new GroupMembership(client, group, topics);
  try {
    for (let isDone = false; !isDone && !signal.aborted;) {
      try {
        isDone = await runGeneration(client, membership, consumer);
      } catch (error) {
        if (signal.aborted) return;
        if (!consumer.outlastsOutages || !isTransient(error)) throw error;
        consumer.onProblem(`${(error as Error).message}. Joining ${group} again`);
        await client.pause();
      }
    }
  } finally {
    await membership.leave();
  }
}

async function runGeneration(client: KafkaClient, member: GroupMembership, consumer: GroupConsumer): Promise<boolean> {
  const partitions = await member.join(consumer.signal);
  const committed = new Map(
    (await committedOffsets(client, consumer.group)).map((each) => [nameOf(each), each.offset]),
  );
  const finished = new Map<string, CommittedOffset>();
  const commit = async (): Promise<void> => {
    const offsets = [...finished.values()].filter((each) => committed.get(nameOf(each)) !== each.offset);
    await member.commit(offsets);
    for (const each of offsets) committed.set(nameOf(each), each.offset);
  };
  const ending = new AbortController();
  const end = (): void => ending.abort();
  const revoked = ending.signal;
  const keepAlive = async (): Promise<void> => {
    while ((await elapses(client, HEARTBEAT_MS, revoked)) && (await member.heartbeat())) await commit();
  };
  const advance = (next: CommittedOffset): void => void finished.set(nameOf(next), next);
  consumer.signal.throwIfAborted();
  consumer.signal.addEventListener('abort', end);
  const [consumed, kept] = await Promise.allSettled([
    consumer.consume({ partitions, committed, revoked, advance }).finally(end),
    keepAlive().finally(end),
  ]);
  consumer.signal.removeEventListener('abort', end);
  await commit().catch(({ message }: Error) =>
    consumer.onProblem(`${message}. The group may read the records since its last commit again`),
  );
  if (consumed.status === 'rejected') throw consumed.reason;
  if (kept.status === 'rejected' && !isTransient(kept.reason)) throw kept.reason;
  return consumed.value;
}

function isTransient(error: unknown): boolean {
  if (!(error instanceof RequestError)) return !isFinalError(error);
  if (error.code === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) return false;
  return isRetriable(error.code) || NOT_IN_GENERATION.has(error.code);
}

/** Resolves to false as soon as `signal` aborts. */
async function elapses({ timers }: KafkaClient, delayMs: number, signal: AbortSignal): Promise<boolean> {
  if (signal.aborted) return false;
  return new Promise((resolve) => {
    const settle = (): void => {
      timer.cancel();
      signal.removeEventListener('abort', settle);
      resolve(!signal.aborted);
    };
    const timer = timers.after(delayMs, settle);
    signal.addEventListener('abort', settle);
  });
}
