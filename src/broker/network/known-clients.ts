/**
 * Recognizes the clients that the broker treats specially. No other file does. docs/internals/clients.md lists each
 * case with its test, and says when it can be removed.
 */
import { ApiKey } from '../../kafka-protocol/api-keys.ts';
import type { FetchRequest } from '../../kafka-protocol/messages/fetch.ts';
import type { MetadataRequest } from '../../kafka-protocol/messages/metadata.ts';
import type { ProduceRequest } from '../../kafka-protocol/messages/produce.ts';
import { NO_TIMESTAMP, RecordBatch } from '../../kafka-protocol/record-batch.ts';
import { TOOL_CLIENT_ID } from '../../kafka-protocol/tool-client-id.ts';
import type { RequestContext } from './dispatch.ts';

/** The highest versions that kafkajs 2.2.4 supports, and therefore uses. */
const KAFKAJS_VERSIONS: Readonly<Record<number, number>> = {
  [ApiKey.Produce]: 7,
  [ApiKey.Fetch]: 11,
  [ApiKey.ListOffsets]: 3,
  [ApiKey.Metadata]: 6,
  [ApiKey.OffsetCommit]: 5,
  [ApiKey.FindCoordinator]: 2,
  [ApiKey.ApiVersions]: 2,
  [ApiKey.DeleteRecords]: 1,
  [ApiKey.InitProducerId]: 1,
  [ApiKey.EndTxn]: 1,
  [ApiKey.TxnOffsetCommit]: 1,
};

/** The default ids of clients that send the same requests. Dashboards and alerts rely on the leaders that they see. */
const OTHER_CLIENT_IDS: readonly (string | null)[] = ['sarama', 'kafka_exporter'];

/** Clients of Kafka 2.1 pair this version with kafkajs's version of Produce. */
const LOOKALIKE_METADATA_VERSION = 7;
const SARAMA_SOFTWARE_NAME = 'sarama';
const FIRST_EPOCH = { ordinary: 0, notKafkajs: 1 };

const PLATFORMATIC = { softwareName: 'platformatic-kafka', metadataVersion: 12 };

export type Sender = Pick<RequestContext, 'apiVersion' | 'connection' | 'clientId'>;
/** A lookalike can send the same Produce requests as kafkajs. */
export type Starter = 'kafkajs' | 'lookalike';

/**
 * kafkajs does not report its software name. It sends ApiVersions v2 to its seed broker only, and uses the API versions
 * of Kafka 2.3. A few old clients also match, so the rules for storing records depend on `isKafkajsBatch`.
 */
export function isKafkajs(apiKey: number, sender: Sender): boolean {
  const hasVersions = sender.apiVersion === KAFKAJS_VERSIONS[apiKey] && mayHaveGateway(apiKey, sender);
  return hasVersions && !OTHER_CLIENT_IDS.includes(sender.clientId);
}

/** Other clients with the same versions open a session, or send a leader epoch or a log start offset. */
export function isKafkajsFetch({ sessionEpoch, topics }: FetchRequest, sender: Sender): boolean {
  const first = topics[0]?.partitions[0];
  const isPlain = sessionEpoch === -1 && first?.currentLeaderEpoch === -1 && first.logStartOffset === -1;
  return isPlain && isKafkajs(ApiKey.Fetch, sender);
}

/** Also true for older API versions: a client whose Metadata request resembled kafkajs's has a gateway too. */
export function mayHaveGateway(apiKey: number, { apiVersion, connection }: Sender): boolean {
  const { apiVersionsVersion = KAFKAJS_VERSIONS[ApiKey.ApiVersions] } = connection;
  return apiVersionsVersion === KAFKAJS_VERSIONS[ApiKey.ApiVersions] && apiVersion <= KAFKAJS_VERSIONS[apiKey]!;
}

/** Also true for most connections of kafkajs. */
function mayBeSarama({ connection }: Sender): boolean {
  return connection.apiVersionsVersion === undefined || connection.softwareName === SARAMA_SOFTWARE_NAME;
}

