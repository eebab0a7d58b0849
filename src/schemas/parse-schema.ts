/** The three formats behind one interface. Every function throws a {@link SchemaError} for bad input. */
import { isUtf8 } from 'node:buffer';
import { toBinary } from '@bufbuild/protobuf';
import { FileDescriptorProtoSchema } from '@bufbuild/protobuf/wkt';
import { type SchemaDraft, type SchemaObject, Validator } from '@cfworker/json-schema';
import { messageOf } from '../std/message-of.ts';
import type { SchemaSource, SchemaType } from '../std/schema-source.ts';
import { avroCodec } from './avro/avro-codec.ts';
import { avroFromJson } from './avro/avro-from-json.ts';
import { avroOverlap, type Overlap } from './avro/avro-overlap.ts';
import { AvroProbe } from './avro/avro-probe.ts';
import { avroRows } from './avro/avro-rows.ts';
import { avroText } from './avro/avro-text.ts';
import { avroToJson } from './avro/avro-to-json.ts';
import type { AvroType } from './avro/avro-type.ts';
import { compareAvro } from './avro/compare-avro.ts';
import { parseAvro } from './avro/parse-avro.ts';
import { type Json, jsonText, parseExactJson } from './exact-json.ts';
import { compareJsonSchema } from './json-schema/compare-json-schema.ts';
import { jsonRows } from './json-schema/json-rows.ts';
import { parseJsonSchema } from './json-schema/parse-json-schema.ts';
import { compareProto } from './protobuf/compare-proto.ts';
import { parseProto } from './protobuf/parse-proto.ts';
import { printProto } from './protobuf/print-proto.ts';
import { decodeMessage, decodeUnnamed, encodeMessage } from './protobuf/proto-message.ts';
import { protoRows } from './protobuf/proto-rows.ts';
import { wholeMessageJson } from './protobuf/unknown-fields.ts';
import type { MessageChoice } from './record-framing.ts';
import type { Row } from './row-shape.ts';
import { SchemaError, UnnamedMessageError } from './schema-error.ts';
import type { Sides, Verdict } from './verdict.ts';

export { ConnectEnvelopes } from './connect/connect-envelopes.ts';
/** This file is a bundle of its own, so other bundles must take the class from here to recognize its errors. */
export { SchemaError };

export interface ReadOptions {
  readonly message?: MessageChoice | undefined;
  /** All of Debezium's times and decimals in Avro are converted. */
  readonly hasDebeziumTypes?: boolean | undefined;
}

export interface SchemaTexts {
  /** What the registry stores and returns. */
  readonly stored: string;
  /** Equal for two schemas if they are the same. */
  readonly exact: string;
  /** Also equal if JSON Schema's keys have another order, or Avro's references are written out. */
  readonly loose: string;
}

export interface ParsedSchema<Model = unknown> {
  readonly type: SchemaType;
  readonly model: Model;
  texts(normalizes: boolean): SchemaTexts;
  /** The text for a client's `format` parameter; undefined if that has no meaning for this type. */
  formatted(format: string): string | undefined;
  /** `writer` must be of the same type. */
  canRead(writer: ParsedSchema<Model>, sides: Sides): Verdict;
  toJson(payload: Uint8Array, message?: MessageChoice): string;
  /** The fields by their numbers, if `toJson` threw `error` for lack of a message's name. */
  toNumberedJson?(payload: Uint8Array, error: unknown): string | undefined;
  fromJson(text: string, message?: MessageChoice): Uint8Array;
  toRow(payload: Uint8Array, options?: ReadOptions): Row;
  /** A quick test, which is false only for a payload that this schema did not write. */
  mayHaveWritten?(payload: Uint8Array): boolean;
}

export function parseSchema(source: SchemaSource): ParsedSchema {
  const schema = guarded(() => ({ AVRO: avro, JSON: json, PROTOBUF: protobuf })[source.type](source) as ParsedSchema);
  return {
    ...schema,
    texts: (normalizes) => guarded(() => schema.texts(normalizes)),
    formatted: (format) => guarded(() => schema.formatted(format)),
    canRead: (writer, sides) => guarded(() => schema.canRead(writer, sides)),
    toJson: (payload, message) => guarded(() => schema.toJson(payload, message)),
    fromJson: (text, message) => guarded(() => schema.fromJson(text, message)),
    toRow: (payload, options) => guarded(() => schema.toRow(payload, options)),
  };
}

export function overlapOf(one: ParsedSchema, other: ParsedSchema): Overlap {
  if (one.type !== 'AVRO' || other.type !== 'AVRO') return 'unknown';
  try {
    return avroOverlap(one.model as AvroType, other.model as AvroType);
  } catch (error) {
    // A chain of references can be deeper than the stack allows.
    if (error instanceof RangeError) return 'unknown';
    throw error;
  }
}

