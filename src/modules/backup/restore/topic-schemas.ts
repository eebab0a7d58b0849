/**
 * Plans the import of a restored topic's schemas. Records carry ids, so a schema is restored under its id or not at
 * all. Nothing that the registry already has is changed.
 */

import type { RestoredSchemas } from '../../../admin-api/restore.ts';
import type { TopicImage } from '../../../broker/cluster/metadata/metadata-image.ts';
import type { Import } from '../../../broker/cluster/schemas/plan-schemas.ts';
import type { SubjectVersion } from '../../../broker/cluster/schemas/schema-edit.ts';
import type { SchemaState } from '../../../broker/cluster/schemas/schema-state.ts';

export interface TopicSchemas extends RestoredSchemas {
  readonly request: Import;
}

interface Registries {
  readonly captured: SchemaState;
  readonly own: SchemaState;
}

/** What follows a topic's name in its subjects: `-key`, `-value`, or a record's name. */
const SUBJECT_SUFFIX = /^-[\w.]+$/;

/** Consumers would decode the topic's records with other schemas. */
export function refuseConflicts({ leftOut }: TopicSchemas): void {
  const [first] = leftOut;
  if (first === undefined) return;
  throw new Error(
    `Schema ${first.id} cannot be restored. ${first.reason}. Restore the topic with --from into a cluster that has no schemas, or leave such schemas out with --skip-schemas`,
  );
}

/** The topic's subjects take its new `name`, because ACLs and serializers find them by it. References keep theirs. */
export function planTopicSchemas(
  { captured, own }: Registries,
  topic: Pick<TopicImage, 'name' | 'configs'>,
  name: string,
): TopicSchemas {
  const versions = new Map<string, Import['versions'][number]>();
  const settings: Import['settings'][number][] = [];
  /** Why each visited schema cannot be restored, or undefined if it can. */
  const problems = new Map<number, string | undefined>();
  const find = (subject: string, version: number): SubjectVersion | undefined =>
    own.versionOf(subject, version) ?? versions.get(`${version} ${subject}`);

  function add(version: SubjectVersion): void {
    const { id: _, text, ...schema } = own.schemas.get(version.id) ?? captured.schemas.get(version.id)!;
    const sent = { ...schema, text: Buffer.from(text).toString('base64') };
    versions.set(`${version.version} ${version.subject}`, { ...version, schema: sent });
  }

  /** Adds the versions that the schema refers to. Returns false if it cannot be restored. */
  function prepare(id: number): boolean {
    if (!problems.has(id)) problems.set(id, addReferences(id));
    return problems.get(id) === undefined;
  }

  function addReferences(id: number): string | undefined {
    const { exact, references } = captured.schemas.get(id)!;
    if ((own.schemas.get(id)?.exact ?? exact) !== exact) {
      return 'Its id means another schema in this cluster, so consumers may misread records that use it';
    }
    if ((own.retired.get(id) ?? exact) !== exact) return 'Its id meant another schema in this cluster';
    for (const { subject, version } of references) {
      const wanted = captured.versionOf(subject, version)!;
      const present = find(subject, version);
      const refers = `It refers to version ${version} of subject ${subject}`;
      if (present === undefined) {
        if (!prepare(wanted.id)) return `${refers}, which cannot be restored`;
        add(wanted);
      } else if (!isSame(present.id, wanted.id)) return `${refers}, which is another schema in this cluster`;
    }
    return undefined;
  }

  /** A hash covers only the names of references, so their schemas are compared too. */
  function isSame(presentId: number, capturedId: number): boolean {
    const present = own.schemas.get(presentId);
    if (present === undefined) return presentId === capturedId;
    return (
      present.exact === captured.schemas.get(capturedId)!.exact &&
      present.references.every(({ subject, version }) =>
        isSame(own.versionOf(subject, version)!.id, captured.versionOf(subject, version)!.id),
      )
    );
  }

  for (const [source, all] of captured.subjects) {
    const suffix = source.slice(topic.name.length);
    const subjects = new Set<string>();
    if (source.startsWith(topic.name) && SUBJECT_SUFFIX.test(suffix)) subjects.add(name + suffix);
    if (source === topic.configs.get('iceberg.schema.subject')) subjects.add(source);
    for (const subject of subjects) {
      const present = own.subjects.get(subject) ?? [];
      // A soft-deleted version is served by its id, but changes neither the latest version nor compatibility checks.
      const isInUse = own.liveVersions(subject).length > 0;
      let lastNumber = Math.max(all.at(-1)!.version, present.at(-1)?.version ?? 0);
      for (const { id, version, isDeleted } of all) {
        if (!prepare(id) || find(subject, version)?.id === id || present.some((each) => each.id === id)) continue;
        const number = find(subject, version) === undefined ? version : ++lastNumber;
        add({ subject, id, version: number, isDeleted: isDeleted || isInUse });
      }
      const set = captured.settings.get(source);
      if (set !== undefined && present.length === 0 && !own.settings.has(subject)) settings.push([subject, set]);
    }
  }
  // An id that is left out must not come to mean another schema later.
  const nextId = [...problems.keys()].reduce((next, id) => Math.max(next, id + 1), 0);
  return {
    request: { kind: 'import', versions: [...versions.values()], settings, nextId, reusesIds: false, isDryRun: false },
    subjects: [...new Set(Array.from(versions.values(), ({ subject }) => subject))].sort(),
    leftOut: [...problems].flatMap(([id, reason]) => (reason === undefined ? [] : { id, reason })),
  };
}
