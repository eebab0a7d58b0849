/**
 * All broker properties. They use Kafka's names, types and defaults, except where the architecture differs (raft.*,
 * wal.*, http.*, disk.*). For names missing from this table, see `unserved-properties.ts`.
 */

import { AUTHORIZER_PROPERTIES } from './authorizer-properties.ts';
import { BACKUP_PROPERTIES } from './backup-properties.ts';
import { BUCKET_PROPERTIES } from './bucket-properties.ts';
import { CLEANER_PROPERTIES } from './cleaner-properties.ts';
import { COMPRESSION_LEVELS, COMPRESSION_TYPE } from './compression-configs.ts';
import { boolean, CONFIG_TYPE, int, long, oneOf, type ParsedConfig, secret, text } from './config-definition.ts';
import { CONNECTION_PROPERTIES } from './connection-properties.ts';
import { isWildcard, parseEndpoint, parseVoters } from './endpoint.ts';
import { FETCH_PROPERTIES } from './fetch-properties.ts';
import { GATEWAY_PROPERTIES } from './gateway-properties.ts';
import { GROUP_PROPERTIES } from './group-properties.ts';
import { LAKE_PROPERTIES } from './lake-properties.ts';
import { parseAdvertisedListeners, parseListeners, parseProtocolMap } from './listener.ts';
import { OAUTH_PROPERTIES } from './oauth-properties.ts';
import { PLACEMENT_PROPERTIES } from './placement-properties.ts';
import { QUOTA_PROPERTIES } from './quota-properties.ts';
import { RAFT_TLS_PROPERTIES } from './raft-tls-properties.ts';
import { RefusedConfigError } from './refused-config-error.ts';
import { REGISTRY_PROPERTIES } from './registry-properties.ts';
import { SASL_PROPERTIES } from './sasl-properties.ts';
import { SHARE_PROPERTIES } from './share-configs.ts';
import { SSL_PROPERTIES } from './ssl-properties.ts';
import { CLEANUP_POLICY, MESSAGE_BYTES_MAX, RETENTION_BYTES } from './storage-configs.ts';
import { TIER_PROPERTIES } from './tier-properties.ts';
import { TRANSACTION_PROPERTIES } from './transaction-properties.ts';

const MIB = 2 ** 20;

const QUEUED_BYTES_MAX = long({
  default: 256 * MIB,
  min: MIB,
  documentation:
    'Maximum bytes of requests being read or processed before the broker stops reading sockets. At least socket.request.max.bytes. -1 (unlimited in Kafka) means the default.',
});

