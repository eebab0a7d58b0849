/** Finds partition leaders, and sends each a request for the partitions that it leads. */
import { ErrorCode, isRetriable } from '../kafka-protocol/error-codes.ts';
import { type Endpoint, isFinalError, type KafkaClient, type Metadata } from './kafka-client.ts';
import { RequestError } from './request-error.ts';
import { nameOf, type TopicPartition } from './topic-partition.ts';

export interface Leader extends Endpoint {
  readonly nodeId: number;
}

/** How long to wait for a leader before checking whether leadership has moved. */
export function attemptMs(client: KafkaClient): number {
  return client.timeoutMs / 3;
}

/** Results are in the order of `partitions`. `isFinalError` tells which errors are final. */
export async function findLeaders(
  client: KafkaClient,
  partitions: readonly TopicPartition[],
): Promise<(Leader | Error)[]> {
  return leadersIn(await client.metadataOf(partitions), partitions);
}

export function leadersIn(metadata: Metadata, partitions: readonly TopicPartition[]): (Leader | Error)[] {
  const brokers = new Map(metadata.brokers.map((broker) => [broker.nodeId, broker]));
  const topics = new Map(
    metadata.topics.map((topic) => [
      topic.name,
      { code: topic.errorCode, leaders: new Map(topic.partitions.map((each) => [each.partitionIndex, each.leaderId])) },
    ]),
  );
  return partitions.map((each) => {
    const topic = topics.get(each.topic);
    const leader = topic?.leaders.get(each.partition);
    if (leader !== undefined) return brokers.get(leader) ?? new Error(`${nameOf(each)} has no leader`);
    const code = topic?.code || ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
    return code === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION ? new RequestError(nameOf(each), code) : errorOf(each, code);
  });
}

/** Returns a final RequestError, or a plain Error if the code is retriable. */
export function errorOf(partition: TopicPartition, code: number, message?: string | null): Error {
  const refusal = new RequestError(nameOf(partition), code, message);
  return isRetriable(code) ? new Error(refusal.message) : refusal;
}

export interface LeaderRequest<P, Answer> {
  /** Sends one request. The results are keyed by `nameOf`. */
  ask(leader: Leader, share: readonly P[], timeoutMs: number): Promise<ReadonlyMap<string, Answer | Error>>;
  readonly timeoutMs?: number | undefined;
}

/** Retries until each partition has a result or a final error, or the timeout expires. Keeps the input order. */
export async function askLeaders<P extends TopicPartition, Answer>(
  client: KafkaClient,
  partitions: readonly P[],
  { ask, timeoutMs = client.timeoutMs }: LeaderRequest<P, Answer>,
): Promise<(Answer | Error)[]> {
  const deadlineMs = client.clock.monotonicMs() + timeoutMs;
  const outcomes = new Map<P, Answer | Error>();
  const askShare = async ([leader, share]: [Leader, P[]]): Promise<void> => {
    const answers = await ask(leader, share, Math.min(timeoutMs, attemptMs(client))).catch((error: Error) => error);
    for (const each of share) {
      const answer = answers instanceof Error ? answers : answers.get(nameOf(each));
      outcomes.set(each, answer ?? new Error(`The response of broker ${leader.nodeId} omits ${nameOf(each)}`));
    }
  };
  for (let open = partitions; open.length > 0;) {
    const shares = new Map<Leader, P[]>();
    for (const [index, leader] of (await findLeaders(client, open)).entries()) {
      if (leader instanceof Error) outcomes.set(open[index]!, leader);
      else if (shares.has(leader)) shares.get(leader)!.push(open[index]!);
      else shares.set(leader, [open[index]!]);
    }
    await Promise.all([...shares].map(askShare));
    open = open.filter((each) => outcomes.get(each) instanceof Error && !isFinalError(outcomes.get(each)));
    if (open.length === 0 || client.clock.monotonicMs() >= deadlineMs) break;
    await client.pause();
  }
  return partitions.map((each) => outcomes.get(each)!);
}
