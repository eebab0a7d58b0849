/** Configs that single brokers have while they run. All others are in their files, or hold for the whole cluster. */
import { CONFIG_TYPE, long, text } from './config-definition.ts';

/** A replica that is filled gets a megabyte at least every few seconds, or its leader takes it for stuck. */
const RATE_MIN = 262_144;

export const OWN_CONFIGS = {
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

/** Tools name the replicas that they move; here the rate is that of all replicas which are filled. */
export const throttledReplicas = text({
  default: '',
  type: CONFIG_TYPE.list,
  allowed: 'PARTITION:BROKER with commas between them, or *',
  documentation:
    "Accepted for reassignment tools, but has no effect. A broker's throttle covers all replicas that it re-replicates.",
  parse: (value) => value.trim(),
});

/** At which a broker with these configs of its own fills replicas. */
export function throttledRate(own: ReadonlyMap<string, string> | undefined): number {
  const rate = own?.get('leader.replication.throttled.rate');
  return rate === undefined ? Number.POSITIVE_INFINITY : OWN_CONFIGS['leader.replication.throttled.rate'].parse(rate)!;
}
