/** The broker properties and group configs of share groups. */
import { offsetResetIn } from '../../kafka-protocol/share-offset-reset.ts';
import { boolean, type ConfigDefinition, int, long, oneOf, text } from './config-definition.ts';
import { sinceKafka44 } from './inert-topic-configs.ts';
import { RefusedConfigError } from './refused-config-error.ts';

/** A delivery count has 16 bits on the wire. */
export const DELIVERIES_MAX = 10_000;
export const RECORD_LOCKS_MAX = 100_000;
/** Each waiting record can take memory on every replica. A group and partition gets `assured` whatever others use. */
export const WAITING_RECORDS_MAX = { broker: 250_000, assured: 10_000 };

/** The broker property `group.NAME` gives each of these its default. */
const INHERITED = {
  'share.delivery.count.limit': int({
    default: 5,
    min: 2,
    documentation: `Attempts after which a share group gives a record up. At most ${DELIVERIES_MAX} take effect.`,
  }),
  'share.heartbeat.interval.ms': int({
    default: 5000,
    min: 1,
    documentation: 'Interval between the heartbeats of a member of a share group.',
  }),
  'share.partition.max.record.locks': int({
    default: 2000,
    min: 100,
    documentation: `Records of one partition that a share group can have locked. At most ${RECORD_LOCKS_MAX} take effect.`,
  }),
  'share.record.lock.duration.ms': int({
    default: 30_000,
    min: 1000,
    documentation: 'An attempt fails if its record is neither acknowledged nor renewed for this long.',
  }),
  'share.session.timeout.ms': int({
    default: 45_000,
    min: 1,
    documentation: 'A member of a share group is removed after this long without a heartbeat.',
  }),
};
type Inherited = keyof typeof INHERITED;

export const SHARE_PROPERTIES = {
  ...(Object.fromEntries(Object.entries(INHERITED).map(([name, each]) => [`group.${name}`, each])) as Record<
    `group.${Inherited}`,
    ConfigDefinition<number>
  >),
  'group.share.max.size': int({ default: 200, min: 1, documentation: 'Maximum members per share group.' }),
  'group.share.max.share.sessions': int({
    default: 2000,
    min: 1,
    documentation: 'Maximum members of share groups that fetch from this broker.',
  }),
  'group.share.partition.max.waiting.records': int({
    default: 200_000,
    min: 1,
    max: WAITING_RECORDS_MAX.broker,
    documentation: `A share group gets no new records from a partition while this many wait for another attempt, a dead letter or their key. Beyond ${WAITING_RECORDS_MAX.assured} each, the partitions that a broker leads share a limit of ${WAITING_RECORDS_MAX.broker}.`,
  }),
  'group.share.retention.hold.bytes': long({
    default: 10 * 2 ** 30,
    min: 0,
    documentation:
      'Maximum bytes that the partitions led by a broker keep past their retention, for unfinished jobs and open dead letters. Above this, or on a full disk, the oldest are deleted and counted as lost.',
  }),
  'errors.deadletterqueue.auto.create.topics.enable': sinceKafka44(
    boolean({
      default: false,
      documentation: "Creates a share group's dead-letter topic when it is first needed.",
    }),
  ),
  'errors.deadletterqueue.topic.name.prefix': sinceKafka44(
    text({
      default: 'dlq.',
      allowed: 'any text',
      documentation: 'Only topics whose names start with this can receive dead letters.',
      parse: (value: string): string => value.trim(),
    }),
  ),
};

export const SHARE_CONFIGS = {
  'errors.deadletterqueue.copy.record.enable': boolean({
    default: false,
    documentation: "A dead letter has the record's key, value and headers.",
  }),
  'errors.deadletterqueue.topic.name': text({
    default: '',
    allowed: 'a topic name that does not start with two underscores, or nothing',
    documentation: 'The topic that gets a dead letter for each record that is rejected or out of attempts.',
    parse: parseDeadLetterTopic,
  }),
  'share.auto.offset.reset': text({
    default: 'latest',
    allowed: 'earliest, latest or by_duration:PnDTnHnMn.nS',
    documentation: 'Where a share group starts in a topic that is new to it.',
    parse: parseOffsetReset,
  }),
  ...INHERITED,
  'share.delivery.paused': boolean({
    default: false,
    documentation: 'The share group gets no records. Those that it has locked go on.',
  }),
  'share.isolation.level': oneOf({
    words: ['read_committed', 'read_uncommitted'],
    default: 'read_uncommitted',
    documentation: 'Whether a share group gets the records of open and aborted transactions.',
  }),
  'share.key.ordering.enable': boolean({
    default: false,
    documentation: 'Records with the same key are delivered one at a time, in the order of their offsets.',
  }),
  'share.max.record.locks': int({
    default: 0,
    min: 0,
    documentation: 'Records that a share group can have locked at once, in all its partitions. 0 means no limit.',
  }),
  'share.rate.limit.interval.ms': int({
    default: 1000,
    min: 1,
    documentation: 'The period that share.rate.limit.records applies to.',
  }),
  'share.rate.limit.records': int({
    default: 0,
    min: 0,
    documentation:
      'Attempts that a share group can start in any period of share.rate.limit.interval.ms, in all its partitions. 0 means no limit.',
  }),
  'share.renew.acknowledge.enable': boolean({ default: true, documentation: 'Members may renew their locks.' }),
  'share.retry.backoff.ms': int({
    default: 0,
    min: 0,
    documentation: "The delay before a record's second attempt. It doubles with each further one.",
  }),
  'share.retry.backoff.max.ms': int({
    default: 3_600_000,
    min: 0,
    documentation: 'The delay between attempts stops doubling at this value.',
  }),
};

export type ShareConfigs = {
  readonly [Name in keyof typeof SHARE_CONFIGS]: ReturnType<(typeof SHARE_CONFIGS)[Name]['parse']>;
};

export function isInheritedShareConfig(name: string): name is Inherited {
  return Object.hasOwn(INHERITED, name);
}

type OwnConfigs = ReadonlyMap<string, string>;
type Defaults = Readonly<Record<`group.${Inherited}`, number>>;
/** `own` has the values that are set for the group. */
export type ResolveShareConfigs = (own: OwnConfigs | undefined) => ShareConfigs;

const NO_CONFIGS: OwnConfigs = new Map();

/** Fetches and heartbeats ask all the time, so each version of a group's configs is parsed once. */
export function shareConfigsResolver(properties: Defaults): ResolveShareConfigs {
  const parsed = new WeakMap<OwnConfigs, ShareConfigs>();
  return (own = NO_CONFIGS) => {
    if (!parsed.has(own)) parsed.set(own, parseShareConfigs(own, properties));
    return parsed.get(own)!;
  };
}

function parseShareConfigs(own: OwnConfigs, properties: Defaults): ShareConfigs {
  const entries = Object.entries(SHARE_CONFIGS).map(([name, { parse, defaultText }]) => {
    const value = own.get(name);
    const isInherited = value === undefined && isInheritedShareConfig(name);
    return [name, isInherited ? properties[`group.${name}`] : parse(value ?? defaultText!)];
  });
  return Object.fromEntries(entries) as ShareConfigs;
}

/** A duration becomes milliseconds. */
function parseOffsetReset(given: string): 'earliest' | 'latest' | number {
  const reset = offsetResetIn(given);
  if (reset === undefined) throw new RefusedConfigError('The value is not recognized');
  return reset;
}

function parseDeadLetterTopic(name: string): string {
  if (/^(?!__|\.\.?$)[\w.-]{0,249}$/.test(name)) return name;
  throw new RefusedConfigError('The value is not the name of a regular topic');
}
