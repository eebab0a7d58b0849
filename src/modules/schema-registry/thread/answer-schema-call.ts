/** Everything that the registry does in its thread. */
import { createHash } from 'node:crypto';
import { deflateRawSync, inflateRawSync } from 'node:zlib';
import { REGISTRY_ERROR, RegistryError } from '../../../admin-api/registry-error.ts';
import type { SentSchema } from '../../../broker/cluster/schemas/plan-schemas.ts';
import { type ParsedSchema, parseSchema, SchemaError, type SchemaTexts } from '../../../schemas/parse-schema.ts';
import type { Verdict } from '../../../schemas/verdict.ts';
import { guidText } from '../../../std/guid-text.ts';
import { type CompatibilityLevel, SCHEMA_BYTES_MAX, type SchemaSource } from '../../../std/schema-source.ts';
import type { ThreadMessage } from '../../../std/thread.ts';
import type { PackedText } from '../sources.ts';
import { readImportBody, readSchemaBody, readSettingsBody, type SchemaBody, tooLarge } from './read-bodies.ts';

type Source = SchemaSource<PackedText>;

interface Candidate extends Pick<SchemaBody, 'references' | 'metadata' | 'ruleSet'> {
  readonly source: Source;
}

interface Comparison {
  readonly source: Source;
  readonly level: CompatibilityLevel;
  readonly versions: readonly { readonly version: number; readonly source: Source }[];
}

const MESSAGES_MAX = 20;

const CALLS = {
  readSchemaBody,
  readSettingsBody,
  readImportBody,

  digest: ({ normalizes, ...candidate }: Candidate & { readonly normalizes: boolean }): SentSchema =>
    digestOf(candidate, parse(candidate.source).texts(normalizes)),

  /** Keeps each text as it is, even one that does not parse. */
  digestImported: (candidates: readonly Candidate[]): { schema: SentSchema; problem?: string }[] =>
    candidates.map((candidate) => {
      const stored = unpacked(candidate.source.text);
      try {
        return { schema: digestOf(candidate, { ...parse(candidate.source).texts(false), stored }) };
      } catch (error) {
        if (!(error instanceof SchemaError)) throw error;
        return { schema: digestOf(candidate, { stored, exact: stored, loose: stored }), problem: error.message };
      }
    }),

  compare({ source, level, versions }: Comparison): Verdict {
    const schema = parse(source);
    const verdicts = versions.flatMap((each) => verdictsOn(schema, level, each.source, `version ${each.version}`));
    const some = (key: keyof Verdict): string[] =>
      [...new Set(verdicts.flatMap((verdict) => verdict[key]))].slice(0, MESSAGES_MAX);
    return { problems: some('problems'), warnings: some('warnings') };
  },

  format: ({ source, format }: { readonly source: Source; readonly format: string }): string =>
    parse(source).formatted(format) ?? unpacked(source.text),
};

export type SchemaCalls = typeof CALLS;
export type ThreadReply = { readonly result: unknown } | { readonly code: number; readonly message: string };

export async function answerSchemaCall({ body, bytes }: ThreadMessage): Promise<ThreadMessage> {
  const { name, input = bytes[0] } = body as { name: keyof SchemaCalls; input?: unknown };
  let reply: ThreadReply;
  try {
    reply = { result: CALLS[name](input as never) };
  } catch (error) {
    if (error instanceof RegistryError) reply = { code: error.code, message: error.message };
    else if (error instanceof SchemaError)
      reply = { code: REGISTRY_ERROR.invalidSchema, message: `Invalid schema: ${error.message}` };
    else throw error;
  }
  return { body: reply, bytes: [] };
}

function verdictsOn(schema: ParsedSchema, level: CompatibilityLevel, source: Source, name: string): Verdict[] {
  const refused = (problem: string): Verdict[] => [{ problems: [problem], warnings: [] }];
  if (source.type !== schema.type)
    return refused(`The new schema is of type ${schema.type}, but ${name} is ${source.type}`);
  try {
    const old = parse(source);
    const backward = !level.startsWith('FORWARD');
    const forward = !level.startsWith('BACKWARD');
    return [
      ...(backward ? [schema.canRead(old, { reader: 'the new schema', writer: name, isReaderNew: true })] : []),
      ...(forward ? [old.canRead(schema, { reader: name, writer: 'the new schema', isReaderNew: false })] : []),
    ];
  } catch (error) {
    if (!(error instanceof SchemaError)) throw error;
    return refused(`The new schema cannot be compared with ${name}: ${error.message}`);
  }
}

function digestOf({ source: { type }, references, metadata, ruleSet }: Candidate, texts: SchemaTexts): SentSchema {
  const stored = Buffer.from(texts.stored);
  // A descriptor grows when it is printed.
  if (stored.length > 2 * SCHEMA_BYTES_MAX) throw tooLarge('As text, the schema', 2 * SCHEMA_BYTES_MAX);
  const names = references.map(({ name, subject, version }) => JSON.stringify([name, subject, version])).sort();
  const hashOf = (text: string, used: readonly string[]): string =>
    createHash('sha256').update(`${type} [${used}] ${text}`).digest('base64').slice(0, 27);
  const guid = createHash('md5').update(stored);
  for (const { name, subject, version } of references) {
    guid
      .update(name)
      .update(subject)
      .update(Buffer.from(Int32Array.of(version).buffer).swap32());
  }
  return {
    type,
    text: deflateRawSync(stored).toString('base64'),
    references,
    metadata,
    ruleSet,
    guid: guidText(guid.digest()),
    exact: hashOf(texts.exact, names),
    loose: hashOf(texts.loose, type === 'AVRO' ? [] : names),
  };
}

function parse({ type, text, imports }: Source): ParsedSchema {
  return parseSchema({
    type,
    text: unpacked(text),
    imports: imports.map((each) => ({ ...each, text: unpacked(each.text) })),
  });
}

function unpacked(text: PackedText): string {
  return typeof text === 'string' ? text : inflateRawSync(text).toString();
}
