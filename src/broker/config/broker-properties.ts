/**
 * Every property of a broker: Kafka's name, type and default where Kafka has one, and ours where the architecture differs (raft.*, wal.*, http.*, disk.*).
 * A property that is not in this table does nothing, and the broker says so at start.
 */

import { LEVEL } from '../../std/feature-level.ts';
import { AUTHORIZER_PROPERTIES } from './authorizer-properties.ts';
import { BACKUP_PROPERTIES } from './backup-properties.ts';
import { CLEANER_PROPERTIES } from './cleaner-properties.ts';
import { boolean, CONFIG_TYPE, int, long, oneOf, type ParsedConfig, secret, text } from './config-definition.ts';
import { CONNECTION_PROPERTIES } from './connection-properties.ts';
import { isWildcard, parseEndpoint, parseVoters } from './endpoint.ts';
import { GATEWAY_PROPERTIES } from './gateway-properties.ts';
import { LAKE_PROPERTIES } from './lake-properties.ts';
import { parseAdvertisedListeners, parseListeners, parseProtocolMap } from './listener.ts';
import { OAUTH_PROPERTIES } from './oauth-properties.ts';
import { PLACEMENT_PROPERTIES } from './placement-properties.ts';
import { QUOTA_PROPERTIES } from './quota-properties.ts';
import { RAFT_TLS_PROPERTIES } from './raft-tls-properties.ts';
import { RefusedConfigError } from './refused-config-error.ts';
import { S3_PROPERTIES } from './s3-properties.ts';
import { SASL_PROPERTIES } from './sasl-properties.ts';
import { SSL_PROPERTIES } from './ssl-properties.ts';
import {
  CLEANUP_POLICY,
  type CleanupPolicy,
  COMPRESSION_TYPE,
  MESSAGE_BYTES_MAX,
  RETENTION_BYTES,
} from './storage-configs.ts';
import { TIER_PROPERTIES } from './tier-properties.ts';
import { TRANSACTION_PROPERTIES } from './transaction-properties.ts';

const MIB = 2 ** 20;

const QUEUED_BYTES_MAX = long({
  default: 256 * MIB,
  min: MIB,
  documentation:
    'Bytes of requests being read or served at a time; above, sockets are not read. It is never less than socket.request.max.bytes. -1, which is no limit in Kafka, counts as the default.',
});

