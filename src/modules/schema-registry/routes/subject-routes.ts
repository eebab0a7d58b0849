/** The routes that read subjects. */
import type { VersionJson } from '../../../admin-api/registry-client.ts';
import type { SubjectVersion } from '../../../broker/cluster/schemas/schema-edit.ts';
import type { SchemaState } from '../../../broker/cluster/schemas/schema-state.ts';
import type { Registry } from '../registry.ts';
import type { Call } from './call.ts';
import { inFormat, mayRead, noSchema, versionIn, versionJson, versionsOf } from './lookups.ts';
import { type Route, Verbatim } from './router.ts';

export function subjectRoutes(registry: Registry): Route[] {
  async function readVersion(call: Call): Promise<VersionJson> {
    const { subject, version } = call;
    const read = (state: SchemaState): Promise<VersionJson> => {
      // Consumers fetch the references of their schemas by subject and version.
      const known = version === 'latest' ? undefined : state.versionOf(subject, version);
      if (known === undefined || !mayRead(call, state, [known])) call.subjectFor();
      const found = versionIn(versionsOf(state, subject, call.flag('deleted')), version);
      return inFormat(registry, call, state, versionJson(state, found));
    };
    return version === 'latest' ? read(await registry.current()) : registry.evenWithoutQuorum(read);
  }

  async function readVersions(call: Call): Promise<[SchemaState, readonly SubjectVersion[]]> {
    const subject = call.subjectFor();
    const state = await registry.current();
    return [state, versionsOf(state, subject, call.flag('deleted') || call.flag('deletedOnly'))];
  }

  return [
    ['GET /subjects', async (call) => call.page(listSubjects(call, await registry.current()))],
    [
      'GET /subjects/:subject/versions',
      async (call) => {
        const [, versions] = await readVersions(call);
        return call.page(
          versions.filter(({ isDeleted }) => isDeleted || !call.flag('deletedOnly')).map(({ version }) => version),
        );
      },
    ],
    ['GET /subjects/:subject/versions/:version', readVersion],
    ['GET /subjects/:subject/versions/:version/schema', async (call) => new Verbatim((await readVersion(call)).schema)],
    [
      'GET /subjects/:subject/versions/:version/referencedby',
      async (call) => {
        const [state, versions] = await readVersions(call);
        const isListed = ({ subject, isDeleted }: SubjectVersion): boolean => !isDeleted && call.mayDescribe(subject);
        const ids = state.referringTo(versionIn(versions, call.version)).map(({ id }) => id);
        return call.page(ids.filter((id) => state.usesOf(id).some(isListed)));
      },
    ],
    [
      'GET /subjects/:subject/metadata',
      async (call) => {
        const [state, versions] = await readVersions(call);
        const values = call.query.getAll('value');
        const found = versions.findLast(({ id }) => {
          const { properties } = JSON.parse(state.schemas.get(id)!.metadata || '{}') as {
            properties?: Record<string, string>;
          };
          return call.query.getAll('key').every((key, at) => properties?.[key] === values[at]);
        });
        if (found === undefined) throw noSchema();
        return inFormat(registry, call, state, versionJson(state, found));
      },
    ],
  ];
}

/** Sorted. */
export function listSubjects(call: Call, state: SchemaState): string[] {
  const prefix = call.query.get('subjectPrefix')?.replace(/^:[.*]:/, '') ?? '';
  const includesDeleted = call.flag('deleted');
  const isOnlyDeleted = call.flag('deletedOnly');
  const names: string[] = [];
  for (const [name, versions] of state.subjects) {
    const isDeleted = versions.every((version) => version.isDeleted);
    const isWanted = isOnlyDeleted ? isDeleted : includesDeleted || !isDeleted;
    if (isWanted && name.startsWith(prefix) && call.mayDescribe(name)) names.push(name);
  }
  return names.sort();
}
