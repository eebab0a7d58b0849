import type { KafkaClient } from '../../client/kafka-client.ts';
import { expectNone } from '../../client/request-error.ts';
import { unregisterBrokerApi } from '../../kafka-protocol/messages/unregister-broker.ts';

export async function unregister(client: KafkaClient, brokerId: number): Promise<void> {
  const { errorCode, errorMessage } = await client.askController({ api: unregisterBrokerApi, body: { brokerId } });
  expectNone(`Broker ${brokerId}`, errorCode, errorMessage);
}
