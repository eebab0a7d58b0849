/** The strategies by which the leader of a consumer group distributes partitions. */
import type { TopicPartition } from '../topic-partition.ts';

export interface Subscriber {
  readonly memberId: string;
  readonly topics: readonly string[];
}

export interface Assigned extends TopicPartition {
  readonly memberId: string;
}

/** `counts` has the number of partitions of each topic that some member subscribes to. */
type Assignor = (members: readonly Subscriber[], counts: ReadonlyMap<string, number>) => Assigned[];

/** By protocol name, in order of preference. The last name is that of kafkajs. */
export const ASSIGNORS: Readonly<Record<string, Assignor>> = {
  range: assignor((partition, count, members) => Math.floor((partition * members) / count)),
  roundrobin: assignor(inTurn),
  RoundRobinAssigner: assignor(inTurn),
};

function inTurn(_partition: number, _count: number, members: number, assigned: number): number {
  return assigned % members;
}

function assignor(choose: typeof inTurn): Assignor {
  return (members, counts) => {
    const assigned: Assigned[] = [];
    for (const [topic, count] of counts) {
      const ids = members.flatMap(({ memberId, topics }) => (topics.includes(topic) ? memberId : [])).sort();
      for (let partition = 0; partition < count; partition++)
        assigned.push({ topic, partition, memberId: ids[choose(partition, count, ids.length, assigned.length)]! });
    }
    return assigned;
  };
}
