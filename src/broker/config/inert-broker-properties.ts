import { boolean, type ConfigDefinition, int, long } from './config-definition.ts';

const NO_THREADS = 'A broker has no thread pools to size';
const ALWAYS_FLUSHED = 'Every record is flushed on a quorum before it is acknowledged';
const BY_RAFT = 'Raft replicates and elects, and always needs a majority';
const OWN_FILES = 'A broker manages its segment files itself';

const count = (why: string): ConfigDefinition<unknown> => inert(why, int({ min: 1, documentation: why }));
const amount = (why: string): ConfigDefinition<unknown> => inert(why, long({ min: 0, documentation: why }));
const flag = (why: string): ConfigDefinition<unknown> => inert(why, boolean({ default: false, documentation: why }));

/** Kafka lets tools set these for the cluster at run time, so they are validated and stored. */
export const INERT_CLUSTER_CONFIGS: Readonly<Record<string, ConfigDefinition<unknown>>> = {
  'background.threads': count(NO_THREADS),
  'log.cleaner.io.buffer.size': amount(OWN_FILES),
  'log.cleaner.threads': amount(NO_THREADS),
  'log.flush.interval.messages': amount(ALWAYS_FLUSHED),
  'log.flush.interval.ms': amount(ALWAYS_FLUSHED),
  'log.index.size.max.bytes': amount(OWN_FILES),
  'log.preallocate': flag(OWN_FILES),
  'log.roll.jitter.ms': amount(OWN_FILES),
  'log.segment.delete.delay.ms': amount(OWN_FILES),
  'num.io.threads': count(NO_THREADS),
  'num.network.threads': count(NO_THREADS),
  'num.recovery.threads.per.data.dir': count(NO_THREADS),
  'num.replica.fetchers': count(BY_RAFT),
  'unclean.leader.election.enable': flag('A leader always has every acknowledged record'),
};

const FILE_ONLY: readonly (readonly [names: RegExp, why: string])[] = [
  [/^(transaction\.state\.log\.min\.isr|offsets\.commit\.required\.acks|replica\.(fetch|socket)\..+)$/, BY_RAFT],
  [/^share\.coordinator\.state\.topic\./, 'Partitions keep the state of share groups themselves'],
  [/^log\.flush\./, ALWAYS_FLUSHED],
  [/^socket\.(send|receive)\.buffer\.bytes$/, 'The kernel sizes the buffers of sockets'],
  [/^(metric\.reporters|(jmx|confluent\.(metrics|support))\..+)$/, 'Metrics are served on http.listener'],
];

/** Undefined for any other name. */
export function whyInert(name: string): string | undefined {
  if (Object.hasOwn(INERT_CLUSTER_CONFIGS, name)) return INERT_CLUSTER_CONFIGS[name]!.whyNoEffect!(undefined);
  return FILE_ONLY.find(([names]) => names.test(name))?.[1];
}

function inert(why: string, definition: ConfigDefinition<unknown>): ConfigDefinition<unknown> {
  return { ...definition, whyNoEffect: () => why };
}
