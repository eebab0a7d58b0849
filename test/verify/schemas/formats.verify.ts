/** Compares the registry's verdicts with those of Avro for Java, and its descriptors with those of buf. */
import { execFileSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { descriptorsOfBuf, differencesFromBuf } from '../../support/buf-descriptors.ts';
import { drawAvro, pairsOf } from '../../support/schema-arbitraries.ts';
import { problemsOf, schemaOf } from '../../support/schema-helpers.ts';

const PAIRS = 30_000;
const GOOGLE = join(process.env.TOOLS!, 'schemas/node_modules/google-proto-files/google');
const APIS = [
  'api',
  'type',
  'rpc',
  'longrunning',
  'iam/v1',
  'pubsub',
  'spanner',
  'bigtable',
  'firestore',
  'datastore',
  'logging',
  'monitoring',
];

test('Avro has the verdicts and the stored text of the Java library', async () => {
  const drawn = await fc.sample(pairsOf(drawAvro), { numRuns: PAIRS, seed: 1 });
  const pairs = drawn.map((pair) => pair.map((each) => JSON.stringify(each)));
  const input = pairs.map((pair) => `${pair.join('\t')}\n`).join('');
  const lines = execFileSync('avro-verdicts', { input, encoding: 'utf8', maxBuffer: 2 ** 30 }).split('\n');
  const wrong = pairs.flatMap(([reader, writer], at) => {
    // Java's check takes any default for valid, although its reader does not.
    const verdict = problemsOf('AVRO', reader, writer).every((problem) => problem.includes('not of its type'))
      ? 'COMPATIBLE'
      : 'INCOMPATIBLE';
    const ours = `${verdict}\t${schemaOf('AVRO', reader).texts(false).stored}`;
    return ours === lines[at] ? [] : [{ writer, ours, java: lines[at] }];
  });
  const incompatible = lines.filter((line) => line.startsWith('IN')).length;
  console.log(`${PAIRS} pairs, of which ${incompatible} are incompatible; ${wrong.length} differ`);
  expect(wrong.sort((one, other) => one.ours.length - other.ours.length).slice(0, 5)).toEqual([]);
  expect(incompatible).toBeGreaterThan(PAIRS / 10);
});

test("Google's APIs have the descriptors that buf builds", () => {
  const folder = mkdtempSync(join(tmpdir(), 'flotilla-protos-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const api of APIS) cpSync(join(GOOGLE, api), join(folder, 'google', api), { recursive: true });
  const built = descriptorsOfBuf(folder);
  console.log(`${built.own.length} files`);
  expect(built.own.flatMap((name) => differencesFromBuf(folder, built, name)).slice(0, 20)).toEqual([]);
  expect(built.own.length).toBeGreaterThan(150);
});

test.each([
  'calendar_period',
  'color',
  'date',
  'datetime',
  'dayofweek',
  'decimal',
  'expr',
  'fraction',
  'interval',
  'latlng',
  'money',
  'month',
  'phone_number',
  'postal_address',
  'quaternion',
  'timeofday',
])("the built-in google/type/%s.proto has the fields of Google's", (name) => {
  const file = `google/type/${name}.proto`;
  const fieldsWith = (imports: Record<string, string>) => {
    const { model } = schemaOf('PROTOBUF', `syntax = "proto3"; import "${file}"; message M {}`, imports);
    const { messageType, enumType } = (model as { dependencies: [{ proto: Record<string, unknown> }] }).dependencies[0]
      .proto;
    return { messageType, enumType };
  };
  expect(fieldsWith({})).toEqual(fieldsWith({ [file]: readFileSync(join(GOOGLE, 'type', `${name}.proto`), 'utf8') }));
});
