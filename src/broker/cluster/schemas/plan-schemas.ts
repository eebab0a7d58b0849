/**
 * Turns a request to the registry into edits, or throws a {@link RegistryError}. It compares hashes and never parses.
 * Planning a request again after it took effect changes nothing.
 */

import { createHash } from 'node:crypto';
import { REGISTRY_ERROR, RegistryError } from '../../../admin-api/registry-error.ts';
import { guidText } from '../../../std/guid-text.ts';
import { SCHEMA_ID_MAX } from '../../../std/schema-source.ts';
import type { RegistrySettings, SchemaContent, SchemaEdit, StoredSchema, SubjectVersion } from './schema-edit.ts';
import { findVersion, GLOBAL, modeOf, premisesOf, refuseIfReadOnly } from './schema-rules.ts';
import type { SchemaState } from './schema-state.ts';

/** Its text is in base64, because brokers exchange requests as JSON. */
export type SentSchema = SchemaContent<string>;

export interface Registration {
  readonly kind: 'register';
  readonly subject: string;
  readonly schema: SentSchema;
  /** See {@link premisesOf}. */
  readonly premises: string;
  /** Only the mode IMPORT lets a client choose them. */
  readonly id?: number | undefined;
  readonly version?: number | undefined;
  /** Lets the id of a permanently deleted schema mean another one. */
  readonly reusesIds: boolean;
}

export interface Import {
  readonly kind: 'import';
  /** Each comes after the versions that it refers to. */
  readonly versions: readonly (SubjectVersion & { readonly schema: SentSchema })[];
  readonly settings: readonly (readonly [subject: string, RegistrySettings])[];
  /** Keeps registrations from taking the ids of the import's later parts. */
  readonly nextId: number;
  readonly reusesIds: boolean;
  /** Changes nothing, and so cannot expect the references from earlier parts. */
  readonly isDryRun: boolean;
}

export interface Deletion {
  readonly kind: 'delete';
  readonly subject: string;
  /** Those that are gone or have another id by now are passed over. */
  readonly versions: readonly SubjectVersion[];
  readonly isPermanent: boolean;
}

export interface Configuration {
  readonly kind: 'configure';
  readonly subject: string;
  readonly set: RegistrySettings;
  readonly unset: readonly (keyof RegistrySettings)[];
  readonly isForced: boolean;
}

export type SchemaRequest = Registration | Import | Deletion | Configuration;

export interface PlannedEdits {
  readonly edits: readonly SchemaEdit[];
  /** A registration's version. Without one, its premises no longer hold, and the broker must check it again. */
  readonly version?: SubjectVersion | undefined;
  /** How many versions an import adds. */
  readonly added?: number;
}

export function planSchemas(state: SchemaState, request: SchemaRequest): PlannedEdits {
  switch (request.kind) {
    case 'register':
      return planRegistration(state, request);
    case 'import':
      return planImport(state, request);
    case 'delete':
      return planDeletion(state, request);
    case 'configure':
      return planConfiguration(state, request);
  }
}

function planRegistration(state: SchemaState, request: Registration): PlannedEdits {
  const { subject, schema: sent, id, reusesIds } = request;
  const live = state.liveVersions(subject);
  const wanted = live.filter(
    (each) => (id ?? each.id) === each.id && (request.version ?? each.version) === each.version,
  );
  const known = findVersion(state, wanted, sent, 'exact');
  if (known !== undefined) return { edits: [], version: known };
  refuseIfReadOnly(state, subject);
  if (request.premises !== premisesOf(state, subject, sent)) return { edits: [] };
  const next = (state.subjects.get(subject)?.at(-1)?.version ?? 0) + 1;
  if (next > SCHEMA_ID_MAX) throw notPermitted(`Subject ${subject} has used up its version numbers`);
  if (modeOf(state, subject) === 'IMPORT') {
    if (id === undefined) throw notPermitted(`Subject ${subject} is in import mode, so a schema needs an "id"`);
    const version = { subject, version: request.version ?? next, id, isDeleted: false };
    const versions = [{ ...version, schema: sent }];
    const { edits } = planImport(state, {
      kind: 'import',
      versions,
      settings: [],
      nextId: 0,
      reusesIds,
      isDryRun: false,
    });
    return { edits: [...edits, { op: 'version', version }], version };
  }
  const schema = withInherited(sent, state.schemas.get(live.at(-1)?.id ?? -1));
  const same = state.withExactForm(schema.exact).find((each) => isSame(each, schema));
  if (id !== undefined && same !== undefined && id !== same.id) {
    throw new RegistryError(REGISTRY_ERROR.idMismatch, `The schema is registered with id ${same.id}, not ${id}`);
  }
  if ((id !== undefined && same === undefined) || (request.version ?? next) !== next) {
    throw notPermitted(`Subject ${subject} is not in import mode, so the registry chooses the id and the version`);
  }
  if (same === undefined && state.nextId > SCHEMA_ID_MAX) throw notPermitted('The registry has used up its ids');
  const version = { subject, version: next, id: same?.id ?? state.nextId, isDeleted: false };
  const added = same === undefined ? [schemaEdit(schema, version.id)] : [];
  return { edits: [...added, { op: 'version', version }], version };
}

/** Otherwise a producer that registers its plain schema would drop the subject's rules, such as encryption. */
function withInherited(schema: SentSchema, latest: StoredSchema | undefined): SentSchema {
  const metadata = schema.metadata || (latest?.metadata ?? '');
  const ruleSet = schema.ruleSet || (latest?.ruleSet ?? '');
  if (metadata + ruleSet === '') return schema;
  const guid = guidText(createHash('md5').update(`${schema.guid} ${metadata} ${ruleSet}`).digest());
  return { ...schema, metadata, ruleSet, guid };
}

