/** The paths and codecs of the generated peer service. */
import { type DescMethod, fromBinary, toBinary } from '@bufbuild/protobuf';
import { seal, unseal } from './message-checksum.ts';
import { type HelloRequest, HelloRequestSchema, type HelloResponse, HelloResponseSchema, Peer } from './peer_pb.ts';

export const HELLO_PATH = pathOf(Peer.method.hello);
/** Its messages are those of frame-codec.ts. */
export const LINK_PATH = pathOf(Peer.method.link);

export function pathOf(method: DescMethod): string {
  return `/${method.parent.typeName}/${method.name}`;
}

export function encodeHelloRequest(request: HelloRequest): Buffer {
  return seal(toBinary(HelloRequestSchema, request));
}

export function decodeHelloRequest(bytes: Buffer): HelloRequest {
  return fromBinary(HelloRequestSchema, unseal(bytes));
}

export function encodeHelloResponse(response: HelloResponse): Buffer {
  return seal(toBinary(HelloResponseSchema, response));
}

export function decodeHelloResponse(bytes: Buffer): HelloResponse {
  return fromBinary(HelloResponseSchema, unseal(bytes));
}
