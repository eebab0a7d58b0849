/**
 * What the metadata had at the feature levels below the floor. Their checkpoints and backups are read in their own
 * layout, and their entries are applied by their own rules, so that a replay agrees with every checkpoint.
 */

const SINCE = {
  /** A cluster can be restored, and the state says from where. */
  restore: 4,
  /** The state lists the restored topics. */
  topicRestore: 5,
  /** The state says who owns the backup, and from whom this cluster has taken over. */
  takeOver: 6,
  /** The state has users, ACLs and quotas. */
  security: 6,
  /** The state has the drained brokers, and a moving partition's former ones. */
  reassignment: 7,
  /** Partitions are compacted by the second rules. */
  secondCompactionRules: 10,
  /** A registration has broker.host. */
  hosts: 12,
  groupConfigs: 13,
  schemas: 14,
  /** Topics have flags. A new one expires future timestamps, and a restore or a recovery pauses retention. */
  topicFlags: 16,
} as const;

/** The entry of a recovery raises a cluster to this level, if it is below. */
export const RECOVERY_LEVEL = 10;

export function hasAt(featureLevel: number, part: keyof typeof SINCE): boolean {
  return featureLevel >= SINCE[part];
}
