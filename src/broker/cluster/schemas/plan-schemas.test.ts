import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { RegistryError } from '../../../admin-api/registry-error.ts';
import { planSchemas, type SchemaRequest, type SentSchema } from './plan-schemas.ts';
import { premisesOf } from './schema-rules.ts';
import { SchemaState } from './schema-state.ts';

const subjects = fc.constantFrom('a', 'b', 'é');
const small = fc.integer({ min: 1, max: 4 });
const schemas = fc
  .tuple(small, fc.array(fc.record({ name: fc.constant('n'), subject: subjects, version: small }), { maxLength: 1 }))
  .map(([number, references]): SentSchema => {
    const exact = JSON.stringify([number, references]);
    return {
      type: 'AVRO',
      text: btoa(`${number}`),
      references,
      metadata: '',
      ruleSet: '',
      guid: `guid-${exact}`,
      exact,
      loose: '',
    };
  });

/** A broker makes each request from the state that it has checked. */
type Step = (state: SchemaState) => SchemaRequest | undefined;

const steps = fc.oneof<fc.Arbitrary<Step>[]>(
  fc.tuple(subjects, schemas).map(([subject, schema]) => (state) => {
    if (schema.references.some((each) => state.versionOf(each.subject, each.version) === undefined)) return undefined;
    return { kind: 'register', subject, schema, premises: premisesOf(state, subject, schema), reusesIds: false };
  }),
  fc.tuple(subjects, small, fc.boolean()).map(([subject, from, isPermanent]) => (state) => {
    return { kind: 'delete', subject, versions: state.subjects.get(subject)?.slice(from - 1) ?? [], isPermanent };
  }),
  fc
    .record({ subject: subjects, version: small, id: small, isDeleted: fc.boolean(), schema: schemas })
    .map((version) => () => {
      return { kind: 'import', versions: [version], settings: [], nextId: 0, reusesIds: false, isDryRun: false };
    }),
  fc.tuple(subjects, fc.constantFrom('NONE', 'FULL')).map(([subject, compatibility]) => () => {
    return { kind: 'configure', subject, set: { compatibility }, unset: [], isForced: false };
  }),
);

function editsOf(state: SchemaState, request: SchemaRequest) {
  try {
    return planSchemas(state, request).edits;
  } catch (error) {
    if (error instanceof RegistryError) return [];
    throw error;
  }
}

test('an id keeps its meaning, nothing dangles, a repeated request changes nothing, and a checkpoint plans alike', async () => {
  await fc.assert(
    fc.property(fc.array(steps, { maxLength: 60, size: 'max' }), (all) => {
      const meanings = new Map<number, string>();
      let state = SchemaState.EMPTY;
      for (const step of all) {
        const request = step(state);
        if (request === undefined) continue;
        const edits = editsOf(state, request);
        const decoded = SchemaState.decode(state.encode());
        expect([editsOf(decoded, request), decoded.sizeBytes]).toEqual([edits, state.sizeBytes]);
        state = state.withEdits(edits);
        expect(editsOf(state, request)).toEqual([]);
        for (const [id, { exact, references }] of state.schemas) {
          expect(meanings.get(id) ?? exact).toBe(exact);
          meanings.set(id, exact);
          expect(state.usesOf(id)).not.toEqual([]);
          for (const { subject, version } of references) expect(state.versionOf(subject, version)).toBeDefined();
        }
        for (const { id } of [...state.subjects.values()].flat()) expect(state.schemas.has(id)).toBe(true);
      }
    }),
    { numRuns: 100 },
  );
});
