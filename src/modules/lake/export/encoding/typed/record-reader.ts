/** Decodes the key or the value of each record with the schema that wrote it, and never guesses which one that is. */
import type { RecordCursor } from '../../../../../kafka-protocol/record-cursor.ts';
import { ConnectEnvelopes } from '../../../../../schemas/parse-schema.ts';
import {
  type FramedPayload,
  MESSAGE_CONFIGS,
  type RecordPart,
  readFraming,
  SCHEMA_ID_HEADERS,
  type SchemaKey,
} from '../../../../../schemas/record-framing.ts';
import type { EncodeTask } from '../../encoder.ts';
import { TaskTooLarge } from '../task-output.ts';
import { orProblem, SchemaDecoder, type TypedRow } from './schema-decoder.ts';
import { SubjectReader } from './subject-reader.ts';

/** Bytes that are not what they should be can name another id in each record. */
const MISSING_MAX = 1_000;
const UNNAMED = {
  key: 'The key does not name a schema. To keep only its bytes, set iceberg.key.decode=false',
  value: 'The value does not name a schema. If it has no prefix, set iceberg.schema.subject',
};
const IF_PREFIXED = 'If it has a prefix, unset iceberg.schema.subject';

/** A string is the reason to reject the record. Undefined means that its schema must be fetched first. */
type Outcome = TypedRow | string | undefined;

export class RecordReader {
  readonly #task: EncodeTask;
  readonly #part: RecordPart;
  readonly #missing: Set<SchemaKey>;
  readonly #header: Buffer;
  readonly #decoder: SchemaDecoder;
  readonly #subject: SubjectReader | undefined;
  readonly #envelopes = new ConnectEnvelopes();

  /** The schemas that must be fetched are added to `missing`. */
  constructor(task: EncodeTask, part: RecordPart, missing: Set<SchemaKey>) {
    this.#task = task;
    this.#part = part;
    this.#missing = missing;
    this.#header = Buffer.from(SCHEMA_ID_HEADERS[part]);
    this.#decoder = new SchemaDecoder({
      message: { name: task.messageNames?.[part], setting: MESSAGE_CONFIGS[part] },
      hasDebeziumTypes: task.hasDebeziumTypes,
    });
    if (part === 'value' && task.subject) this.#subject = new SubjectReader(task.subject.versions, this.#decoder);
  }

  read(record: RecordCursor, bytes: Uint8Array): Outcome {
    const header = record.headerCount === 0 ? undefined : headerOf(record, this.#header);
    const framed = readFraming(bytes, header);
    if (this.#subject === undefined) return framed ? this.#named(framed) : this.#enveloped(bytes);
    if (framed !== undefined) return header === undefined ? this.#maybePrefixed(framed, bytes) : this.#named(framed);
    const bare = this.#subject.read(bytes);
    return typeof bare !== 'string' && 'ambiguity' in bare ? bare.ambiguity : bare;
  }

  /** Avro without a prefix starts with a zero too, if its first field is null, false, empty or 0. */
  #maybePrefixed(framed: FramedPayload, value: Uint8Array): Outcome {
    const { subject, schemaVersion } = this.#task;
    const { avroIds } = subject!;
    const mayBePrefix = avroIds?.has(framed.schema) ?? true;
    const named = mayBePrefix ? this.#named(framed) : null;
    if (named === undefined || (avroIds === undefined && typeof named !== 'string')) return named!;
    if (named !== null && !this.#subject!.mayRead(value)) return named;
    const bare = this.#subject!.read(value);
    if (typeof bare === 'string') return named ?? `${bare}. ${IF_PREFIXED}`;
    if (named === null || typeof named === 'string' || schemaVersion !== undefined)
      return 'ambiguity' in bare ? bare.ambiguity : bare;
    return `The value can be read both with and without a prefix. ${IF_PREFIXED}. Otherwise, set iceberg.schema.version`;
  }

  #named({ schema: key, payload }: FramedPayload): Outcome {
    const schema = this.#task.schemas?.get(key);
    if (schema === undefined) {
      if (this.#missing.add(key).size > MISSING_MAX) throw new TaskTooLarge();
      return undefined;
    }
    const row = this.#decoder.decode(schema, payload);
    return typeof row === 'string' ? `The ${this.#part} cannot be read with schema ${key}. ${row}` : row;
  }

  #enveloped(bytes: Uint8Array): Outcome {
    const row = orProblem(() => this.#envelopes.toRow(bytes));
    if (typeof row === 'string') return `The ${this.#part} cannot be read as Kafka Connect's JSON. ${row}`;
    return row === undefined ? UNNAMED[this.#part] : { ...row, schemaId: undefined };
  }
}

function headerOf(record: RecordCursor, name: Buffer): Uint8Array | undefined {
  let found: Uint8Array | undefined;
  record.eachHeader((bytes, keyStart, keyEnd, valueStart, valueEnd) => {
    if (keyEnd - keyStart !== name.length || name.compare(bytes, keyStart, keyEnd) !== 0) return;
    found = valueEnd === -1 ? undefined : bytes.subarray(valueStart, valueEnd);
  });
  return found;
}
