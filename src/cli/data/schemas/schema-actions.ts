/** What the commands of `flotilla schemas` do. */
import {
  type CompatibilityJson,
  registryPath,
  type SchemaJson,
  type VersionJson,
} from '../../../admin-api/registry-client.ts';
import { REGISTRY_ERROR, RegistryError } from '../../../admin-api/registry-error.ts';
import type { KafkaClient } from '../../../client/kafka-client.ts';
import { type ImportOptions, importRegistry } from '../../../client/schemas/import-registry.ts';
import { listSubjects, type SubjectSummary } from '../../../client/schemas/list-subjects.ts';
import { readRegistry } from '../../../client/schemas/read-registry.ts';
import { registryOf } from '../../../client/schemas/registry-of.ts';
import { schemaDiff, schemaText } from '../../../client/schemas/schema-text.ts';
import { readTextFile } from '../../../node/disk/read-text-file.ts';
import { flotillaCommand } from '../../../std/command-text.ts';
import { counted } from '../../../std/counted.ts';
import { SCHEMA_BYTES_MAX, type SchemaReference, type SchemaType } from '../../../std/schema-source.ts';
import { sizeText } from '../../../std/size-text.ts';
import { confirmDeletion, type DeletionOptions } from '../../confirm-deletion.ts';
import { type Column, hint, print, printable, printError, show, style } from '../../terminal.ts';
import { type ImportSource, omittedSettings, readImportSource } from './import-source.ts';

interface Json {
  readonly json: boolean;
}

type FileOptions = SchemaFileOptions & Json & { readonly topic?: string; readonly subject?: string };

const COLUMNS: readonly Column<SubjectSummary>[] = [
  { title: 'SUBJECT', text: ({ subject, isDeleted }) => (isDeleted ? `${subject} (deleted)` : subject) },
  { title: 'TYPE', text: ({ type }) => type },
  { title: 'VERSION', align: 'right', text: ({ version }) => `${version}` },
  { title: 'ID', align: 'right', text: ({ id }) => `${id}` },
];

export async function listSchemas(client: KafkaClient, options: Json & { readonly deleted: boolean }): Promise<void> {
  const subjects = await listSubjects(registryOf(client), options.deleted);
  if (subjects.length > 0 || options.json) show(options, subjects, COLUMNS);
  else hint('The registry has no subjects. Register one with flotilla schemas register FILE --topic TOPIC');
}

export async function showSchema(
  client: KafkaClient,
  { id, json }: Json & { readonly id?: number },
  subject = '',
  version?: number,
): Promise<void> {
  const path = id === undefined ? versionPath(subject, version) : `/schemas/ids/${id}`;
  const found = await registryOf(client).call<Partial<VersionJson> & SchemaJson>('GET', path);
  if (json) return print(JSON.stringify(found));
  const place = id === undefined ? `Version ${found.version} of ${printable(subject)}, id ${found.id}` : `Id ${id}`;
  hint(`${place}, ${found.schemaType ?? 'AVRO'}${found.deleted ? ', soft-deleted' : ''}`);
  for (const each of found.references ?? [])
    hint(printable(`${each.name} is version ${each.version} of ${each.subject}`));
  print(schemaText(found));
}

export async function registerSchema(client: KafkaClient, options: FileOptions, file: string): Promise<void> {
  const registry = registryOf(client);
  const subject = subjectOf(options);
  const schema = schemaFile(file, options);
  const path = registryPath`/subjects/${subject}/versions`;
  const before = await registry.find<number[]>(path);
  const added = await registry.call<VersionJson>('POST', path, schema).catch(async (error: unknown) => {
    if (!(error instanceof RegistryError && error.code === REGISTRY_ERROR.incompatible)) throw aboutFile(file, error);
    await checkSchema(client, options, file);
    throw error;
  });
  const { version, id } = added;
  const isNew = before?.includes(version) !== true;
  if (options.json) print(JSON.stringify({ subject, version, id, isNew }));
  else
    print(
      `${isNew ? `Registered ${file} as` : `${file} is already`} version ${version} of ${printable(subject)}, with id ${id}`,
    );
}

