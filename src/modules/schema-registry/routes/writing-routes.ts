/** The routes that take a schema, and those that delete versions. */
import type { CompatibilityJson, ImportJson, VersionJson } from '../../../admin-api/registry-client.ts';
import { REGISTRY_ERROR, RegistryError } from '../../../admin-api/registry-error.ts';
import type { SentSchema } from '../../../broker/cluster/schemas/plan-schemas.ts';
import type { SubjectVersion } from '../../../broker/cluster/schemas/schema-edit.ts';
import { onSubject } from '../../../broker/cluster/schemas/schema-rights.ts';
import * as rules from '../../../broker/cluster/schemas/schema-rules.ts';
import type { SchemaState } from '../../../broker/cluster/schemas/schema-state.ts';
import { CLUSTER, TOPIC } from '../../../broker/security/rights.ts';
import type { Verdict } from '../../../schemas/verdict.ts';
import { noQuorum, type Registry } from '../registry.ts';
import { resolvedReferences, sourceOf, storedIn } from '../sources.ts';
import type { SchemaBody } from '../thread/read-bodies.ts';
import type { Call } from './call.ts';
import { inFormat, mayRead, noSchema, versionIn, versionJson, versionsOf } from './lookups.ts';
import type { Route } from './router.ts';

/** Each failed attempt means that another registration of the subject succeeded. */
const ATTEMPTS_MAX = 100;

