import type { Canary } from './canaries.ts';

const PLAN = 'src/broker/cluster/schemas/plan-schemas.ts';

export const SCHEMA_CANARIES: readonly Canary[] = [
  {
    name: 'schema-id-after-highest',
    bug: 'The next schema id follows the highest one in use, so a permanent deletion frees an id',
    harness: 'schemas',
    file: PLAN,
    find: 'id: same?.id ?? state.nextId,',
    replace: 'id: same?.id ?? Math.max(0, ...state.schemas.keys()) + 1,',
  },
  {
    name: 'schema-checked-against-old-version',
    bug: 'A schema is registered although its subject got another version after the compatibility check',
    harness: 'schemas',
    file: PLAN,
    find: 'if (request.premises !== premisesOf(state, subject, sent)) return { edits: [] };',
    replace: '',
  },
  {
    name: 'schema-missing-at-follower',
    bug: 'A broker that has not applied a registration yet says that its id does not exist',
    harness: 'schemas',
    requires: ['isolateFromPeers'],
    isFocused: true,
    file: 'src/modules/schema-registry/routes/schema-routes.ts',
    find: '? local : await registry.current();',
    replace: '? local : registry.local;',
  },
  {
    name: 'schema-ids-continue-after-restore',
    bug: 'A restored registry gives out the ids again that were registered after its recovery point',
    harness: 'schemas',
    requires: ['backup'],
    file: 'src/broker/cluster/metadata/restored-state.ts',
    find: 'captured.schemas.nextId + SCHEMA_IDS_SKIPPED + ageSeconds',
    replace: 'captured.schemas.nextId',
  },
  {
    name: 'point-keeps-old-schemas',
    bug: 'A recovery point shares the schemas of the previous point although they have changed',
    harness: 'schemas',
    requires: ['backup'],
    file: 'src/modules/backup/points/upload-schemas.ts',
    find: 'known?.sizeBytes === content.sizeBytes && known.checksum === content.checksum &&',
    replace: 'known !== undefined &&',
  },
  {
    name: 'new-schema-rejects-record',
    bug: 'The export rejects the records of a schema that is newer than those it has fetched',
    harness: 'schemas',
    requires: ['lake'],
    file: 'src/modules/lake/export/schema-fetching-encoder.ts',
    find: 'const json = await client.schemaNamed(key);',
    replace: 'const json = kept.size > 0 ? undefined : await client.schemaNamed(key);',
  },
  {
    name: 'typed-rows-before-their-columns',
    bug: 'Rows are written although their schema needs nested or wider columns that the table lacks',
    harness: 'schemas',
    requires: ['lake'],
    isFocused: true,
    file: 'src/modules/lake/export/encoding/typed/typed-layout.ts',
    find: 'return this.#isChanged',
    replace: 'return this.#schema.fields.length > this.#task.schema.fields.length',
  },
];