function planImport(state: SchemaState, { versions, settings, nextId, reusesIds, isDryRun }: Import): PlannedEdits {
  const edits: SchemaEdit[] = nextId > state.nextId ? [{ op: 'nextId', nextId }] : [];
  const schemas = new Map<number, SentSchema>();
  const added = new Map<string, SubjectVersion>();
  const find = ({ subject, version }: Pick<SubjectVersion, 'subject' | 'version'>): SubjectVersion | undefined =>
    added.get(`${version} ${subject}`) ?? state.versionOf(subject, version);
  for (const { schema, ...version } of versions) {
    const { id } = version;
    const name = `Version ${version.version} of subject ${version.subject}`;
    const known = schemas.get(id) ?? state.schemas.get(id);
    if (known !== undefined && !isSame(known, schema))
      throw notPermitted(`${name} has id ${id}, which means another schema here`);
    if (known === undefined && !reusesIds && (state.retired.get(id) ?? schema.exact) !== schema.exact) {
      throw notPermitted(
        `${name} has id ${id}, which meant another schema here. If no record uses that one, force the import`,
      );
    }
    const missing = isDryRun ? undefined : schema.references.find((reference) => find(reference) === undefined);
    if (missing !== undefined) {
      const message = `${name} refers to version ${missing.version} of subject ${missing.subject}, which does not exist`;
      throw new RegistryError(REGISTRY_ERROR.invalidSchema, message);
    }
    const present = find(version);
    if (present !== undefined && present.id !== id)
      throw notPermitted(`${name} has id ${id}, but id ${present.id} here`);
    if (known === undefined) edits.push(schemaEdit(schema, id));
    schemas.set(id, schema);
    if (present === undefined) added.set(`${version.version} ${version.subject}`, version);
    if (present === undefined || (version.isDeleted && !present.isDeleted)) edits.push({ op: 'version', version });
  }
  for (const [subject, set] of settings) edits.push(...settingsEdits(state, subject, set, []));
  return { edits, added: added.size };
}

function planDeletion(state: SchemaState, { subject, versions: wanted, isPermanent }: Deletion): PlannedEdits {
  const ids = new Map(wanted.map(({ version, id }) => [version, id]));
  const all = state.subjects.get(subject) ?? [];
  const going = new Set(
    all.filter(({ version, id, isDeleted }) => ids.get(version) === id && isDeleted === isPermanent),
  );
  if (going.size > 0) refuseIfReadOnly(state, subject);
  // A soft-deleted schema is still served by its id, so it keeps its references from being deleted permanently.
  const stays = (use: SubjectVersion): boolean => !going.has(use) && (isPermanent || !use.isDeleted);
  for (const version of going) {
    const user = state
      .referringTo(version)
      .flatMap(({ id }) => state.usesOf(id))
      .find(stays);
    if (user === undefined) continue;
    const message = `Version ${version.version} of subject ${subject} is a reference of the schema with id ${user.id}. Delete that one first`;
    throw new RegistryError(REGISTRY_ERROR.referenced, message);
  }
  if (!isPermanent)
    return { edits: Array.from(going, (each) => ({ op: 'version', version: { ...each, isDeleted: true } })) };
  const unused = [...new Set(Array.from(going, ({ id }) => id))].filter((id) => !state.usesOf(id).some(stays));
  const isEmptied = going.size > 0 && going.size === all.length;
  return {
    edits: [
      ...Array.from(going, ({ version }) => ({ op: 'removeVersion', subject, version }) as const),
      ...unused.map((id) => ({ op: 'retire', id, exact: state.schemas.get(id)!.exact }) as const),
      ...(isEmptied ? [{ op: 'settings', subject, settings: {} } as const] : []),
    ],
  };
}

function planConfiguration(state: SchemaState, { subject, set, unset, isForced }: Configuration): PlannedEdits {
  if ([...Object.keys(set), ...unset].some((key) => key !== 'mode')) refuseIfReadOnly(state, subject);
  if (set.mode === 'IMPORT' && !isForced && modeOf(state, subject) !== 'IMPORT') {
    const names = subject === GLOBAL ? [...state.subjects.keys()] : [subject];
    if (names.some((name) => state.liveVersions(name).length > 0)) {
      throw notPermitted('Import mode is for a registry or subject without schemas. Add force=true to set it anyway');
    }
  }
  return { edits: settingsEdits(state, subject, set, unset) };
}

function settingsEdits(
  state: SchemaState,
  subject: string,
  set: RegistrySettings,
  unset: Configuration['unset'],
): SchemaEdit[] {
  const old = state.settings.get(subject) ?? {};
  const next = <Key extends keyof RegistrySettings>(key: Key): RegistrySettings[Key] =>
    unset.includes(key) ? undefined : (set[key] ?? old[key]);
  const settings = { compatibility: next('compatibility'), normalize: next('normalize'), mode: next('mode') };
  const isChanged = Object.entries(settings).some(([key, value]) => old[key as keyof RegistrySettings] !== value);
  return isChanged ? [{ op: 'settings', subject, settings }] : [];
}

function schemaEdit(schema: SentSchema, id: number): SchemaEdit {
  return { op: 'schema', schema: { ...schema, id, text: Buffer.from(schema.text, 'base64') } };
}

function isSame(one: SchemaContent<unknown>, other: SchemaContent<unknown>): boolean {
  return one.exact === other.exact && one.metadata === other.metadata && one.ruleSet === other.ruleSet;
}

function notPermitted(message: string): RegistryError {
  return new RegistryError(REGISTRY_ERROR.notPermitted, message);
}
