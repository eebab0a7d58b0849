export const REPLICATION_FACTORS = [
  'default.replication.factor',
  'offsets.topic.replication.factor',
  'transaction.state.log.replication.factor',
] as const;
export type ReplicationFactorName = (typeof REPLICATION_FACTORS)[number];

const FACTOR_MAX = 3;

export function isReplicationFactor(name: string): name is ReplicationFactorName {
  return (REPLICATION_FACTORS as readonly string[]).includes(name);
}

/** The number of metadata voters or hosts of registered brokers, whichever is greater, up to {@link FACTOR_MAX}. */
export function defaultReplicationFactor(
  config: { readonly 'controller.quorum.voters': readonly unknown[] },
  registered = 0,
): number {
  return Math.min(FACTOR_MAX, Math.max(config['controller.quorum.voters'].length, registered));
}

export function replicationFactor(
  config: { readonly fileValues: ReadonlyMap<string, string> } & Readonly<Record<ReplicationFactorName, number>> &
    Parameters<typeof defaultReplicationFactor>[0],
  name: ReplicationFactorName,
  registered: number,
): number {
  return config.fileValues.has(name) ? config[name] : defaultReplicationFactor(config, registered);
}
