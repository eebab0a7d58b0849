/** Decodes each record with the schema that it names. */
import type { RecordCursor } from '../../../../../kafka-protocol/record-cursor.ts';
import { type ParsedSchema, parseSchema, SchemaError } from '../../../../../schemas/parse-schema.ts';
import {
  type FramedPayload,
  readFraming,
  SCHEMA_ID_HEADERS,
  type SchemaKey,
} from '../../../../../schemas/record-framing.ts';
import type { Row } from '../../../../../schemas/row-shape.ts';
import type { EncodeTask, RecordSchema } from '../../encoder.ts';
import { TaskTooLarge } from '../task-output.ts';

/** Bytes that are not what they should be can name another id in each record. */
const MISSING_MAX = 1_000;
const HEADER = Buffer.from(SCHEMA_ID_HEADERS.value);
const UNNAMED = 'The value does not name a schema. If it has no prefix, set iceberg.schema.subject';

export interface TypedRow extends Row {
  /** Undefined for a GUID that another registry gives no id for. */
  readonly schemaId: number | undefined;
}

/** A string is the reason to reject the record. Undefined means that its schema must be fetched first. */
type Outcome = TypedRow | string | undefined;

export class RecordReader {
  readonly missing = new Set<SchemaKey>();
  readonly #task: Pick<EncodeTask, 'schemas' | 'latestSchema'>;
  readonly #parsed = new Map<RecordSchema, ParsedSchema | string>();

  constructor(task: Pick<EncodeTask, 'schemas' | 'latestSchema'>) {
    this.#task = task;
  }

  read(record: RecordCursor, value: Uint8Array): Outcome {
    const { latestSchema: latest } = this.#task;
    const header = record.headerCount === 0 ? undefined : headerOf(record);
    const framed = readFraming(value, header);
    if (latest === undefined || (framed !== undefined && header !== undefined))
      return framed ? this.#named(framed) : UNNAMED;
    const bare = (): Outcome => this.#decode(latest, value);
    if (framed === undefined) return bare();
    // Avro without a prefix can start with a zero too. Ids ascend, so a high one is more likely such a value.
    const id = framed.schema as number;
    const isLikelyId = id > 0 && 'id' in latest && id <= latest.id!;
    const first = isLikelyId ? this.#named(framed) : bare();
    if (typeof first !== 'string') return first;
    const second = isLikelyId ? bare() : this.#named(framed);
    return typeof second === 'string' ? first : second;
  }

  #named({ schema: key, payload }: FramedPayload): Outcome {
    const schema = this.#task.schemas?.get(key);
    if (schema !== undefined) return this.#decode(schema, payload, key);
    if (this.missing.add(key).size > MISSING_MAX) throw new TaskTooLarge();
    return undefined;
  }

  /** Without a key, the schema is the subject's latest. */
  #decode(schema: RecordSchema, payload: Uint8Array, key?: SchemaKey): Outcome {
    if (!this.#parsed.has(schema)) {
      this.#parsed.set(schema, 'source' in schema ? orProblem(() => parseSchema(schema.source)) : schema.problem);
    }
    const parsed = this.#parsed.get(schema)!;
    const row = typeof parsed === 'string' ? parsed : orProblem(() => parsed.toRow(payload));
    if (typeof row !== 'string') {
      return { shape: row.shape, fields: row.fields, rest: row.rest, schemaId: 'id' in schema ? schema.id : undefined };
    }
    return `The value cannot be read with ${key === undefined ? 'the schema of iceberg.schema.subject' : `schema ${key}`}. ${row}`;
  }
}

function orProblem<Result>(work: () => Result): Result | string {
  try {
    return work();
  } catch (error) {
    if (error instanceof SchemaError) return error.message;
    throw error;
  }
}

function headerOf(record: RecordCursor): Uint8Array | undefined {
  let found: Uint8Array | undefined;
  record.eachHeader((bytes, keyStart, keyEnd, valueStart, valueEnd) => {
    if (keyEnd - keyStart !== HEADER.length || HEADER.compare(bytes, keyStart, keyEnd) !== 0) return;
    found = valueEnd === -1 ? undefined : bytes.subarray(valueStart, valueEnd);
  });
  return found;
}