export function writingRoutes(registry: Registry): Route[] {
  const { thread } = registry;

  /** Resolves the references, which the client must be allowed to read. */
  function resolve(call: Call, state: SchemaState, body: SchemaBody): SchemaBody {
    for (const { subject, version } of body.references) {
      const known = state.versionOf(subject, version);
      if (known === undefined || !mayRead(call, state, [known])) call.need(...onSubject(TOPIC.describe, subject));
    }
    return { ...body, references: resolvedReferences(state, body) };
  }

  function digest(call: Call, state: SchemaState, body: SchemaBody): Promise<SentSchema> {
    const { references, metadata, ruleSet } = body;
    const normalizes = call.flag('normalize') || rules.normalizesIn(state, call.subject);
    return thread.call('digest', {
      source: sourceOf(body, storedIn(state)),
      references,
      metadata,
      ruleSet,
      normalizes,
    });
  }

  function compare(
    state: SchemaState,
    subject: string,
    body: SchemaBody,
    versions: readonly SubjectVersion[],
  ): Promise<Verdict> {
    const find = storedIn(state);
    return thread.call('compare', {
      source: sourceOf(body, find),
      level: rules.levelOf(state, subject),
      versions: versions.map(({ version, id }) => ({ version, source: sourceOf(state.schemas.get(id)!, find) })),
    });
  }

  /** Undefined if the subject has changed since `state`. */
  async function tryToRegister(
    call: Call,
    state: SchemaState,
    given: SchemaBody,
    isNew: boolean,
  ): Promise<VersionJson | undefined> {
    const { subject, caller } = call;
    const body = resolve(call, state, given);
    const schema = await digest(call, state, body);
    const { id, version } = body;
    const known = rules.findVersion(state, state.liveVersions(subject), schema, 'exact');
    if (known !== undefined && (id ?? known.id) === known.id && (version ?? known.version) === known.version) {
      return versionJson(state, known);
    }
    if (!isNew) return undefined;
    rules.refuseIfReadOnly(state, subject);
    if (rules.modeOf(state, subject) !== 'IMPORT') await refuseIfIncompatible(state, subject, body);
    const premises = rules.premisesOf(state, subject, schema);
    const request = {
      kind: 'register',
      subject,
      schema,
      premises,
      id,
      version,
      reusesIds: call.flag('force'),
    } as const;
    const { version: added } = await registry.change(request, caller, { subject });
    // Another client may have deleted it already.
    return added && registry.local.schemas.has(added.id) ? versionJson(registry.local, added) : undefined;
  }

  async function refuseIfIncompatible(state: SchemaState, subject: string, body: SchemaBody): Promise<void> {
    const gone = body.references.find((each) => state.versionOf(each.subject, each.version)!.isDeleted);
    if (gone !== undefined) {
      throw new RegistryError(
        REGISTRY_ERROR.invalidSchema,
        `The reference ${gone.name} names a deleted version of subject ${gone.subject}`,
      );
    }
    const versions = rules.versionsToCompare(state, subject);
    const { problems } = versions.length === 0 ? { problems: [] } : await compare(state, subject, body, versions);
    if (problems.length === 0) return;
    const start = `Schema being registered is incompatible with an earlier schema for subject "${subject}"`;
    throw new RegistryError(
      REGISTRY_ERROR.incompatible,
      `${start} (${rules.levelOf(state, subject)}): ${problems.join('; ')}`,
    );
  }

  async function register(call: Call): Promise<VersionJson> {
    const subject = call.subjectFor(TOPIC.write);
    const body = await thread.call('readSchemaBody', await call.body());
    const known = await registry.evenWithoutQuorum(async (state, isCurrent) => {
      const found = await tryToRegister(call, state, body, false);
      if (found === undefined && !isCurrent) throw noQuorum();
      return found;
    });
    return (
      known ??
      registry.inTurn(subject, async () => {
        for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
          const added = await tryToRegister(call, await registry.current(), body, true);
          if (added !== undefined) return added;
        }
        throw new RegistryError(REGISTRY_ERROR.unavailable, `Subject ${subject} keeps changing. Try again`);
      })
    );
  }

  async function lookUp(call: Call): Promise<VersionJson> {
    const subject = call.subjectFor();
    const body = await thread.call('readSchemaBody', await call.body());
    return registry.evenWithoutQuorum(async (state) => {
      const versions = versionsOf(state, subject, call.flag('deleted'));
      const schema = await digest(call, state, resolve(call, state, body));
      const found =
        rules.findVersion(state, versions, schema, 'exact') ?? rules.findVersion(state, versions, schema, 'loose');
      if (found === undefined) throw noSchema();
      return inFormat(registry, call, state, versionJson(state, found));
    });
  }

  async function check(call: Call): Promise<CompatibilityJson> {
    const subject = call.subjectFor();
    const wanted = call.parts.version === undefined ? undefined : call.version;
    const given = await thread.call('readSchemaBody', await call.body());
    const state = await registry.current();
    const body = resolve(call, state, given);
    const live = state.liveVersions(subject);
    const named = wanted === 'latest' ? live.slice(-1) : wanted && [versionIn(live, wanted)];
    // Without a version, the question is whether a registration would pass, and that of a known schema always does.
    const isKnown = !named && rules.findVersion(state, live, await digest(call, state, body), 'exact') !== undefined;
    const isFree = isKnown || rules.levelOf(state, subject) === 'NONE';
    const { problems, warnings } = await compare(
      state,
      subject,
      body,
      isFree ? [] : named || rules.versionsToCompare(state, subject),
    );
    return { is_compatible: problems.length === 0, ...(call.flag('verbose') && { messages: problems, warnings }) };
  }

  async function remove(call: Call): Promise<number[]> {
    const subject = call.subjectFor(TOPIC.delete);
    const wanted = call.parts.version === undefined ? undefined : call.version;
    const isPermanent = call.flag('permanent');
    const all = versionsOf(await registry.current(), subject, true);
    const live = all.filter(({ isDeleted }) => !isDeleted);
    const among = isPermanent || live.length === 0 ? all : live;
    const versions = wanted === undefined ? among : [versionIn(wanted === 'latest' ? among : all, wanted)];
    const what =
      wanted === undefined ? `Subject '${subject}'` : `Version ${versions[0]!.version} of subject '${subject}'`;
    if (isPermanent && versions.some(({ isDeleted }) => !isDeleted)) {
      const code = wanted === undefined ? REGISTRY_ERROR.subjectNotSoftDeleted : REGISTRY_ERROR.versionNotSoftDeleted;
      throw new RegistryError(code, `${what} must be soft-deleted before it is deleted permanently`);
    }
    if (!isPermanent && versions[0]!.isDeleted) {
      const code = wanted === undefined ? REGISTRY_ERROR.subjectSoftDeleted : REGISTRY_ERROR.versionSoftDeleted;
      throw new RegistryError(code, `${what} is soft-deleted already. Add permanent=true to delete it permanently`);
    }
    const numbers = versions.map(({ version }) => version);
    await registry.change({ kind: 'delete', subject, versions, isPermanent }, call.caller, {
      subject,
      versions: numbers,
      isPermanent,
    });
    return numbers;
  }

  async function importPart(call: Call): Promise<ImportJson> {
    call.need(CLUSTER.alter);
    const { versions: given, settings, nextId } = await thread.call('readImportBody', await call.body());
    const stored = storedIn(await registry.current());
    const own = new Map(given.map(({ subject, version, schema }) => [`${version} ${subject}`, schema]));
    const find: typeof stored = (reference) =>
      own.get(`${reference.version} ${reference.subject}`) ?? stored(reference);
    const digests = await thread.call(
      'digestImported',
      given.map(({ schema }) => ({ ...schema, text: '', source: sourceOf(schema, find) })),
    );
    const versions = given.map(({ guid, ...version }, at) => ({
      ...version,
      schema: { ...digests[at]!.schema, ...(guid && { guid }) },
    }));
    const request = {
      kind: 'import',
      versions,
      settings,
      nextId,
      reusesIds: call.flag('force'),
      isDryRun: call.flag('dryRun'),
    } as const;
    const { added = 0 } = await registry.change(request, call.caller, { versions: versions.length });
    // In a dry run, the references from earlier parts are not there yet.
    const warnings = given.flatMap(({ subject, version, schema }, at) => {
      const { problem } = digests[at]!;
      return problem === undefined || !schema.references.every(find)
        ? []
        : `Version ${version} of subject ${subject} cannot be parsed: ${problem}`;
    });
    return { added, warnings };
  }

  return [
    ['POST /subjects/:subject/versions', register],
    ['POST /subjects/:subject', lookUp],
    ['POST /compatibility/subjects/:subject/versions', check],
    ['POST /compatibility/subjects/:subject/versions/:version', check],
    ['DELETE /subjects/:subject', remove],
    ['DELETE /subjects/:subject/versions/:version', async (call) => (await remove(call))[0]],
    ['POST /flotilla/import', importPart],
  ];
}
