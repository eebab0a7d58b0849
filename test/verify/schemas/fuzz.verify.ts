/**
 * Mutates schemas and records of all three formats for FUZZ_MINUTES (default 1), from FUZZ_SEED. The only failure that
 * input may cause is a SchemaError, and what is accepted must survive a round trip.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { type ParsedSchema, parseSchema, SchemaError } from '../../../src/schemas/parse-schema.ts';
import type { SchemaType } from '../../../src/std/schema-source.ts';
import { SeededRandom } from '../../../src/std/seeded-random.ts';
import { drawAvro, drawJsonSchema } from '../../support/schema-arbitraries.ts';
import { SIDES } from '../../support/schema-helpers.ts';

const MINUTES = Number(process.env.FUZZ_MINUTES ?? 1);
/** For one call. */
const SLOW_MS = 2_000;
const POOL_MAX = 300;
const FIXTURES = join(import.meta.dirname, '../../fixtures/protobuf');
const TOKEN = /"(?:[^"\\]|\\.)*"|[\w.+-]+|\s+|./gs;
const ODD = [
  'null',
  'true',
  '{}',
  '[]',
  '0',
  '-1',
  '1.5',
  '1e999',
  '4294967296',
  '""',
  '"__proto__"',
  '"constructor"',
  '__proto__',
  '"#"',
  '"\\ud800"',
  '"%"',
  '"("',
  'é',
];

const random = new SeededRandom(Number(process.env.FUZZ_SEED ?? 1));
const draw = <Item>(...items: Item[]) => random.pick(items);
const protos = readdirSync(FIXTURES, { recursive: true, encoding: 'utf8' })
  .filter((name) => name.endsWith('.proto'))
  .map((name) => ({ name, text: readFileSync(join(FIXTURES, name), 'utf8') }));
const FRESH: Record<SchemaType, () => string> = {
  AVRO: () => JSON.stringify(drawAvro(draw)),
  JSON: () => JSON.stringify(drawJsonSchema(draw)),
  PROTOBUF: () => random.pick(protos).text,
};

/** Most changes replace one word or string with another, which keeps the syntax and so reaches the checks behind it. */
function mutated(text: string, donor: string): string {
  const [tokens, others] = [text.match(TOKEN) ?? [''], donor.match(TOKEN) ?? ['']];
  const isWord = (token: string) => /^["\w]/.test(token);
  for (let left = random.between(1, 3); left > 0; left--) {
    const [at, from] = [random.below(tokens.length + 1), random.below(others.length)];
    const word = tokens.findIndex((token, index) => index >= at && isWord(token));
    if (random.chance(0.7))
      tokens[Math.max(word, 0)] = random.chance(0.3) ? random.pick(ODD) : (others.slice(from).find(isWord) ?? '');
    else tokens.splice(at, random.below(12), ...others.slice(from, from + random.below(12)));
  }
  return tokens.join('');
}

function mutatedBytes(bytes: Uint8Array): Uint8Array {
  const list = [...bytes];
  list.splice(
    random.below(list.length + 1),
    random.below(2),
    ...Array.from({ length: random.below(4) }, () => draw(0, 1, 2, 8, 10, 18, 255, random.below(256))),
  );
  return Uint8Array.from(list);
}

function unlessRefused<Result>(work: () => Result): Result | undefined {
  const startMs = performance.now();
  let result: Result | undefined;
  try {
    result = work();
  } catch (error) {
    if (!(error instanceof SchemaError)) throw error;
  }
  if (performance.now() - startMs > SLOW_MS) throw new Error('It is slow');
  return result;
}

function parse(type: SchemaType, text: string): ParsedSchema {
  const imports = protos.filter(({ name }) => type === 'PROTOBUF' && text.includes(`"${name}"`));
  return parseSchema({ type, text, imports });
}

function tryRecords(schema: ParsedSchema, note: (input: string) => void): number {
  let payload: Uint8Array = schema.type === 'JSON' ? Buffer.from('{"a":[1,"b"],"b":{"a":0.5}}') : Uint8Array.of(0);
  let read = 0;
  for (let round = 0; round < 30; round++) {
    const bytes = mutatedBytes(payload);
    note(Buffer.from(bytes).toString('hex'));
    unlessRefused(() => schema.toRow(bytes));
    const json = unlessRefused(() => schema.toJson(bytes));
    if (json === undefined) continue;
    JSON.parse(json);
    payload = bytes;
    read++;
    const text = random.chance(0.5) ? json : mutated(json, json);
    note(text);
    const encoded = unlessRefused(() => schema.fromJson(text));
    if (encoded !== undefined) schema.toJson(encoded);
  }
  return read;
}

test(`no input breaks a parser in ${MINUTES} minutes`, { timeout: (MINUTES + 5) * 60_000 }, () => {
  const pools: Record<SchemaType, string[]> = { AVRO: [], JSON: [], PROTOBUF: [] };
  const counts = { schemas: 0, accepted: 0, records: 0 };
  const failures = new Map<string, string>();
  for (const endMs = Date.now() + MINUTES * 60_000; Date.now() < endMs; counts.schemas++) {
    const type = draw<SchemaType>('AVRO', 'JSON', 'PROTOBUF');
    const pool = pools[type];
    const some = () => (pool.length === 0 || random.chance(0.3) ? FRESH[type]() : random.pick(pool));
    const original = some();
    const isDescriptor = type === 'PROTOBUF' && random.chance(0.3);
    const descriptor = isDescriptor && unlessRefused(() => parse(type, original).formatted('serialized'));
    const text = descriptor
      ? Buffer.from(mutatedBytes(Buffer.from(descriptor, 'base64'))).toString('base64')
      : mutated(original, some());
    let record = '';
    try {
      const schema = unlessRefused(() => parse(type, text));
      const texts = schema && unlessRefused(() => schema.texts(random.chance(0.5)));
      if (schema === undefined || texts === undefined) continue;
      counts.accepted++;
      for (const format of ['serialized', 'resolved']) unlessRefused(() => schema.formatted(format));
      if (parse(type, texts.stored).texts(false).loose !== texts.loose)
        throw new Error('The stored text is another schema');
      unlessRefused(() => schema.canRead(parse(type, original), SIDES));
      unlessRefused(() => parse(type, original).canRead(schema, SIDES));
      counts.records += tryRecords(schema, (input) => {
        record = input;
      });
      pool[pool.length < POOL_MAX ? pool.length : random.below(POOL_MAX)] = texts.stored;
    } catch (error) {
      const { message, stack = '' } = error as Error;
      const kind = `${type} ${stack.split('\n').find((line) => line.includes('src/schemas')) ?? message}`;
      const found = `${message}\n${text}\n${record}`;
      if (found.length < (failures.get(kind)?.length ?? Infinity)) failures.set(kind, found);
    }
  }
  console.log(counts);
  expect([...failures].flat().join('\n')).toBe('');
  expect(counts.records).toBeGreaterThan(counts.accepted);
});
