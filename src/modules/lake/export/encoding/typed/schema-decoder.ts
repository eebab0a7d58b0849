/** Decodes the keys or the values of a task with registered schemas. A string is the reason why that failed. */
import { type ParsedSchema, parseSchema, type ReadOptions, SchemaError } from '../../../../../schemas/parse-schema.ts';
import type { Row } from '../../../../../schemas/row-shape.ts';
import type { RecordSchema } from '../../encoder.ts';

export interface TypedRow extends Row {
  /** Undefined for Connect's JSON, and for a GUID that another registry gives no id for. */
  readonly schemaId: number | undefined;
}

export class SchemaDecoder {
  readonly #options: ReadOptions;
  readonly #parsed = new Map<RecordSchema, ParsedSchema | string>();

  constructor(options: ReadOptions) {
    this.#options = options;
  }

  parse(schema: RecordSchema): ParsedSchema | string {
    if ('problem' in schema) return schema.problem;
    if (!this.#parsed.has(schema))
      this.#parsed.set(
        schema,
        orProblem(() => parseSchema(schema.source)),
      );
    return this.#parsed.get(schema)!;
  }

  decode(schema: RecordSchema, payload: Uint8Array): TypedRow | string {
    const parsed = this.parse(schema);
    const row = typeof parsed === 'string' ? parsed : orProblem(() => parsed.toRow(payload, this.#options));
    if (typeof row === 'string') return row;
    return { shape: row.shape, fields: row.fields, rest: row.rest, schemaId: 'id' in schema ? schema.id : undefined };
  }
}

export function orProblem<Result>(work: () => Result): Result | string {
  try {
    return work();
  } catch (error) {
    if (error instanceof SchemaError) return error.message;
    throw error;
  }
}
