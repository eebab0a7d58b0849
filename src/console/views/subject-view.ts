import { registryPath, type VersionJson } from '../../admin-api/registry-client.ts';
import { registryOf } from '../../client/schemas/registry-of.ts';
import { schemaDiff, schemaText } from '../../client/schemas/schema-text.ts';
import { topicOfSubject } from '../../std/schema-source.ts';
import type { ViewContext } from './view.ts';

/** One version of a subject, with its difference from another: by default the one before it. */
export async function subjectView({ client, query, look }: ViewContext) {
  const registry = registryOf(client);
  const { name = '' } = query;
  const path = registryPath`/subjects/${name}/versions`;
  const all = await registry.call<number[]>('GET', `${path}?deleted=true`);
  const live = (await registry.find<number[]>(path)) ?? [];
  const version = query.version === undefined ? (live.at(-1) ?? all.at(-1)!) : Number(query.version);
  const base = query.base === undefined ? all.findLast((each) => each < version) : Number(query.base);
  const read = (number: number): Promise<VersionJson> => registry.call('GET', `${path}/${number}?deleted=true`);
  const shown = await read(version);
  const config = await registry.call<{ compatibilityLevel: string }>(
    'GET',
    registryPath`/config/${name}?defaultToGlobal=true`,
  );
  const topic = topicOfSubject(name);
  return {
    name,
    topic: look.topics.has(topic) ? topic : undefined,
    compatibility: config.compatibilityLevel,
    versions: all.map((number) => ({ version: number, isDeleted: !live.includes(number) })).reverse(),
    version,
    base,
    id: shown.id,
    type: shown.schemaType ?? 'AVRO',
    references: shown.references ?? [],
    text: schemaText(shown),
    lines: schemaDiff(base === undefined ? shown : await read(base), shown),
  };
}