export async function checkSchema(client: KafkaClient, options: FileOptions, file: string): Promise<void> {
  const registry = registryOf(client);
  const subject = subjectOf(options);
  const schema = schemaFile(file, options);
  const versions = await registry.find<number[]>(registryPath`/subjects/${subject}/versions`);
  const { compatibilityLevel: level } = await registry.call<{ compatibilityLevel: string }>(
    'GET',
    registryPath`/config/${subject}?defaultToGlobal=true`,
  );
  const path = registryPath`/compatibility/subjects/${subject}/versions?verbose=true`;
  const verdict = await registry.call<CompatibilityJson>('POST', path, schema).catch((error: unknown) => {
    throw aboutFile(file, error);
  });
  const { is_compatible: isCompatible, messages: problems = [], warnings = [] } = verdict;
  const name = `${printable(subject)} (${level})`;
  if (options.json) print(JSON.stringify({ subject, level, isCompatible, problems, warnings }));
  else {
    for (const problem of problems) print(`${style('red', 'error')}: ${printable(problem)}`);
    for (const warning of warnings) print(`${style('yellow', 'warning')}: ${printable(warning)}`);
    if (versions === undefined)
      print(`${file} is valid. Subject ${printable(subject)} has no versions to compare it with`);
    else if (isCompatible) print(`${file} is compatible with ${name}`);
  }
  if (!isCompatible) throw new Error(`${file} is not compatible with ${name}`);
}

export async function diffSchemas(client: KafkaClient, subject: string, from?: number, to?: number): Promise<void> {
  const registry = registryOf(client);
  const after = await registry.call<VersionJson>('GET', versionPath(subject, to));
  const versions = await registry.call<number[]>('GET', registryPath`/subjects/${subject}/versions`);
  const earlier = from ?? versions.findLast((version) => version < after.version);
  if (earlier === undefined) throw new Error(`Subject ${subject} has no version before ${after.version}`);
  const before = await registry.call<VersionJson>('GET', versionPath(subject, earlier));
  print(style('bold', `--- version ${before.version}, id ${before.id}`));
  print(style('bold', `+++ version ${after.version}, id ${after.id}`));
  for (const { mark, text } of schemaDiff(before, after)) {
    print(mark === ' ' ? ` ${text}` : style(mark === '+' ? 'green' : 'red', mark + text));
  }
}

export async function deleteSchemas(
  client: KafkaClient,
  options: DeletionOptions & { readonly permanent: boolean },
  subject: string,
  version?: number,
): Promise<void> {
  const registry = registryOf(client);
  const what = `${version === undefined ? '' : `version ${version} of `}subject ${printable(subject)}`;
  const path = registryPath`/subjects/${subject}` + (version === undefined ? '' : `/versions/${version}`);
  await confirmDeletion(options.permanent ? `${what} permanently` : what, options);
  await registry.call('DELETE', path).catch((error: unknown) => {
    const isSoftDeleted = [REGISTRY_ERROR.subjectSoftDeleted, REGISTRY_ERROR.versionSoftDeleted].some(
      (code) => code === (error as RegistryError).code,
    );
    if (!isSoftDeleted) throw error;
    if (!options.permanent)
      throw new Error(`The ${what} is soft-deleted already. Add --permanent to delete its schemas`);
  });
  if (options.permanent) await registry.call('DELETE', `${path}?permanent=true`);
  print(options.permanent ? `Deleted ${what} permanently` : `Deleted ${what}. Its records stay readable`);
}

