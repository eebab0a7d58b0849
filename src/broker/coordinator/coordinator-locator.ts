/** Finds who coordinates a key (a group, a transactional id): the leader of one partition of an internal topic, by Kafka's rule. */
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { RaftGroups } from '../../raft/raft-group.ts';
import type { BrokerId } from '../../std/brands.ts';
import type { BrokerAddress, Cluster } from '../cluster/cluster.ts';

export interface CoordinatorLocatorOptions {
  readonly cluster: Cluster;
  readonly raft: RaftGroups;
  /** The internal topic. */
  readonly topic: string;
  /** Creates it if it does not exist yet; NONE once it does. */
  readonly ensureTopic: () => Promise<ErrorCode>;
}

export interface LocatedCoordinator extends BrokerAddress {
  readonly brokerId: BrokerId;
}

export class CoordinatorLocator {
  readonly #options: CoordinatorLocatorOptions;

  constructor(options: CoordinatorLocatorOptions) {
    this.#options = options;
  }

  /** The partition that a key belongs to; undefined before there is a topic. */
  partitionOf(key: string): number | undefined {
    const partitions = this.#options.cluster.image.topics.get(this.#options.topic)?.partitions.length;
    return partitions === undefined ? undefined : partitionOf(key, partitions);
  }

  /** The broker that coordinates a key now, as far as this one knows. */
  leaderOf(key: string): BrokerId | undefined {
    const { cluster, raft, topic } = this.#options;
    const placement = cluster.image.topics.get(topic)?.partitions[this.partitionOf(key) ?? -1];
    return placement && raft.leaderOf(placement.groupId)?.leader;
  }

  /** The broker that coordinates a key, for clients of a listener; creates the topic on first use. */
  async locate(key: string, listener: string): Promise<LocatedCoordinator | ErrorCode> {
    const { cluster, topic, ensureTopic } = this.#options;
    if (!cluster.image.topics.has(topic) && (await ensureTopic()) !== ErrorCode.NONE) {
      return ErrorCode.COORDINATOR_NOT_AVAILABLE;
    }
    const leader = this.leaderOf(key);
    // Only who is in the Metadata list, too: a client that is sent to a dead broker asks again much later.
    if (leader === undefined || !cluster.liveBrokers().includes(leader)) return ErrorCode.COORDINATOR_NOT_AVAILABLE;
    const address = cluster.addressOf(leader, listener);
    return address === undefined ? ErrorCode.COORDINATOR_NOT_AVAILABLE : { brokerId: leader, ...address };
  }
}

/** Java's hash of the key's UTF-16 units, made non-negative, modulo the number of partitions: tools compute it, too. */
export function partitionOf(key: string, partitions: number): number {
  let hash = 0;
  for (let i = 0; i < key.length; i++) hash = (Math.imul(31, hash) + key.charCodeAt(i)) | 0;
  return (hash === -2_147_483_648 ? 0 : Math.abs(hash)) % partitions;
}
