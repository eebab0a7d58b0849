import type { AnyApi, DecodedResponseOf, EncodableRequestOf } from '../../src/kafka-protocol/api.ts';
import { decodeRequest, decodeResponse, encodeRequest, encodeResponse } from '../../src/kafka-protocol/headers.ts';
import type { FakeBroker } from './fake-broker.ts';
import { kafkaHandlers } from './kafka-handlers.ts';

const SIZE_BYTES = 4;

/** Passes a request and its response through their codecs. The handler is called before this returns. */
export async function askHandler<A extends AnyApi>(
  broker: FakeBroker,
  api: A,
  version: number,
  body: EncodableRequestOf<A>,
): Promise<DecodedResponseOf<A>> {
  const frame = Buffer.concat(encodeRequest(api, version, { correlationId: 1, clientId: null }, body)).subarray(
    SIZE_BYTES,
  );
  const handler = kafkaHandlers(broker).find(api.key, version)!;
  const response = await handler.handle(decodeRequest(api, frame).body, broker.context(version));
  return decodeResponse(
    api,
    version,
    Buffer.concat(encodeResponse(api, version, 1, response as never)).subarray(SIZE_BYTES),
  ).body;
}