/** After a retry, sarama can send new records with an old sequence, so that sequence does not prove a duplicate. */
export function mayReuseSequences(records: Uint8Array, sender: Sender): boolean {
  const hasOldVersion = sender.apiVersion <= KAFKAJS_VERSIONS[ApiKey.Produce]!;
  if (!hasOldVersion || !mayBeSarama(sender) || isKafkajsBatch(records, sender)) return false;
  const batch = RecordBatch.unchecked(records);
  return batch?.leaderEpoch === 0 && batch.producerId >= 0;
}

/** A new kafkajs client asks for all topics, as an admin client does. A running producer names its own. */
export function starterOf({ topics }: MetadataRequest, sender: Sender): Starter | undefined {
  if (sender.apiVersion === LOOKALIKE_METADATA_VERSION) return 'lookalike';
  return topics === null && isKafkajs(ApiKey.Metadata, sender) ? 'kafkajs' : undefined;
}

/**
 * The epoch of a new producer without a transactional id. A Produce of sarama or kafka-python can equal kafkajs's byte
 * for byte, and be the first request on its connection. Their InitProducerId differs, or the Metadata before it, and
 * the epoch carries that fact to every broker.
 */
export async function firstProducerEpoch(
  transactionTimeoutMs: number,
  sender: Sender,
  hasKafkajsStarted: () => Promise<boolean>,
): Promise<number> {
  if (OTHER_CLIENT_IDS.includes(sender.clientId)) return FIRST_EPOCH.ordinary;
  if (sender.connection.metadataVersion === LOOKALIKE_METADATA_VERSION) return FIRST_EPOCH.notKafkajs;
  if (transactionTimeoutMs !== 0 || !mayBeSarama(sender)) return FIRST_EPOCH.ordinary;
  const isFromKafkajs = isKafkajs(ApiKey.InitProducerId, sender) && (await hasKafkajsStarted());
  return isFromKafkajs ? FIRST_EPOCH.ordinary : FIRST_EPOCH.notKafkajs;
}

/** True unless something shows another client, because kafkajs needs its rules. */
export function isKafkajsBatch(records: Uint8Array, sender: Sender): boolean {
  const batch = isKafkajs(ApiKey.Produce, sender) ? RecordBatch.unchecked(records) : undefined;
  // Java's client writes -1.
  if (batch?.leaderEpoch !== 0) return false;
  // Older releases of sarama leave the maximum unset.
  if (batch.maxTimestamp === NO_TIMESTAMP && batch.baseTimestamp > 0) return false;
  // Outside transactions kafkajs keeps its first epoch. It also writes 0 without idempotence, where sarama writes -1.
  return batch.isTransactional || batch.producerEpoch === FIRST_EPOCH.ordinary;
}

export function isKafkajsProduce({ topicData }: ProduceRequest, sender: Sender): boolean {
  const records = topicData[0]?.partitionData[0]?.records;
  return records ? isKafkajsBatch(records, sender) : isKafkajs(ApiKey.Produce, sender);
}

/**
 * `sender` is that of a Metadata request. @platformatic/kafka sends ApiVersions on its first connection only, whereas
 * other current clients send it on each.
 */
export function mayBePlatformatic({ apiVersion, connection }: Sender): boolean {
  if (connection.apiVersionsVersion === undefined) return apiVersion >= PLATFORMATIC.metadataVersion;
  return connection.softwareName === PLATFORMATIC.softwareName;
}

/** The gateway of kafkajs has its own rules for a partition without a leader, and operators need the plain facts. */
export function getsPresumedLeaders(apiKey: number, sender: Sender): boolean {
  return !isKafkajs(apiKey, sender) && !isOwnTool(sender.clientId);
}

/** The command line or the console. Any client can claim this id, so it must grant no permission. */
export function isOwnTool(clientId: string | null): boolean {
  return clientId === TOOL_CLIENT_ID;
}
