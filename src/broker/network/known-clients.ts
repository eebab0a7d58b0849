/**
 * Recognizes the clients that the broker treats specially. No other file does. docs/internals/clients.md lists each
 * case with its test, and says when it can be removed.
 */
import { ApiKey } from '../../kafka-protocol/api-keys.ts';
import type { FetchRequest } from '../../kafka-protocol/messages/fetch.ts';
import { claimedLeaderEpoch } from '../../kafka-protocol/record-batch.ts';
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
  [ApiKey.EndTxn]: 1,
  [ApiKey.TxnOffsetCommit]: 1,
};

/** The default ids of clients that send the same requests. Dashboards and alerts rely on the leaders that they see. */
const OTHER_CLIENT_IDS: readonly (string | null)[] = ['sarama', 'kafka_exporter'];

const PLATFORMATIC = { softwareName: 'platformatic-kafka', metadataVersion: 12 };

export type Sender = Pick<RequestContext, 'apiVersion' | 'connection' | 'clientId'>;

/**
 * kafkajs does not report its software name. It sends ApiVersions v2 to its seed broker only, and uses the API versions
 * of Kafka 2.3. A few old clients also match; a gateway serves them correctly too.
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

/** Java's client writes -1 as a batch's leader epoch, kafkajs 0. The bytes are not validated yet. */
export function isKafkajsBatch(records: Uint8Array, sender: Sender): boolean {
  return isKafkajs(ApiKey.Produce, sender) && claimedLeaderEpoch(records) === 0;
}

/**
 * `sender` is that of a Metadata request. @platformatic/kafka sends ApiVersions on its first connection only, whereas
 * other current clients send it on each.
 */
export function mayBePlatformatic({ apiVersion, connection }: Sender): boolean {
  if (connection.apiVersionsVersion === undefined) return apiVersion >= PLATFORMATIC.metadataVersion;
  return connection.softwareName === PLATFORMATIC.softwareName;
}

/** The command line or the console. Any client can claim this id, so it must grant no permission. */
export function isOwnTool(clientId: string | null): boolean {
  return clientId === TOOL_CLIENT_ID;
}