export const BROKER_PROPERTIES = {
  // Identity and addresses
  'node.id': int({
    required: true,
    min: 0,
    documentation: 'Broker id. Must be unique in the cluster and never change.',
  }),
  'broker.rack': text({
    allowed: 'the name of a failure domain',
    documentation: 'Rack of this broker. Replicas of a partition are spread across racks where possible.',
    parse: nonEmpty,
  }),
  'broker.host': text({
    allowed: 'the name of a machine',
    documentation:
      'Machine of this broker. Brokers with the same value never hold two replicas of one partition, or two metadata votes.',
    parse: nonEmpty,
  }),
  'brokers.per.host': int({
    default: 1,
    min: 1,
    max: 64,
    documentation: 'Number of broker processes that `flotilla broker` runs from this file.',
  }),
  listeners: text({
    default: 'PLAINTEXT://127.0.0.1:9092',
    type: CONFIG_TYPE.list,
    allowed: 'comma-separated NAME://host:port, such as PLAINTEXT://host:9092',
    documentation:
      "Addresses that serve Kafka clients. A client receives each broker's advertised address for the listener name it connected to.",
    parse: parseListeners,
  }),
  'advertised.listeners': text({
    type: CONFIG_TYPE.list,
    allowed: 'NAME://host:port for each listener, reachable by clients',
    documentation: 'Addresses given to clients. Defaults to listeners.',
    parse: parseAdvertisedListeners,
  }),
  'listener.security.protocol.map': text({
    default: 'PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL',
    type: CONFIG_TYPE.list,
    allowed: 'comma-separated NAME:PROTOCOL, where PROTOCOL is PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL',
    documentation: 'Security protocol of each listener. A listener named after a protocol needs no entry.',
    parse: parseProtocolMap,
  }),
  'raft.listener': text({
    default: '127.0.0.1:9192',
    allowed: 'host:port',
    documentation:
      'Address for inter-broker traffic (gRPC). Must be loopback unless raft.tls.mode=required or raft.network.trusted=true.',
    parse: parseEndpoint,
  }),
  'raft.advertised.listener': text({
    allowed: 'host:port, reachable by the other brokers',
    documentation:
      "Address given to other brokers. Defaults to raft.listener or, if that binds all interfaces, to this broker's entry in controller.quorum.voters.",
    parse: (value) => {
      const endpoint = parseEndpoint(value);
      if (isWildcard(endpoint.host)) {
        throw new RefusedConfigError('An advertised address needs a host that other brokers can connect to');
      }
      return endpoint;
    },
  }),
  'raft.network.trusted': boolean({
    default: false,
    documentation:
      "Accepts that anyone who can reach raft.listener can change the cluster's data. That listener is unauthenticated unless raft.tls.mode=required.",
  }),
  ...RAFT_TLS_PROPERTIES,
  'http.listener': text({
    default: '127.0.0.1:9292',
    allowed: 'host:port',
    documentation: 'Address of /metrics, /healthz, /readyz, /readyz/host, /status, /events and /scrub.',
    parse: parseEndpoint,
  }),
  'http.security.protocol': oneOf({
    words: ['PLAINTEXT', 'SSL'],
    default: 'PLAINTEXT',
    documentation:
      'SSL enables TLS on http.listener, configured by listener.name.http.ssl.* or ssl.*. If the listener requests client certificates, clients with neither a certificate nor http.token get only /healthz, /readyz and /readyz/host.',
  }),
  'http.token': secret(
    'Token (`Authorization: Bearer …`) required for all routes except /healthz, /readyz and /readyz/host. Never shown.',
    { allowed: 'at least 16 printable ASCII characters, without spaces', parse: parseToken },
  ),
  'http.allowed.hosts': text({
    default: '',
    type: CONFIG_TYPE.list,
    allowed: 'comma-separated host names',
    documentation:
      "Extra Host names that http.listener and schema.registry.listener accept from this machine, such as a proxy's. IP addresses, unqualified names and advertised names are always accepted.",
    parse: (value) => value.split(',').map((name) => name.trim().toLowerCase()),
  }),
  'controller.quorum.voters': text({
    required: true,
    type: CONFIG_TYPE.list,
    allowed: '1, 3 or 5 comma-separated id@host:port (the raft.listener of each voter)',
    documentation:
      'Initial voters of the metadata quorum. Must be the same on all brokers. Once the cluster has formed, these addresses are tried as well as the registered ones.',
    parse: parseVoters,
  }),
  'log.dirs': text({
    required: true,
    type: CONFIG_TYPE.list,
    allowed: 'one directory',
    documentation: 'Data directory, locked while the broker runs. Brokers cannot share one.',
    parse: (value) => {
      if (value.includes(',')) throw new RefusedConfigError('A broker supports only one data directory');
      return nonEmpty(value);
    },
  }),
  'replaced.directory.id': text({
    allowed: 'a directory.id from meta.properties',
    documentation:
      'Id of the permanently lost data directory that this broker replaces under the same node.id. Needed only if the Raft address has also changed. Safe to leave set.',
    parse: parseDirectoryId,
  }),
  'recovery.lost.directory.ids': text({
    allowed: 'comma-separated directory.id values',
    documentation:
      'Permanently lost data directories. If the metadata quorum has no leader, this broker recovers it without them. Needed only if authentication or ACLs prevent flotilla recover. Safe to leave set.',
    parse: (value) => value.split(',').map(parseDirectoryId),
  }),

  // Topics
  'num.partitions': int({
    default: 1,
    min: 1,
    max: 10_000,
    documentation: 'Default partition count of a new topic.',
  }),
  'default.replication.factor': int({
    default: 3,
    min: 1,
    max: 32_767,
    documentation:
      'Default replication factor of a new topic. If not set, the number of brokers, up to 3 (Kafka: 1), so that topics survive a broker failure by default.',
  }),
  'min.insync.replicas': int({
    default: 1,
    min: 1,
    documentation:
      'Replicas that must flush a record before acks=all is acknowledged. A majority is always required, even if this is lower.',
  }),
  'auto.create.topics.enable': boolean({
    default: true,
    documentation: 'Creates a topic when a client asks for its metadata.',
  }),
  'delete.topic.enable': boolean({ default: true, documentation: 'Allows DeleteTopics.' }),
  'max.topics': int({
    default: 50_000,
    min: 1,
    documentation: "Maximum topics in the cluster, without internal ones. The controller's value applies.",
  }),
  'max.partitions': int({
    default: 200_000,
    min: 1,
    documentation:
      "Maximum partitions in the cluster, without replicas and internal topics. The controller's value applies.",
  }),
  'max.metadata.bytes': int({
    default: 48 * 2 ** 20,
    min: 1024,
    max: 56 * 2 ** 20,
    documentation:
      "Maximum size of all topics, partitions, configs, users, ACLs, quotas and schemas in the cluster metadata, which a restore must fit into one Raft entry. The controller's value applies.",
  }),
  'message.max.bytes': MESSAGE_BYTES_MAX,
  'compression.type': COMPRESSION_TYPE,
  ...COMPRESSION_LEVELS,
  'log.cleanup.policy': {
    ...CLEANUP_POLICY,
    documentation: 'Default cleanup.policy. It never enables compaction for tiered or internal topics.',
  },
  'log.retention.ms': long({
    min: -1,
    documentation: 'Age at which records are deleted; -1: never. Overrides log.retention.minutes.',
  }),
  'log.retention.minutes': int({
    min: -1,
    documentation: 'Age at which records are deleted; -1: never. Overrides log.retention.hours.',
  }),
  'log.retention.hours': int({ default: 168, min: -1, documentation: 'Age at which records are deleted; -1: never.' }),
  'log.retention.bytes': RETENTION_BYTES,
  'log.retention.check.interval.ms': long({
    default: 300_000,
    min: 1,
    documentation: 'Interval between retention checks.',
  }),
  'log.segment.bytes': int({
    default: 2 ** 30,
    min: 14,
    documentation: 'Size at which a partition rolls a new segment.',
  }),
  'log.roll.ms': long({
    min: 1,
    documentation: 'Age at which a partition rolls a new segment. Overrides log.roll.hours.',
  }),
  'log.roll.hours': int({ default: 168, min: 1, documentation: 'Age at which a partition rolls a new segment.' }),
  'log.index.interval.bytes': int({
    default: 4096,
    min: 0,
    documentation: 'Bytes between two entries of the offset and time indexes.',
  }),
  'log.message.timestamp.type': oneOf({
    words: ['CreateTime', 'LogAppendTime'],
    default: 'CreateTime',
    documentation: 'Whether record timestamps are set by the producer or the leader.',
  }),
  'log.message.timestamp.before.max.ms': long({
    default: 2n ** 63n - 1n,
    min: 0,
    documentation: "How much earlier than the leader's clock a record's timestamp may be.",
  }),
  'log.message.timestamp.after.max.ms': long({
    default: 2n ** 63n - 1n,
    min: 0,
    documentation: "How much later than the leader's clock a record's timestamp may be.",
  }),
  'compression.validation.enable': boolean({
    default: true,
    documentation:
      "Decompresses produced batches to validate their records, as Kafka does. Without it, a faulty producer can store a batch that makes consumers fail, or skip other producers' records.",
  }),
  'producer.id.expiration.ms': int({
    default: 86_400_000,
    min: 1,
    documentation: "Idle time after which a partition expires an idempotent producer's state.",
  }),
  'max.producer.states': int({
    default: 500_000,
    min: 1_000,
    documentation:
      'Maximum producer states on this broker: one per idempotent producer and partition, 250 to 800 bytes each. Near the limit, the longest idle are evicted and new producers may wait.',
  }),
  'max.job.ids': int({
    default: 2_000_000,
    min: 1,
    documentation:
      'Maximum job ids in all replicas on this broker, about 40 bytes each. At the limit, a job with a new id is rejected, unless its partition has less than 0.5% of them.',
  }),

  // Connections and requests
  'socket.request.max.bytes': int({
    default: 100 * MIB,
    min: 1024,
    documentation: 'Maximum request size. A larger request closes its connection.',
  }),
  'max.request.partition.size.limit': int({
    default: 2000,
    min: 1,
    documentation:
      'Maximum number of partitions in a DescribeTopicPartitions response. Clients ask again for the rest.',
  }),
  ...CONNECTION_PROPERTIES,
  ...FETCH_PROPERTIES,
  'queued.max.request.bytes': {
    ...QUEUED_BYTES_MAX,
    allowed: `-1, or ${QUEUED_BYTES_MAX.allowed}`,
    parse: (value: string): number =>
      QUEUED_BYTES_MAX.parse(value.trim() === '-1' ? QUEUED_BYTES_MAX.defaultText! : value),
  },
  'connection.max.in.flight.requests': int({
    default: 256,
    min: 1,
    documentation: 'Maximum requests in flight per connection before the broker stops reading its socket.',
  }),
  'connection.max.in.flight.bytes': long({
    default: 32 * MIB,
    min: 1024,
    documentation:
      'Maximum request bytes in flight per connection before the broker stops reading its socket. A larger single request is processed alone.',
  }),
  'connection.max.buffered.response.bytes': int({
    default: 8 * MIB,
    min: 1024,
    documentation: 'Maximum unread response bytes per connection before the broker pauses its requests.',
  }),
  'fetch.max.bytes': int({
    default: 55 * MIB,
    min: 1024,
    documentation: 'Maximum record bytes per Fetch response. One whole batch is always returned, even if larger.',
  }),
  'fetch.max.buffered.bytes': long({
    default: 256 * MIB,
    min: MIB,
    documentation:
      'Maximum unsent Fetch response bytes across all connections. Above this, a fetch returns at most one batch.',
  }),

  // Groups
  'offsets.topic.num.partitions': int({
    default: 50,
    min: 1,
    max: 1000,
    documentation: 'Partitions of __consumer_offsets, fixed when it is created.',
  }),
  'offsets.topic.replication.factor': int({
    default: 3,
    min: 1,
    max: 32_767,
    documentation:
      'Replication factor of __consumer_offsets. If set, the topic is created once the cluster has that many brokers. If not set, it grows with the cluster, up to 3.',
  }),
  'offsets.retention.minutes': int({
    default: 10_080,
    min: 1,
    documentation:
      'How long the committed offsets of an empty group are kept, and those for topics that a group no longer subscribes to.',
  }),
  'offsets.retention.check.interval.ms': long({
    default: 600_000,
    min: 1,
    documentation: 'Interval between checks for expired offsets.',
  }),
  'offset.metadata.max.bytes': int({
    default: 4096,
    min: 0,
    documentation: 'Maximum length of offset commit metadata, in characters.',
  }),
  ...GROUP_PROPERTIES,
  ...SHARE_PROPERTIES,

  // Raft
  'replica.lag.time.max.ms': long({
    default: 10_000,
    min: 1,
    documentation: 'A follower that has not caught up for this long leaves the ISR.',
  }),
  'raft.election.timeout.ms': int({
    default: 1000,
    min: 50,
    max: 60_000,
    documentation: 'A replica without a leader starts an election after one to two times this timeout.',
  }),
  'raft.heartbeat.interval.ms': int({
    default: 150,
    min: 10,
    max: 10_000,
    documentation: 'Interval between heartbeats to each other broker.',
  }),
  'raft.liveness.timeout.ms': int({
    default: 1000,
    min: 50,
    max: 60_000,
    documentation:
      'A broker that is silent for this long is considered offline. A process exit is detected immediately.',
  }),
  'raft.disk.stall.limit.ms': int({
    default: 3000,
    min: 100,
    documentation:
      'A disk has stalled when a flush is pending for longer than this. Partitions with a quorum of much faster disks then do without it.',
  }),
  'raft.group.max.uncommitted.bytes': long({
    default: 16 * MIB,
    min: MIB,
    documentation:
      'Maximum uncommitted bytes per partition. Above this, produce requests wait; a large backlog gets a retriable error.',
  }),
  'raft.max.uncommitted.bytes': long({
    default: 128 * MIB,
    min: MIB,
    documentation:
      'Like raft.group.max.uncommitted.bytes, for all partitions of the broker together. Capped at a quarter of wal.max.bytes.',
  }),

  // Disk
  'wal.dir': text({
    allowed: 'the path of a directory',
    documentation:
      'Directory of the WAL, ideally on a volume of its own. Defaults to the folder wal in log.dirs. A WAL that is still there is moved at the next start.',
    parse: nonEmpty,
  }),
  'wal.segment.bytes': int({
    default: 32 * MIB,
    min: MIB,
    max: 1024 * MIB,
    settableMax: 256 * MIB,
    documentation:
      'Size of a WAL segment. Segments are preallocated and reused. A larger entry gets a segment sized to fit.',
  }),
  'wal.max.bytes': long({
    default: 256 * MIB,
    min: 4 * MIB,
    documentation:
      'Maximum WAL size, which bounds how much a restart replays. With wal.dir, capped at half of its volume.',
  }),
  'log.tail.cache.bytes': long({
    default: 32 * MIB,
    min: MIB,
    documentation:
      'Memory for the newest records of partitions that this broker leads, and for pending writes to segment files.',
  }),
  'disk.free.min.bytes': long({
    default: 512 * MIB,
    min: 0,
    documentation:
      'Free space below which a broker stops accepting records and hands over leaderships where it can. If no majority has space, produce requests fail with a retriable error; other requests still work.',
  }),
  'disk.reserve.bytes': long({
    default: 64 * MIB,
    min: 0,
    documentation:
      'Size of a reserve file that is released when the disk fills up, so that checkpoints and recovery can continue. wal.dir has its own, of at most two WAL segments.',
  }),
  'disk.check.interval.ms': int({
    default: 1000,
    min: 10,
    documentation: 'Interval between checks of free disk space.',
  }),
  'scrub.bytes.per.second': long({
    default: 8 * MIB,
    min: 1024,
    documentation:
      'Read rate of the scrub, which checks segment files for corruption in the background. Corrupt data is repaired from other replicas.',
  }),
  'scrub.interval.ms': long({
    default: 3_600_000,
    min: 100,
    documentation: 'Interval between scrub starts. If a scrub takes longer, the next starts as soon as it ends.',
  }),
  'shutdown.transfer.timeout.ms': int({
    default: 5000,
    min: 0,
    documentation: 'How long a graceful shutdown waits for leadership transfers.',
  }),

  ...SSL_PROPERTIES,
  ...SASL_PROPERTIES,
  ...OAUTH_PROPERTIES,
  ...PLACEMENT_PROPERTIES,
  ...BACKUP_PROPERTIES,
  ...TRANSACTION_PROPERTIES,
  ...CLEANER_PROPERTIES,
  ...GATEWAY_PROPERTIES,
  ...TIER_PROPERTIES,
  ...REGISTRY_PROPERTIES,
  ...LAKE_PROPERTIES,
  ...BUCKET_PROPERTIES,
  ...AUTHORIZER_PROPERTIES,
  ...QUOTA_PROPERTIES,

  // For tools
  'inter.broker.protocol.version': oneOf({
    words: ['3.9-IV0', '4.3-IV0', '4.4-IV2'],
    default: '4.4-IV2',
    documentation:
      'Kafka version whose client protocol is served. Reported for tools only: brokers use their own protocol with each other.',
  }),
  'audit.log.file': text({
    allowed: 'a path',
    documentation:
      'File for authentications, denied requests and administrative changes. Defaults to the broker log. SIGHUP reopens it, for logrotate.',
    parse: nonEmpty,
  }),
  'log.level': oneOf({
    words: ['debug', 'info', 'warn', 'error'],
    default: 'info',
    anyCase: true,
    documentation: 'Minimum severity to log. SIGHUP reloads it.',
  }),
};

export type BrokerPropertyName = keyof typeof BROKER_PROPERTIES;
export type BrokerProperties = ParsedConfig<typeof BROKER_PROPERTIES>;

function parseToken(value: string): string {
  const trimmed = value.trim();
  if (/^[\x21-\x7e]{16,}$/.test(trimmed)) return trimmed;
  throw new RefusedConfigError('It is too short or contains invalid characters');
}

function nonEmpty(value: string): string {
  const trimmed = value.trim();
  if (trimmed === '') throw new RefusedConfigError('It is empty');
  return trimmed;
}

/** Converts base64url to hex. */
function parseDirectoryId(value: string): string {
  const bytes = Buffer.from(value.trim(), 'base64url');
  if (bytes.length !== 16) throw new RefusedConfigError(`"${value}" is not a directory.id`);
  return bytes.toString('hex');
}
