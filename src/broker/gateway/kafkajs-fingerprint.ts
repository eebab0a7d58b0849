/**
 * Recognizes kafkajs, which does not say its name. It sends ApiVersions v2 to its seed broker and none to the others,
 * and it speaks the versions of Kafka 2.3. A few old clients match as well; a gateway serves them correctly, too.
 */
import { ApiKey } from '../../kafka-protocol/api-keys.ts';
import type { RequestContext } from '../network/dispatch.ts';
import { BATCH_HEADER_BYTES, storedLeaderEpoch, storedProducerId } from '../partition/log/stored-batch.ts';

/** The newest versions that kafkajs 2.2.4 speaks, and so the ones that it uses. */
const VERSIONS: Readonly<Record<number, number>> = {
  [ApiKey.Produce]: 7,
  [ApiKey.Fetch]: 11,
  [ApiKey.ListOffsets]: 3,
  [ApiKey.Metadata]: 6,
  [ApiKey.ApiVersions]: 2,
  [ApiKey.DeleteRecords]: 1,
};

type Sender = Pick<RequestContext, 'apiVersion' | 'connection'>;

/** Whether the request is what kafkajs would send. */
export function isKafkajs(apiKey: number, sender: Sender): boolean {
  return sender.apiVersion === VERSIONS[apiKey] && mayHaveGateway(apiKey, sender);
}

/** Also true for older versions: a client that only resembles kafkajs was told of a gateway all the same. */
export function mayHaveGateway(apiKey: number, { apiVersion, connection }: Sender): boolean {
  const { apiVersionsVersion = VERSIONS[ApiKey.ApiVersions] } = connection;
  return apiVersionsVersion === VERSIONS[ApiKey.ApiVersions] && apiVersion <= VERSIONS[apiKey]!;
}

/** Java's client writes -1 as a batch's leader epoch, kafkajs 0. The bytes are not validated yet. */
export function isIdempotentKafkajsBatch(records: Uint8Array, sender: Sender): boolean {
  if (records.length < BATCH_HEADER_BYTES || !isKafkajs(ApiKey.Produce, sender)) return false;
  return storedLeaderEpoch(records, 0) === 0 && storedProducerId(records, 0) >= 0;
}