export const BROKER_PROPERTIES = {
  // Identity and addresses
  'node.id': int({
    required: true,
    min: 0,
    documentation: 'Id of this broker, unique in the cluster and never changed.',
  }),
  'broker.rack': text({
    allowed: 'a name of the failure domain',
    documentation: 'Replicas of a partition are placed in different racks first.',
    parse: nonEmpty,
  }),
  listeners: text({
    default: 'PLAINTEXT://127.0.0.1:9092',
    type: CONFIG_TYPE.list,
    allowed: 'PLAINTEXT://host:port, or several NAME://host:port with commas between them',
    documentation:
      'Addresses on which Kafka clients are served. Clients of a listener are told the addresses that all brokers advertise for a listener of that name.',
    parse: parseListeners,
  }),
  'advertised.listeners': text({
    type: CONFIG_TYPE.list,
    allowed: 'NAME://host:port, reachable by clients, for each of the listeners',
    documentation: 'Addresses given to clients; the listeners themselves if not set.',
    parse: parseAdvertisedListeners,
  }),
  'listener.security.protocol.map': text({
    default: 'PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL',
    type: CONFIG_TYPE.list,
    allowed: 'NAME:PROTOCOL with commas between them; protocols are PLAINTEXT, SSL, SASL_PLAINTEXT and SASL_SSL',
    documentation: 'Security protocol of each listener. One that is named after a protocol needs no entry.',
    parse: parseProtocolMap,
  }),
  'raft.listener': text({
    default: '127.0.0.1:9192',
    allowed: 'host:port',
    documentation:
      'Address on which the other brokers are served (gRPC). Loopback only, unless raft.tls.mode=required or raft.network.trusted.',
    parse: parseEndpoint,
  }),
  'raft.advertised.listener': text({
    allowed: 'host:port, reachable by the other brokers',
    documentation:
      'Address given to the other brokers. If not set: raft.listener, or what controller.quorum.voters says of this broker if that listens on all interfaces.',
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
      'States that everybody who can reach raft.listener may change the data of this cluster, as without raft.tls.mode=required it carries no authentication.',
  }),
  ...RAFT_TLS_PROPERTIES,
  'http.listener': text({
    default: '127.0.0.1:9292',
    allowed: 'host:port',
    documentation: 'Address of /metrics, /healthz, /readyz, /status, /events and /scrub.',
    parse: parseEndpoint,
  }),
  'http.security.protocol': oneOf({
    words: ['PLAINTEXT', 'SSL'],
    default: 'PLAINTEXT',
    documentation:
      'SSL: http.listener speaks TLS, with the properties listener.name.http.ssl.* or ssl.*. Where it asks for certificates, only clients that show one see more than /healthz and /readyz.',
  }),
  'http.token': secret(
    'Everything but /healthz and /readyz is only shown to those who send it (`Authorization: Bearer …`). Never shown.',
    { allowed: 'at least 16 letters without a blank', parse: parseToken },
  ),
  'http.allowed.hosts': text({
    default: '',
    type: CONFIG_TYPE.list,
    allowed: 'host names, separated by commas',
    documentation:
      'Further names under which http.listener may be asked from this machine, as by a proxy that passes its own on. Addresses, names without a domain and advertised names always may.',
    parse: (value) => value.split(',').map((name) => name.trim().toLowerCase()),
  }),
  'controller.quorum.voters': text({
    required: true,
    type: CONFIG_TYPE.list,
    allowed: '1, 3 or 5 times id@host:port (raft.listener of each), separated by commas',
    documentation:
      'Brokers that form the cluster once and vote on its metadata; the same list on every broker. Later it is where they are looked for, beside where they registered.',
    parse: parseVoters,
  }),
  'log.dirs': text({
    required: true,
    type: CONFIG_TYPE.list,
    allowed: 'one directory',
    documentation: 'Data directory of the broker, locked while it runs. Several brokers never share one.',
    parse: (value) => {
      if (value.includes(','))
        throw new RefusedConfigError('Several directories are given, but a broker has one WAL and one directory');
      return nonEmpty(value);
    },
  }),
  'replaced.directory.id': text({
    allowed: 'a directory.id of meta.properties',
    documentation:
      'Data directory of this node.id that is lost for good and that this broker stands in for. Needed only if it also has another raft address than the lost one, and may stay.',
    parse: parseDirectoryId,
  }),
  'recovery.lost.directory.ids': text({
    allowed: 'directory.ids, separated by commas',
    documentation:
      'Data directories that are lost for good. If the metadata has no leader, this broker recovers it without them, as flotilla recover does. Needed only where users or ACLs keep a broker from serving that command, and may stay.',
    parse: (value) => value.split(',').map(parseDirectoryId),
  }),

  // Topics
  'num.partitions': int({
    default: 1,
    min: 1,
    max: 10_000,
    documentation: 'Partitions of a topic created without a count.',
  }),
  'default.replication.factor': int({
    default: 3,
    min: 1,
    max: 32_767,
    documentation:
      'Replicas of a partition created without a count. If not set, as many as there are brokers, up to 3. Kafka has 1 here; a promise that is on by default needs 3.',
  }),
  'min.insync.replicas': int({
    default: 1,
    min: 1,
    documentation: 'Flushed replicas that a produce waits for, if above the majority, which is always waited for.',
  }),
  'auto.create.topics.enable': boolean({
    default: true,
    documentation: 'Creates a topic when a client asks for its metadata.',
  }),
  'delete.topic.enable': boolean({ default: true, documentation: 'Allows DeleteTopics.' }),
  'message.max.bytes': MESSAGE_BYTES_MAX,
  'compression.type': COMPRESSION_TYPE,
  'log.cleanup.policy': {
    ...CLEANUP_POLICY,
    documentation: 'The cleanup.policy of topics that have none. Tiered and internal topics are never compacted by it.',
    levelOf: (policy: CleanupPolicy): number => (policy === 'delete' ? 1 : LEVEL.kafkaConfigs),
  },
  'log.retention.ms': long({
    min: -1,
    documentation: 'Age at which records are deleted; -1: never. Goes before log.retention.minutes.',
  }),
  'log.retention.minutes': int({
    min: -1,
    documentation: 'Age at which records are deleted; -1: never. Goes before log.retention.hours.',
  }),
  'log.retention.hours': int({ default: 168, min: -1, documentation: 'Age at which records are deleted; -1: never.' }),
  'log.retention.bytes': RETENTION_BYTES,
  'log.retention.check.interval.ms': long({
    default: 300_000,
    min: 1,
    documentation: 'Time between two looks for records to delete.',
  }),
  'log.segment.bytes': int({
    default: 2 ** 30,
    min: 14,
    documentation: 'Size at which a partition begins a new segment file.',
  }),
  'log.roll.ms': long({
    min: 1,
    documentation: 'Age at which a partition begins a new segment file. Goes before log.roll.hours.',
  }),
  'log.roll.hours': int({ default: 168, min: 1, documentation: 'Age at which a partition begins a new segment file.' }),
  'log.index.interval.bytes': int({
    default: 4096,
    min: 0,
    documentation: 'Bytes between two entries of the offset and time indexes.',
  }),
  'log.message.timestamp.type': oneOf({
    words: ['CreateTime', 'LogAppendTime'],
    default: 'CreateTime',
    documentation: "Whose time a record carries: its producer's or the leader's.",
  }),
  'log.message.timestamp.before.max.ms': long({
    default: 2n ** 63n - 1n,
    min: 0,
    documentation: "How far a record's timestamp may lie before the leader's time.",
  }),
  'log.message.timestamp.after.max.ms': long({
    default: 2n ** 63n - 1n,
    min: 0,
    documentation: "How far a record's timestamp may lie after the leader's time.",
  }),
  'producer.id.expiration.ms': int({
    default: 86_400_000,
    min: 1,
    documentation: 'Inactivity after which a partition forgets an idempotent producer.',
  }),
  'max.producer.states': int({
    default: 500_000,
    min: 1_000,
    documentation:
      'Idempotent producers that the replicas of this broker remember, counting each once per partition; each takes 250 to 800 bytes. Near it, the longest idle ones are evicted, and new ones may have to wait.',
  }),

  // Connections and requests
  'socket.request.max.bytes': int({
    default: 100 * MIB,
    min: 1024,
    documentation: 'Largest request; a longer one closes its connection.',
  }),
  'connections.max.idle.ms': long({
    default: 600_000,
    min: 1000,
    documentation: 'A connection without a request for so long is closed.',
  }),
  ...CONNECTION_PROPERTIES,
  'queued.max.request.bytes': {
    ...QUEUED_BYTES_MAX,
    allowed: `-1, or ${QUEUED_BYTES_MAX.allowed}`,
    parse: (value: string): number =>
      QUEUED_BYTES_MAX.parse(value.trim() === '-1' ? QUEUED_BYTES_MAX.defaultText! : value),
  },
  'connection.max.in.flight.requests': int({
    default: 256,
    min: 1,
    documentation: 'Requests of one connection being served at a time; above, its socket is not read.',
  }),
  'connection.max.in.flight.bytes': long({
    default: 32 * MIB,
    min: 1024,
    documentation:
      'Bytes of requests of one connection being served at a time; above, its socket is not read. A single larger request is served alone.',
  }),
  'connection.max.buffered.response.bytes': int({
    default: 8 * MIB,
    min: 1024,
    documentation: 'Bytes of responses that a client has not read yet; above, none of its requests is served.',
  }),
  'fetch.max.bytes': int({
    default: 55 * MIB,
    min: 1024,
    documentation: 'Most bytes of records in one Fetch response, except that one whole batch is always sent.',
  }),
  'fetch.max.buffered.bytes': long({
    default: 256 * MIB,
    min: MIB,
    documentation:
      'Bytes of Fetch responses read and not yet sent, of all connections; above, further fetches get one batch a partition at most.',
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
      'Replicas of __consumer_offsets. It is created once so many brokers live. If not set, as many as there are brokers then, up to 3.',
  }),
  'offsets.retention.minutes': int({
    default: 10_080,
    min: 1,
    documentation: 'Time after which the offsets of an empty group are forgotten.',
  }),
  'offsets.retention.check.interval.ms': long({
    default: 600_000,
    min: 1,
    documentation: 'Time between two looks for offsets to forget.',
  }),
  'offset.metadata.max.bytes': int({
    default: 4096,
    min: 0,
    documentation: 'Most characters of the text committed with an offset.',
  }),
  'group.initial.rebalance.delay.ms': int({
    default: 3000,
    min: 0,
    documentation: 'How long the first rebalance of an empty group waits for more members.',
  }),
  'group.min.session.timeout.ms': int({
    default: 6000,
    min: 1,
    documentation: 'Shortest session time-out that a member may ask for.',
  }),
  'group.max.session.timeout.ms': int({
    default: 1_800_000,
    min: 1,
    documentation: 'Longest session time-out that a member may ask for.',
  }),
  'group.max.size': int({ default: 10_000, min: 1, documentation: 'Most members of a group.' }),

  // Raft
  'replica.lag.time.max.ms': long({
    default: 10_000,
    min: 1,
    documentation: 'A replica that was not caught up for so long is not in sync.',
  }),
  'raft.election.timeout.ms': int({
    default: 1000,
    min: 50,
    max: 60_000,
    documentation: 'A replica that knows no leader asks for votes after one to two times this.',
  }),
  'raft.heartbeat.interval.ms': int({
    default: 150,
    min: 10,
    max: 10_000,
    documentation: 'Time between two heartbeats to each other broker.',
  }),
  'raft.liveness.timeout.ms': int({
    default: 1000,
    min: 50,
    max: 60_000,
    documentation: 'Silence after which a broker counts as dead. The end of its process is noticed at once.',
  }),
  'raft.disk.stall.limit.ms': int({
    default: 3000,
    min: 100,
    documentation: 'A broker whose oldest flush waits for longer gives its leaderships away.',
  }),
  'raft.group.max.uncommitted.bytes': long({
    default: 16 * MIB,
    min: MIB,
    documentation:
      'Bytes proposed and not yet committed of one partition; above, produce is refused with a retriable error.',
  }),
  'raft.max.uncommitted.bytes': long({
    default: 128 * MIB,
    min: MIB,
    documentation: 'The same for all partitions of the broker.',
  }),

  // Disk
  'wal.segment.bytes': int({
    default: 32 * MIB,
    min: MIB,
    max: 1024 * MIB,
    settableMax: 256 * MIB,
    documentation:
      'Size of one WAL segment; preallocated, then reused. An entry that needs more gets a segment of its own size.',
  }),
  'wal.max.bytes': long({
    default: 256 * MIB,
    min: 4 * MIB,
    documentation: 'Size of the WAL; what a restart may have to replay.',
  }),
  'log.tail.cache.bytes': long({
    default: 32 * MIB,
    min: MIB,
    documentation:
      'Memory for the newest records of all partitions that the broker leads, and for what waits to be written to partition files.',
  }),
  'disk.free.min.bytes': long({
    default: 512 * MIB,
    min: 0,
    documentation:
      'Free space below which a broker leads nothing that another one can lead, and takes no records. Where no majority has more, produce is refused with a retriable error, while everything else goes on.',
  }),
  'disk.reserve.bytes': long({
    default: 64 * MIB,
    min: 0,
    documentation:
      'Size of a preallocated file that is given up when the disk is full, so that checkpoints and recovery go on.',
  }),
  'disk.check.interval.ms': int({ default: 1000, min: 10, documentation: 'Time between two looks at the free space.' }),
  'scrub.bytes.per.second': long({
    default: 8 * MIB,
    min: 1024,
    documentation:
      'Speed at which partition files are read in the background to find damage, which is then repaired from the other replicas.',
  }),
  'scrub.interval.ms': long({
    default: 3_600_000,
    min: 100,
    documentation:
      'Time from the begin of one search for damage to the begin of the next; one that takes longer is followed by the next at once.',
  }),
  'shutdown.transfer.timeout.ms': int({
    default: 5000,
    min: 0,
    documentation: 'How long a graceful stop waits for other brokers to take over leaderships.',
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
  ...LAKE_PROPERTIES,
  ...S3_PROPERTIES,
  ...AUTHORIZER_PROPERTIES,
  ...QUOTA_PROPERTIES,

  // For tools
  'inter.broker.protocol.version': oneOf({
    words: ['3.9-IV0'],
    default: '3.9-IV0',
    documentation:
      'Kafka line whose client protocol is served. Read by tools; brokers talk to each other in a protocol of their own.',
  }),
  'audit.log.file': text({
    allowed: 'a path',
    documentation:
      'Who logged in, was refused or denied, and who changed what; in the log if not set. The signal HUP opens it anew, as for logrotate.',
    parse: nonEmpty,
  }),
  'log.level': oneOf({
    words: ['debug', 'info', 'warn', 'error'],
    default: 'info',
    anyCase: true,
    documentation: 'Least severity that is logged. The signal HUP makes the broker read it again.',
  }),
};

export type BrokerPropertyName = keyof typeof BROKER_PROPERTIES;
export type BrokerProperties = ParsedConfig<typeof BROKER_PROPERTIES>;

function parseToken(value: string): string {
  const trimmed = value.trim();
  if (/^[\x21-\x7e]{16,}$/.test(trimmed)) return trimmed;
  throw new RefusedConfigError('It can be guessed, or not be sent');
}

function nonEmpty(value: string): string {
  const trimmed = value.trim();
  if (trimmed === '') throw new RefusedConfigError('It is empty');
  return trimmed;
}

/** In hex. */
function parseDirectoryId(value: string): string {
  const bytes = Buffer.from(value.trim(), 'base64url');
  if (bytes.length !== 16) throw new RefusedConfigError(`"${value}" is not a directory.id`);
  return bytes.toString('hex');
}
