/** Copies another registry's content into the cluster's, with its ids. All of it is checked before any is written. */

import type { ImportJson, RegistryClient, RegistryContent, VersionJson } from '../../admin-api/registry-client.ts';
import { SCHEMA_ID_MAX } from '../../std/schema-source.ts';

const PART_ITEMS_MAX = 200;
const PART_BYTES_MAX = 2 ** 20;

export interface ImportOptions {
  readonly dryRun: boolean;
  /** Lets the id of a schema that was deleted permanently here mean another one. */
  readonly force: boolean;
}

export async function importRegistry(
  registry: RegistryClient,
  content: RegistryContent,
  { dryRun, force }: ImportOptions,
): Promise<ImportJson> {
  const versions = referencesFirst(content.versions);
  const nextId = Math.min(
    versions.reduce((next, { id }) => Math.max(next, id + 1), content.nextId ?? 1),
    SCHEMA_ID_MAX,
  );
  const parts: RegistryContent[] = [
    ...inParts(versions).map((part) => ({ versions: part, settings: [], nextId })),
    ...inParts(content.settings).map((settings) => ({ versions: [], settings })),
  ];
  const send = async (isDryRun: boolean): Promise<ImportJson> => {
    const results: ImportJson[] = [];
    for (const part of parts)
      results.push(await registry.call('POST', `/flotilla/import?dryRun=${isDryRun}&force=${force}`, part));
    return {
      added: results.reduce((sum, { added }) => sum + added, 0),
      warnings: results.flatMap(({ warnings }) => warnings),
    };
  };
  const checked = await send(true).catch((error: Error) => {
    throw new Error(`${error.message}. Nothing was imported`);
  });
  if (dryRun) return checked;
  return send(false).catch((error: Error) => {
    throw new Error(`${error.message}. A part may be imported. Run the command again to finish`);
  });
}

/** Also rejects a source that contradicts itself, which the broker would notice only in a later part. */
function referencesFirst(versions: readonly VersionJson[]): VersionJson[] {
  const byName = new Map(versions.map((each) => [`${each.version} ${each.subject}`, each]));
  const byId = new Map(versions.map((each) => [each.id, each]));
  const entered = new Set<VersionJson>();
  const ordered = new Set<VersionJson>();
  const visit = (version: VersionJson): void => {
    if (ordered.has(version)) return;
    const invalid = (what: string): Error =>
      new Error(`Version ${version.version} of subject ${version.subject} ${what}. Nothing was imported`);
    if (entered.size === entered.add(version).size) throw invalid('refers to itself');
    const other = byId.get(version.id)!;
    if (other.schema !== version.schema)
      throw invalid(`has id ${version.id}, which means another schema in subject ${other.subject}`);
    for (const { subject, version: number } of version.references ?? []) {
      const referenced = byName.get(`${number} ${subject}`);
      if (referenced === undefined)
        throw invalid(`refers to version ${number} of subject ${subject}, which the source lacks`);
      visit(referenced);
    }
    ordered.add(version);
  };
  for (const version of versions) visit(version);
  return [...ordered];
}

function inParts<Item>(items: readonly Item[]): Item[][] {
  const parts: Item[][] = [];
  let bytes = Number.POSITIVE_INFINITY;
  for (const item of items) {
    const size = Buffer.byteLength(JSON.stringify(item));
    bytes += size;
    if (bytes > PART_BYTES_MAX || parts.at(-1)!.length === PART_ITEMS_MAX) {
      parts.push([]);
      bytes = size;
    }
    parts.at(-1)!.push(item);
  }
  return parts;
}
