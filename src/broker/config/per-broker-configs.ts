/** The only dynamic configs that can be set for a single broker. */
import { CONFIG_TYPE, long, text } from './config-definition.ts';

/** A snapshot transfer must send a megabyte every few seconds, or the leader considers it stuck. */
const RATE_MIN = 262_144;

export const PER_BROKER_CONFIGS = {
  'leader.replication.throttled.rate': long({
    min: RATE_MIN,
    documentation:
      'Maximum total bytes per second that this broker sends to re-replicate partitions. If not set, reassignments are throttled automatically in favor of producers.',
  }),
  'follower.replication.throttled.rate': long({
    min: RATE_MIN,
    documentation: "Accepted because Kafka's tools set it. Only leader.replication.throttled.rate has an effect.",
  }),
};

export const throttledReplicas = text({
  default: '',
  type: CONFIG_TYPE.list,
  allowed: 'comma-separated PARTITION:BROKER, or *',
  documentation:
    "Accepted for reassignment tools, but has no effect. A broker's throttle covers all replicas that it re-replicates.",
  parse: (value) => value.trim(),
});

/** The broker's limit for snapshot transfers, in bytes per second. */
export function throttledRate(own: ReadonlyMap<string, string> | undefined): number {
  const rate = own?.get('leader.replication.throttled.rate');
  return rate === undefined
    ? Number.POSITIVE_INFINITY
    : PER_BROKER_CONFIGS['leader.replication.throttled.rate'].parse(rate)!;
}
