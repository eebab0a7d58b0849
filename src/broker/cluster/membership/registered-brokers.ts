import type { RegisteredBroker } from '../../../admin-api/doctor.ts';
import type { RaftGroups } from '../../../raft/raft-group.ts';
import { METADATA_GROUP_ID } from '../../../std/brands.ts';
import type { Cluster } from '../cluster.ts';

/** Includes offline brokers. */
export function registeredBrokers(cluster: Cluster, raft: RaftGroups): RegisteredBroker[] {
  const { brokers, topics } = cluster.image;
  const needed = new Set<number>(raft.get(METADATA_GROUP_ID)?.membership.voters.map((voter) => voter.brokerId));
  for (const { partitions } of topics.values()) {
    for (const { replicas } of partitions) for (const replica of replicas) needed.add(replica.brokerId);
  }
  return [...brokers.values()].map(({ brokerId, host, port, brokerHost }) => ({
    id: brokerId,
    host,
    port,
    brokerHost: brokerHost ?? undefined,
    isNeeded: needed.has(brokerId),
  }));
}
