/**
 * Request and response headers, and complete frames.
 *
 *     request v1:  apiKey int16, apiVersion int16, correlationId int32, clientId nullable string (int16 length)
 *     request v2:  the same, then tagged fields; the client id keeps its int16 length
 *     response v0: correlationId int32
 *     response v1: the same, then tagged fields (always none: some clients skip exactly one byte)
 *
 * Flexible API versions use request v2 and response v1; others use v1 and v0. ApiVersions responses always use v0,
 * because the client does not yet know which versions the broker supports.
 */
import type { AnyApi, Api, DecodedResponseOf, EncodableRequestOf, RequestOf, ResponseOf } from './api.ts';
import { ApiKey } from './api-keys.ts';
import { ByteReader } from './byte-reader.ts';
import { ByteWriter } from './byte-writer.ts';
import type { Message } from './codec.ts';
import { COMMAND_BYTES_MAX } from './command-api.ts';
import { ProtocolError } from './protocol-error.ts';
import type { Decoded, Encodable, Fields } from './schema.ts';

/** The part of a request header that has the same form in every version of every API. */
export interface RequestPrefix {
  readonly apiKey: number;
  readonly apiVersion: number;
  readonly correlationId: number;
}

export interface RequestHeader extends RequestPrefix {
  readonly clientId: string | null;
}

export interface DecodedRequest<Body> {
  readonly header: RequestHeader;
  readonly body: Body;
}

const SIZE_BYTES = 4;
/** Strings are copied, and a response may repeat a stored one for each element of its request. */
const TEXT_BYTES_MAX = 256 * 2 ** 20;

/** Works for unsupported APIs and versions too. Throws {@link ProtocolError}. */
export function decodeRequestPrefix(frame: Uint8Array): RequestPrefix {
  return readPrefix(new ByteReader(frame));
}

/** Throws {@link ProtocolError}. */
export function decodeClientId(frame: Uint8Array): string | null {
  const reader = new ByteReader(frame);
  readPrefix(reader);
  return readClientId(reader);
}

function readClientId(reader: ByteReader): string | null {
  const length = reader.stringLength();
  return length === -1 ? null : reader.utf8(length);
}

/**
 * The caller must have checked key and version with {@link decodeRequestPrefix}. `frame` has no size prefix, and byte
 * fields of the body are views of it. Throws {@link ProtocolError}.
 */
export function decodeRequest<A extends AnyApi>(api: A, frame: Uint8Array): DecodedRequest<RequestOf<A>> {
  const { request, isPrivate } = api as unknown as Api;
  if (isPrivate && frame.length > COMMAND_BYTES_MAX) {
    throw new ProtocolError(`A command of ${frame.length} bytes is larger than ${COMMAND_BYTES_MAX}`);
  }
  const reader = new ByteReader(frame);
  const prefix = readPrefix(reader);
  const clientId = readClientId(reader);
  if (request.isFlexible(prefix.apiVersion)) reader.skipTaggedFields();
  const body = request.read(reader, prefix.apiVersion) as RequestOf<A>;
  return { header: { ...prefix, clientId }, body };
}

/**
 * Encodes a response with its size prefix. Large byte strings in `body` are referenced, and must not change until they
 * are sent. Throws {@link ProtocolError} if the response is too large.
 */
export function encodeResponse<A extends AnyApi>(
  api: A,
  version: number,
  correlationId: number,
  body: ResponseOf<A>,
): Uint8Array[] {
  const { key, response } = api as unknown as Api;
  return encodeFrame(response, body as Encodable<Fields>, version, (writer) => {
    writer.int32(correlationId);
    if (hasTaggedResponseHeader(key, response.isFlexible(version))) writer.uvarint(0);
  });
}

/** Encodes a request with its size prefix. */
export function encodeRequest<A extends AnyApi>(
  api: A,
  version: number,
  header: Pick<RequestHeader, 'correlationId' | 'clientId'>,
  body: EncodableRequestOf<A>,
): Uint8Array[] {
  const { key, request } = api as unknown as Api;
  return encodeFrame(request, body as Encodable<Fields>, version, (writer) => {
    writer.int16(key);
    writer.int16(version);
    writer.int32(header.correlationId);
    if (header.clientId === null) writer.int16(-1);
    else writer.string(header.clientId);
    if (request.isFlexible(version)) writer.uvarint(0);
  });
}

/** `frame` is a response without its size prefix. */
export function decodeCorrelationId(frame: Uint8Array): number {
  return new ByteReader(frame).int32();
}

/** Decodes a response (without its size) to a request that was sent with `version`. Throws {@link ProtocolError}. */
export function decodeResponse<A extends AnyApi>(
  api: A,
  version: number,
  frame: Uint8Array,
): { readonly correlationId: number; readonly body: DecodedResponseOf<A> } {
  const { key, response } = api as unknown as Api;
  const reader = new ByteReader(frame);
  const correlationId = reader.int32();
  if (hasTaggedResponseHeader(key, response.isFlexible(version))) reader.skipTaggedFields();
  const body: Decoded<Fields> = response.read(reader, version);
  if (reader.remaining !== 0) throw new ProtocolError(`${reader.remaining} unexpected bytes after the response`);
  return { correlationId, body: body as DecodedResponseOf<A> };
}

function readPrefix(reader: ByteReader): RequestPrefix {
  return { apiKey: reader.int16(), apiVersion: reader.int16(), correlationId: reader.int32() };
}

function hasTaggedResponseHeader(apiKey: number, flexible: boolean): boolean {
  return flexible && apiKey !== ApiKey.ApiVersions;
}

function encodeFrame(
  message: Message<Fields>,
  body: Encodable<Fields>,
  version: number,
  writeHeader: (writer: ByteWriter) => void,
): Uint8Array[] {
  const writer = new ByteWriter(undefined, TEXT_BYTES_MAX);
  writer.int32(0);
  writeHeader(writer);
  message.write(writer, body, version);
  const sizeBytes = writer.sizeBytes - SIZE_BYTES;
  const chunks = writer.finish();
  const first = chunks[0]!;
  new DataView(first.buffer, first.byteOffset).setInt32(0, sizeBytes);
  return chunks;
}
