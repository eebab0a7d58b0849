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
  [/^group\.streams\./, 'Streams groups are not supported'],
  [/^delegation\.token\./, 'Delegation tokens are not supported'],
  ...[
    /^add\.partitions\.to\.txn\./,
    /^(auto\.leader\.rebalance|controlled\.shutdown|follower\.fetch\.last\.tiered\.offset|log\.cleaner)\.enable$/,
    /^(broker\.(heartbeat\.interval|session\.timeout)|initial\.broker\.registration\.timeout)\.ms$/,
    /^controller\.(quorum\.(append|auto|election|fetch|request|retry)|socket)\./,
    /^(cordoned\.log\.dirs|leader\.imbalance\.check\.interval\.seconds|max\.decompressed\.message\.bytes)$/,
    /^(group|share)\.coordinator\./,
    /^group\.share\.(assignors|assignment\.interval\.ms)$/,
    /^group\.share\.(min|max)\.(assignment|delivery|heartbeat|partition|record|session\.timeout)\./,
    /^(kafka\.metrics|metrics\.(num|recording|sample)|telemetry)\./,
    /^log\.(cleaner\.io\.buffer\.load\.factor|dir\.failure\.timeout\.ms|remote\.copy\.lag\..+|roll\.jitter\.hours)$/,
    /^metadata\.(log\.(max|segment)|max)\./,
    /^offsets\.(commit\.timeout\.ms|load\.buffer\.size|topic\.(compression\.codec|segment\.bytes))$/,
    /^(queued\.max\.requests|replica\.high\.watermark\.checkpoint\.interval\.ms|request\.timeout\.ms)$/,
    /^remote\.(list\.offsets|log\.(index|metadata|reader|storage\.(manager\.impl|system)))\./,
    /^socket\.(connection\.setup|listen)\./,
    /^transaction\.(abort\.timed|partition\.verification|state\.log\.(load|segment)|two\.phase)\./,
    /\.(purgatory\.purge\.interval\.requests|thread\.pool\.size|quota\.window\.(num|size\.seconds))$/,
  ].map((names) => [names, 'Flotilla has no counterpart of this Kafka setting'] as const),
];

/** Undefined for any other name. */
export function whyInert(name: string): string | undefined {
  if (Object.hasOwn(INERT_CLUSTER_CONFIGS, name)) return INERT_CLUSTER_CONFIGS[name]!.whyNoEffect!(undefined);
  return FILE_ONLY.find(([names]) => names.test(name))?.[1];
}

function inert(why: string, definition: ConfigDefinition<unknown>): ConfigDefinition<unknown> {
  return { ...definition, whyNoEffect: () => why };
}
