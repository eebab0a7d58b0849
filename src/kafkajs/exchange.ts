/** Sends requests and versions that kafkajs lacks over its connections. */
import type { AnyApi, Api, DecodedResponseOf, EncodableRequestOf } from '../kafka-protocol/api.ts';
import { ByteReader } from '../kafka-protocol/byte-reader.ts';
import { ByteWriter } from '../kafka-protocol/byte-writer.ts';
import { ErrorCode } from '../kafka-protocol/error-codes.ts';
import type { Broker, Encoder, KafkajsError, Load } from './internals.ts';

/** Each is the first with what the repairs need. Flotilla gives a gateway to Metadata and Produce below version 8. */
const VERSIONS_MAX: Readonly<Record<string, number>> = {
  AddPartitionsToTxn: 3,
  InitProducerId: 4,
  Metadata: 10,
  OffsetFetch: 7,
  Produce: 8,
  TxnOffsetCommit: 3,
};

export function versionFor(broker: Broker, { key, name }: AnyApi): number {
  return Math.min(VERSIONS_MAX[name]!, broker.versions[key]?.maxVersion ?? 0);
}

/** Error codes stay in the response. `requestTimeout` can only extend the application's. */
export function exchange<A extends AnyApi>(
  load: Load,
  broker: Broker,
  api: A,
  body: EncodableRequestOf<A>,
  requestTimeout?: number,
): Promise<DecodedResponseOf<A>> {
  const { key, name, request, response } = api as unknown as Api;
  const version = versionFor(broker, api);
  // kafkajs's headers end before the tagged fields.
  const hasTags = request.isFlexible(version);
  const encode = (): Encoder => {
    const writer = new ByteWriter();
    if (hasTags) writer.uvarint(0);
    request.write(writer, body as never, version);
    return encoderOf(load, Buffer.concat(writer.finish()));
  };
  const decode = (payload: Buffer): object => {
    const reader = new ByteReader(payload);
    if (hasTags) reader.skipTaggedFields();
    const decoded = response.read(reader, version);
    return { ...decoded, clientSideThrottleTime: decoded.throttleTimeMs };
  };
  return broker.connectionPool.send({
    request: { apiKey: key, apiName: name, apiVersion: version, encode },
    response: { decode, parse: (decoded: object) => decoded },
    requestTimeout,
  }) as Promise<DecodedResponseOf<A>>;
}

export function encoderOf(load: Load, bytes: Buffer): Encoder {
  return Object.assign(new (load('protocol/encoder'))(1), { buf: bytes, offset: bytes.length });
}

/** The error that kafkajs would throw for this code. It predates PRODUCER_FENCED. */
export function protocolError(load: Load, code: number): KafkajsError {
  const known = code === ErrorCode.PRODUCER_FENCED ? ErrorCode.INVALID_PRODUCER_EPOCH : code;
  return load('protocol/error').createErrorFromCode(known);
}
