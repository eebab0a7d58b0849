import { alterPartitionReassignmentsApi } from '../../kafka-protocol/messages/alter-partition-reassignments.ts';
import { listPartitionReassignmentsApi } from '../../kafka-protocol/messages/list-partition-reassignments.ts';
import type { KafkaClient } from '../kafka-client.ts';
import { expectNone } from '../request-error.ts';

export interface PartitionTarget {
  readonly partitionIndex: number;
  /** The preferred leader first. */
  readonly replicas: readonly number[];
}

const codeOf = ({ errorCode }: { readonly errorCode: number }): number => errorCode;

/** Resolves when the reassignments are no longer in progress. */
export async function movePartitions(
  client: KafkaClient,
  name: string,
  partitions: readonly PartitionTarget[],
): Promise<void> {
  await startMoves(client, name, partitions);
  while (await areMoving(client, name, partitions)) await client.pause();
}

export async function startMoves(
  client: KafkaClient,
  name: string,
  partitions: readonly PartitionTarget[],
): Promise<void> {
  const body = { topics: [{ name, partitions }] };
  const answer = await client.askController({ api: alterPartitionReassignmentsApi, body, codeOf });
  expectNone('Reassignment', answer.errorCode, answer.errorMessage);
  for (const { partitionIndex, errorCode, errorMessage } of answer.responses.flatMap((each) => each.partitions)) {
    expectNone(`Partition ${partitionIndex} of ${name}`, errorCode, errorMessage);
  }
}

export async function areMoving(
  client: KafkaClient,
  name: string,
  partitions: readonly PartitionTarget[],
): Promise<boolean> {
  const body = { topics: [{ name, partitionIndexes: partitions.map(({ partitionIndex }) => partitionIndex) }] };
  const moving = await client.askController({ api: listPartitionReassignmentsApi, body, codeOf });
  expectNone('Reassignment', moving.errorCode, moving.errorMessage);
  return moving.topics.length > 0;
}
