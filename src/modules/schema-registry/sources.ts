/** Collects a schema's references from the registry's state. The texts stay deflated until the thread needs them. */
import { REFERENCES_MAX } from '../../admin-api/registry-client.ts';
import { REGISTRY_ERROR, RegistryError } from '../../admin-api/registry-error.ts';
import type { SchemaState } from '../../broker/cluster/schemas/schema-state.ts';
import type { SchemaReference, SchemaSource, SchemaType } from '../../std/schema-source.ts';

/** Deflated, unless it is a string. */
export type PackedText = string | Uint8Array;

export interface Referring {
  readonly type: SchemaType;
  readonly text: PackedText;
  readonly references: readonly SchemaReference[];
}

export function storedIn(state: SchemaState): (reference: SchemaReference) => Referring | undefined {
  return ({ subject, version }) => state.schemas.get(state.versionOf(subject, version)?.id ?? -1);
}

/** Passes over references that `find` does not know. */
export function sourceOf(
  schema: Referring,
  find: (reference: SchemaReference) => Referring | undefined,
): SchemaSource<PackedText> {
  const imports: { name: string; text: PackedText }[] = [];
  const seen = new Set<string>();
  const follow = ({ references }: Referring): void => {
    for (const reference of references) {
      const { name, subject, version } = reference;
      if (seen.size === seen.add(`${version} ${subject}\n${name}`).size) continue;
      if (seen.size > REFERENCES_MAX) {
        throw new RegistryError(
          REGISTRY_ERROR.invalidSchema,
          `The schema has more than ${REFERENCES_MAX} references, counting indirect ones`,
        );
      }
      const found = find(reference);
      if (found === undefined) continue;
      follow(found);
      imports.push({ name, text: found.text });
    }
  };
  follow(schema);
  return { type: schema.type, text: schema.text, imports };
}

/** Checks the references of a new schema, and replaces the version -1 with the latest. */
export function resolvedReferences(state: SchemaState, { type, references }: Referring): SchemaReference[] {
  return references.map(({ name, subject, version: wanted }) => {
    const found = wanted === -1 ? state.liveVersions(subject).at(-1) : state.versionOf(subject, wanted);
    const invalid = (what: string): RegistryError =>
      new RegistryError(
        REGISTRY_ERROR.invalidSchema,
        `The reference ${name} names version ${wanted} of subject ${subject}, ${what}`,
      );
    if (found === undefined) throw invalid('which does not exist. Register it first');
    if (state.schemas.get(found.id)!.type !== type) throw invalid(`which is not of type ${type}`);
    return { name, subject, version: found.version };
  });
}