export async function configureSchemas(
  client: KafkaClient,
  options: Json & { readonly compatibility?: string; readonly mode?: string; readonly reset?: boolean },
  subject?: string,
): Promise<void> {
  const registry = registryOf(client);
  const suffix = subject === undefined ? '' : registryPath`/${subject}`;
  const setMode = async (): Promise<unknown> =>
    options.mode && registry.call('PUT', `/mode${suffix}`, { mode: options.mode });
  // A level cannot change while the mode is read-only.
  const isOpening = options.mode?.startsWith('READONLY') === false;
  if (isOpening) await setMode();
  if (options.compatibility !== undefined)
    await registry.call('PUT', `/config${suffix}`, { compatibility: options.compatibility });
  if (!isOpening) await setMode();
  for (const path of options.reset ? [`/mode${suffix}`, `/config${suffix}`] : []) {
    if ((await registry.find(path)) !== undefined) await registry.call('DELETE', path);
  }
  const read = <Result>(name: string): Promise<Result> =>
    registry.call('GET', `/${name}${suffix}?defaultToGlobal=true`);
  const { compatibilityLevel: compatibility } = await read<{ compatibilityLevel: string }>('config');
  const { mode } = await read<{ mode: string }>('mode');
  print(
    options.json
      ? JSON.stringify({ subject, compatibility, mode })
      : `compatibility  ${compatibility}\nmode           ${mode}`,
  );
}

export async function importSchemas(client: KafkaClient, options: ImportSource & ImportOptions & Json): Promise<void> {
  const content = await readImportSource(client, options);
  const { added, warnings } = await importRegistry(registryOf(client), content, options);
  const subjects = new Set(content.versions.map(({ subject }) => subject)).size;
  const versions = content.versions.length;
  const omitted = omittedSettings(content);
  if (options.json)
    return print(
      JSON.stringify({ subjects, versions, added, warnings: [...warnings, ...omitted], isDryRun: options.dryRun }),
    );
  for (const warning of omitted) printError(`flotilla: ${printable(warning)}`);
  for (const warning of warnings) printError(`flotilla: ${printable(warning)}. Clients can still fetch it`);
  const known = versions > added ? `; ${versions - added} were here already` : '';
  print(
    `${options.dryRun ? 'Would import' : 'Imported'} ${counted(added, 'version')} of ${counted(subjects, 'subject')}${known}`,
  );
  const { mode = 'READWRITE' } = content.settings.find(({ subject }) => subject === '') ?? {};
  if (mode !== 'READWRITE') {
    print(
      `The source is in mode ${mode}, which is copied too. To register schemas: ${flotillaCommand('schemas', 'config', '--mode', 'READWRITE')}`,
    );
  }
}

export async function exportSchemas(client: KafkaClient): Promise<void> {
  const content = await readRegistry(registryOf(client), () => {});
  const { versions, settings } = content;
  for (const warning of omittedSettings(content)) printError(`flotilla: ${printable(warning)}`);
  const lines = (items: readonly object[]): string => `[\n${items.map((item) => JSON.stringify(item)).join(',\n')}\n]`;
  print(`{"versions":${lines(versions)},"settings":${lines(settings)}}`);
}

function subjectOf({ subject, topic }: FileOptions): string {
  return subject ?? `${topic}-value`;
}

/** A version that is named may be soft-deleted. */
function versionPath(subject: string, version: number | undefined): string {
  return registryPath`/subjects/${subject}/versions/${version ?? 'latest'}?deleted=${version !== undefined}`;
}

function aboutFile(file: string, error: unknown): unknown {
  return error instanceof RegistryError && error.code === REGISTRY_ERROR.invalidSchema
    ? new Error(`${file}: ${error.message}`)
    : error;
}

interface SchemaFileOptions {
  readonly type?: SchemaType;
  readonly reference?: readonly SchemaReference[];
}

function schemaFile(path: string, { type, reference: references }: SchemaFileOptions): SchemaJson {
  const schema = readTextFile(path).replace(/\r\n?/g, '\n');
  if (schema.trim() === '') throw new Error(`${path} is empty`);
  if (Buffer.byteLength(schema) > SCHEMA_BYTES_MAX)
    throw new Error(`${path} is larger than ${sizeText(SCHEMA_BYTES_MAX)}`);
  return { schema, schemaType: type ?? typeOf(path, schema), references };
}

/** Avro schemas are often in .json files. */
function typeOf(path: string, text: string): SchemaType {
  if (/\.avsc$/i.test(path)) return 'AVRO';
  if (/\.proto$/i.test(path) || !/^\s*["[{]/.test(text)) return 'PROTOBUF';
  return !/^\s*\{/.test(text) || /"type"\s*:\s*"(?:record|enum|fixed)"/.test(text) ? 'AVRO' : 'JSON';
}
