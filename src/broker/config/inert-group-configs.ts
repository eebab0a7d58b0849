/**
 * Kafka's configs for share groups and Streams groups, which are validated and stored. Their bounds in Kafka are broker
 * properties that do not exist here, so every value that some Kafka cluster would accept is accepted.
 */
import { boolean, type ConfigDefinition, int, oneOf, text } from './config-definition.ts';
import { RefusedConfigError } from './refused-config-error.ts';

const NO_SHARE_GROUPS = 'Share groups are not supported';
const NO_STREAMS_GROUPS = 'Streams groups are not supported; Kafka Streams works with group.protocol=classic';
/** Java's Duration, without negative parts. */
const BY_DURATION = /^\+?P(?!$)(\+?\d{1,19}D)?(T(?!$)(\+?\d{1,19}H)?(\+?\d{1,19}M)?(\+?\d{1,19}([.,]\d{0,9})?S)?)?$/i;

export const INERT_GROUP_CONFIGS = {
  ...inert(NO_SHARE_GROUPS, {
    'share.assignment.interval.ms': atLeast(0, 1000),
    'share.auto.offset.reset': text({
      default: 'latest',
      allowed: 'earliest, latest or by_duration:PnDTnHnMn.nS',
      documentation: '',
      parse: parseOffsetReset,
    }),
    'share.delivery.count.limit': atLeast(2, 5),
    'share.heartbeat.interval.ms': atLeast(1, 5000),
    'share.isolation.level': oneOf({
      words: ['read_committed', 'read_uncommitted'],
      default: 'read_uncommitted',
      documentation: '',
    }),
    'share.partition.max.record.locks': atLeast(100, 2000),
    'share.record.lock.duration.ms': atLeast(1000, 30_000),
    'share.renew.acknowledge.enable': boolean({ default: true, documentation: '' }),
    'share.session.timeout.ms': atLeast(1, 45_000),
  }),
  ...inert(NO_STREAMS_GROUPS, {
    'streams.assignment.interval.ms': atLeast(0, 1000),
    'streams.heartbeat.interval.ms': atLeast(1, 5000),
    'streams.initial.rebalance.delay.ms': atLeast(0, 3000),
    'streams.num.standby.replicas': atLeast(0, 0),
    'streams.session.timeout.ms': atLeast(1, 45_000),
  }),
};

type Definitions = Readonly<Record<string, ConfigDefinition<unknown>>>;

function inert(why: string, definitions: Definitions): Definitions {
  const marks = { documentation: `Stored, but has no effect. ${why}.`, whyNoEffect: () => why };
  return Object.fromEntries(Object.entries(definitions).map(([name, each]) => [name, { ...each, ...marks }]));
}

function atLeast(min: number, byDefault: number): ConfigDefinition<number> {
  return int({ default: byDefault, min, documentation: '' });
}

function parseOffsetReset(given: string): string {
  const value = given.trim();
  if (value === 'earliest' || value === 'latest') return value;
  if (value.startsWith('by_duration:') && BY_DURATION.test(value.slice('by_duration:'.length))) return value;
  throw new RefusedConfigError('The value is not recognized');
}
