/**
 * Recognizes kafkajs, which does not report its software name. It sends ApiVersions v2 to its seed broker only, and
 * uses the API versions of Kafka 2.3. A few old clients also match; a gateway serves them correctly too.
 */
import { ApiKey } from '../../kafka-protocol/api-keys.ts';
import type { FetchRequest } from '../../kafka-protocol/messages/fetch.ts';
import type { RequestContext } from '../network/dispatch.ts';
import { BATCH_HEADER_BYTES, storedLeaderEpoch } from '../partition/log/stored-batch.ts';

/** The highest versions that kafkajs 2.2.4 supports, and therefore uses. */
const VERSIONS: Readonly<Record<number, number>> = {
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

type Sender = Pick<RequestContext, 'apiVersion' | 'connection' | 'clientId'>;

export function isKafkajs(apiKey: number, sender: Sender): boolean {
  const hasVersions = sender.apiVersion === VERSIONS[apiKey] && mayHaveGateway(apiKey, sender);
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
  const { apiVersionsVersion = VERSIONS[ApiKey.ApiVersions] } = connection;
  return apiVersionsVersion === VERSIONS[ApiKey.ApiVersions] && apiVersion <= VERSIONS[apiKey]!;
}

/** Java's client writes -1 as a batch's leader epoch, kafkajs 0. The bytes are not validated yet. */
export function isKafkajsBatch(records: Uint8Array, sender: Sender): boolean {
  if (records.length < BATCH_HEADER_BYTES || !isKafkajs(ApiKey.Produce, sender)) return false;
  return storedLeaderEpoch(records, 0) === 0;
}
