/** Decodes values that name no schema. All versions that may have written a value must agree on what it says. */
import { overlapOf, type ParsedSchema } from '../../../../../schemas/parse-schema.ts';
import type { SubjectVersion } from '../../encoder.ts';
import { orProblem, type SchemaDecoder, type TypedRow } from './schema-decoder.ts';

const PIN = 'Set iceberg.schema.version to the version that wrote it';

/** Several versions read the value, but not alike. */
export interface Ambiguity {
  readonly ambiguity: string;
}

interface Candidate extends SubjectVersion {
  readonly parsed: ParsedSchema;
  /** The other versions that may read the same bytes. */
  rivals?: readonly Candidate[];
}

export class SubjectReader {
  readonly #decoder: SchemaDecoder;
  /** The one that read the last value comes first. */
  readonly #candidates: Candidate[] = [];
  readonly #problem: string | undefined;
  #switches = 0;

  constructor(newestFirst: readonly SubjectVersion[], decoder: SchemaDecoder) {
    this.#decoder = decoder;
    for (const each of newestFirst) {
      const parsed = decoder.parse(each.schema);
      const newer = this.#candidates.at(-1)?.parsed;
      if (typeof parsed === 'string') this.#problem ??= `${unreadable(each, parsed)}. ${PIN}`;
      else if (newer === undefined || overlapOf(newer, parsed) !== 'same') this.#candidates.push({ ...each, parsed });
    }
  }

  mayRead(value: Uint8Array): boolean {
    return this.#candidates.some((candidate) => mayHaveWritten(candidate, value));
  }

  /** A string says why no version reads the value. */
  read(value: Uint8Array): TypedRow | Ambiguity | string {
    if (this.#problem !== undefined) return this.#problem;
    const candidates = this.#candidates;
    // Where versions alternate, a probe saves most failures. The last candidate is decoded anyway for its reason.
    let problem: string | undefined;
    for (let at = 0; at < candidates.length; at++) {
      const candidate = candidates[at]!;
      if (this.#switches > 1 && at < candidates.length - 1 && !mayHaveWritten(candidate, value)) continue;
      const row = this.#decoder.decode(candidate.schema, value);
      if (typeof row !== 'string') {
        if (at > 0) candidates.unshift(...candidates.splice(at, 1));
        this.#switches += Number(at > 0);
        return this.#agreed(candidate, row, value);
      }
      problem ??= unreadable(candidate, row);
    }
    return problem!;
  }

  /** Returns the row of the newest version that reads the value. */
  #agreed(first: Candidate, row: TypedRow, value: Uint8Array): TypedRow | Ambiguity {
    first.rivals ??= this.#candidates
      .filter((other) => other !== first && overlapOf(first.parsed, other.parsed) !== 'none')
      .sort((one, other) => one.version - other.version);
    let newest = row;
    for (const rival of first.rivals) {
      if (!mayHaveWritten(rival, value)) continue;
      const other = this.#decoder.decode(rival.schema, value);
      if (typeof other === 'string') continue;
      if (orProblem(() => first.parsed.toJson(value) === rival.parsed.toJson(value)) !== true) {
        const versions = [first.version, rival.version].sort((one, next) => one - next).join(' and ');
        return { ambiguity: `Versions ${versions} of iceberg.schema.subject read the value differently. ${PIN}` };
      }
      if (rival.version > first.version) newest = other;
    }
    return newest;
  }
}

function mayHaveWritten({ parsed }: Candidate, value: Uint8Array): boolean {
  return parsed.mayHaveWritten?.(value) !== false;
}

function unreadable({ version }: SubjectVersion, problem: string): string {
  return `The value cannot be read with version ${version} of iceberg.schema.subject. ${problem}`;
}