function avro(source: SchemaSource): ParsedSchema<ReturnType<typeof parseAvro>> {
  const model = parseAvro(source);
  const codec = once(() => avroCodec(model));
  const rows = once(() => avroRows(model));
  const probe = new AvroProbe();
  const debeziumRows = once(() => avroRows(model, true));
  return {
    type: source.type,
    model,
    texts() {
      const stored = avroText(model, false);
      return { stored, exact: stored, loose: avroText(model, true) };
    },
    formatted: (format) => (format === 'resolved' ? avroText(model, true) : undefined),
    canRead: (writer, sides) => compareAvro(model, writer.model, sides),
    toJson: (payload) => avroToJson(model, codec().decode(payload)),
    fromJson: (text) => codec().encode(avroFromJson(model, parseExactJson(text, 'The value'))),
    toRow: (payload, options) => (options?.hasDebeziumTypes ? debeziumRows() : rows())(codec().decode(payload)),
    mayHaveWritten: (payload) => probe.mayBe(model, payload),
  };
}

function protobuf(source: SchemaSource): ParsedSchema<ReturnType<typeof parseProto>['file']> {
  const { file, registry, text: stored } = parseProto(source);
  const rows = protoRows(registry);
  return {
    type: source.type,
    model: file,
    texts(normalizes) {
      const exact = printProto(file.proto, registry);
      return { stored: normalizes ? exact : stored, exact, loose: exact };
    },
    formatted: (format) =>
      format === 'serialized'
        ? Buffer.from(toBinary(FileDescriptorProtoSchema, file.proto)).toString('base64')
        : undefined,
    canRead: (writer, sides) => compareProto(file, writer.model, sides),
    toJson: (payload, message) => wholeMessageJson(decodeMessage(file, payload, message), registry),
    toNumberedJson(payload, error) {
      const decoded = error instanceof UnnamedMessageError ? decodeUnnamed(payload) : undefined;
      return decoded && wholeMessageJson(decoded, registry);
    },
    fromJson: (text, message) => encodeMessage(file, registry, parseExactJson(text, 'The value'), message),
    toRow: (payload, options) => rows(decodeMessage(file, payload, options?.message)),
  };
}

function json(source: SchemaSource): ParsedSchema<ReturnType<typeof parseJsonSchema>> {
  const model = parseJsonSchema(source);
  const rows = once(() => jsonRows(model));
  const failureOf = validatorOf(source);
  return {
    type: source.type,
    model,
    texts(normalizes) {
      const stored = jsonText(model.root, normalizes);
      return { stored, exact: stored, loose: jsonText(model.root, true) };
    },
    formatted: () => undefined,
    canRead: (writer, sides) => compareJsonSchema(model, writer.model, sides),
    toJson: (payload) => jsonText(parsePayload(payload)),
    fromJson(text) {
      const compact = jsonText(parseExactJson(text, 'The value'));
      const failure = failureOf(JSON.parse(compact));
      if (failure !== undefined) throw new SchemaError(failure);
      return Buffer.from(compact);
    },
    toRow: (payload) => rows()(parsePayload(payload)),
  };
}

function parsePayload(payload: Uint8Array): Json {
  if (!isUtf8(payload)) throw new SchemaError('The value is not UTF-8');
  return parseExactJson(Buffer.from(payload.buffer, payload.byteOffset, payload.length).toString(), 'The value');
}

/** Only a base for relative references. Nothing is fetched. */
const ROOT_URI = 'https://schemas.invalid/';

/** Returns why a value fails the schema. Only the command line and the console call it, because it runs patterns. */
function validatorOf({ text, imports }: SchemaSource): (value: unknown) => string | undefined {
  const validator = once(() => {
    const { $schema = '', $id = '' } = JSON.parse(text) as SchemaObject;
    const defaultDraft = (/20\d\d-\d\d|(?<=draft-0)4/.exec($schema)?.[0] ?? '7') as SchemaDraft;
    const made = new Validator(withoutDrafts(text), { defaultDraft, retrievalURI: ROOT_URI });
    const base = new URL($id, ROOT_URI);
    for (const each of imports)
      made.addSchema(withoutDrafts(each.text), { retrievalURI: new URL(each.name, base).href });
    return made;
  });
  return (value) => {
    try {
      const { errors } = validator().validate(value);
      // The innermost error says most.
      const error = errors.findLast(({ keyword }) => keyword !== 'false');
      const place = error?.instanceLocation.slice(2).replaceAll('/', '.') || 'The value';
      return errors.length === 0 ? undefined : `${place}: ${(error ?? errors[0]!).error}`;
    } catch (error) {
      return messageOf(error);
    }
  };
}

/** The validator rejects draft 6, and a mix of drafts. */
function withoutDrafts(text: string): SchemaObject {
  return JSON.parse(text, (key, value) => (key === '$schema' && typeof value === 'string' ? undefined : value));
}

/** A recursive type lets a value, or a pair of schemas, nest deeper than the stack allows. */
function guarded<Result>(work: () => Result): Result {
  try {
    return work();
  } catch (error) {
    throw error instanceof RangeError
      ? new SchemaError(`It is too large or nested too deeply: ${error.message}`)
      : error;
  }
}

function once<Result>(make: () => Result): () => Result {
  let result: Result | undefined;
  return () => {
    result ??= make();
    return result;
  };
}
