/** The schema registry's part of the cluster metadata. Immutable, like the rest. */
import { ByteReader } from '../../../kafka-protocol/byte-reader.ts';
import { ByteWriter } from '../../../kafka-protocol/byte-writer.ts';
import { assert } from '../../../std/assert.ts';
import { type MapDraft, PersistentMap } from '../metadata/persistent-map.ts';
import type { RegistrySettings, SchemaEdit, StoredSchema, SubjectVersion } from './schema-edit.ts';
import { readEdits, writeEdits } from './schema-edit.ts';

/** A restore or a recovery skips at least this many ids, because producers may still use those that it lacks. */
export const SCHEMA_IDS_SKIPPED = 100_000;
/** About what an entry takes besides its texts. */
const ENTRY_BYTES = 32;

interface Fields {
  /** Counts the changes, so that a command applies only to the state that it was planned for. */
  readonly revision: number;
  readonly nextId: number;
  readonly sizeBytes: number;
  readonly schemas: PersistentMap<number, StoredSchema>;
  readonly retired: PersistentMap<number, string>;
  readonly subjects: PersistentMap<string, readonly SubjectVersion[]>;
  readonly settings: PersistentMap<string, RegistrySettings>;
  readonly uses: PersistentMap<number, readonly SubjectVersion[]>;
  /** Ids by each key of {@link keysOf}. */
  readonly index: PersistentMap<string, readonly number[]>;
}

export class SchemaState {
  static readonly EMPTY: SchemaState = new SchemaState({
    revision: 0,
    nextId: 1,
    sizeBytes: 0,
    schemas: PersistentMap.empty(),
    retired: PersistentMap.empty(),
    subjects: PersistentMap.empty(),
    settings: PersistentMap.empty(),
    uses: PersistentMap.empty(),
    index: PersistentMap.empty(),
  });

  readonly revision: number;
  readonly nextId: number;
  /** Roughly that of {@link encode}. */
  readonly sizeBytes: number;
  readonly schemas: ReadonlyMap<number, StoredSchema>;
  /** The `exact` hash of each schema that was deleted permanently. */
  readonly retired: ReadonlyMap<number, string>;
  /** In ascending order, with soft-deleted versions. No list is empty. */
  readonly subjects: ReadonlyMap<string, readonly SubjectVersion[]>;
  /** By subject. The empty subject has the global ones. */
  readonly settings: ReadonlyMap<string, RegistrySettings>;
  readonly #fields: Fields;
  #encoded: Uint8Array | undefined;

  private constructor(fields: Fields) {
    this.#fields = fields;
    this.revision = fields.revision;
    this.nextId = fields.nextId;
    this.sizeBytes = fields.sizeBytes;
    this.schemas = fields.schemas;
    this.retired = fields.retired;
    this.subjects = fields.subjects;
    this.settings = fields.settings;
  }

  static decode(bytes: Uint8Array): SchemaState {
    const reader = new ByteReader(bytes);
    const revision = reader.int64();
    const edits = readEdits(reader);
    assert(reader.remaining === 0, `The schema registry's state has ${reader.remaining} trailing bytes`);
    return SchemaState.EMPTY.withEdits(edits, revision);
  }

  /** Sorted, so that equal states have equal bytes. Cached, because checkpoints are more frequent than changes. */
  encode(): Uint8Array {
    if (this.#encoded !== undefined) return this.#encoded;
    const writer = new ByteWriter(64 * 1024);
    writer.int64(this.revision);
    writeEdits(writer, [
      { op: 'nextId', nextId: this.nextId },
      ...sorted(this.retired).map(([id, exact]) => ({ op: 'retire', id, exact }) as const),
      ...sorted(this.schemas).map(([, schema]) => ({ op: 'schema', schema }) as const),
      ...sorted(this.subjects).flatMap(([, versions]) =>
        versions.map((version) => ({ op: 'version', version }) as const),
      ),
      ...sorted(this.settings).map(([subject, settings]) => ({ op: 'settings', subject, settings }) as const),
    ]);
    this.#encoded = Buffer.concat(writer.finish());
    return this.#encoded;
  }

  versionOf(subject: string, version: number): SubjectVersion | undefined {
    return this.subjects.get(subject)?.findLast((each) => each.version === version);
  }

  /** Without the soft-deleted ones. */
  liveVersions(subject: string): SubjectVersion[] {
    return this.subjects.get(subject)?.filter(({ isDeleted }) => !isDeleted) ?? [];
  }

  /** The versions that have this schema, including soft-deleted ones. */
  usesOf(id: number): readonly SubjectVersion[] {
    return this.#fields.uses.get(id) ?? [];
  }

  withGuid(guid: string): StoredSchema | undefined {
    return this.#found(guid).find((schema) => schema.guid === guid);
  }

  /** They differ in their metadata or rule set, unless an import gave one schema several ids. */
  withExactForm(exact: string): StoredSchema[] {
    return this.#found(exact);
  }

  referringTo({ subject, version }: Pick<SubjectVersion, 'subject' | 'version'>): StoredSchema[] {
    return this.#found(`${version} ${subject}`);
  }

  withNextId(nextId: number): SchemaState {
    return this.withEdits([{ op: 'nextId', nextId }]);
  }

  withEdits(edits: readonly SchemaEdit[], revision = this.revision + 1): SchemaState {
    let { nextId, sizeBytes } = this;
    const schemas = this.#fields.schemas.draft();
    const retired = this.#fields.retired.draft();
    const settings = this.#fields.settings.draft();
    const subjects = new ListDraft(this.#fields.subjects);
    const uses = new ListDraft(this.#fields.uses);
    const index = new ListDraft(this.#fields.index);

    const forget = (id: number): void => {
      const schema = schemas.get(id);
      if (schema !== undefined) {
        sizeBytes -= sizeOf(schema);
        for (const key of keysOf(schema)) index.remove(key, id);
        schemas.delete(id);
      } else if (retired.get(id) !== undefined) {
        sizeBytes -= ENTRY_BYTES;
        retired.delete(id);
      }
    };
    /** Returns the position of the version's number among those of its subject. */
    const removeVersion = (subject: string, version: number): number => {
      const versions = subjects.get(subject);
      if (versions === undefined) return 0;
      const at = versions.findLastIndex((each) => each.version < version) + 1;
      const old = versions[at];
      if (old?.version !== version) return at;
      subjects.remove(subject, old);
      uses.remove(old.id, old);
      sizeBytes -= ENTRY_BYTES + Buffer.byteLength(subject);
      return at;
    };

    for (const edit of edits) {
      switch (edit.op) {
        case 'schema':
          forget(edit.schema.id);
          schemas.set(edit.schema.id, edit.schema);
          for (const key of keysOf(edit.schema)) index.add(key, edit.schema.id);
          sizeBytes += sizeOf(edit.schema);
          nextId = Math.max(nextId, edit.schema.id + 1);
          break;
        case 'retire':
          forget(edit.id);
          retired.set(edit.id, edit.exact);
          sizeBytes += ENTRY_BYTES;
          break;
        case 'version': {
          const { subject, version, id } = edit.version;
          subjects.add(subject, edit.version, removeVersion(subject, version));
          uses.add(id, edit.version);
          sizeBytes += ENTRY_BYTES + Buffer.byteLength(subject);
          break;
        }
        case 'removeVersion':
          removeVersion(edit.subject, edit.version);
          break;
        case 'settings': {
          const isSet = Object.values(edit.settings).some((value) => value !== undefined);
          const change = Number(isSet) - Number(settings.get(edit.subject) !== undefined);
          sizeBytes += change * (ENTRY_BYTES + Buffer.byteLength(edit.subject));
          if (isSet) settings.set(edit.subject, edit.settings);
          else settings.delete(edit.subject);
          break;
        }
        case 'nextId':
          nextId = Math.max(nextId, edit.nextId);
      }
    }
    return new SchemaState({
      revision,
      nextId,
      sizeBytes,
      schemas: schemas.finish(),
      retired: retired.finish(),
      subjects: subjects.finish(),
      settings: settings.finish(),
      uses: uses.finish(),
      index: index.finish(),
    });
  }

  /** By id, because the order in the index depends on whether the state was decoded. */
  #found(key: string): StoredSchema[] {
    return (this.#fields.index.get(key) ?? []).toSorted((one, other) => one - other).map((id) => this.schemas.get(id)!);
  }
}

/** Changes a map of lists, in which no list is empty. Each list is copied once. */
class ListDraft<Key extends string | number, Item> {
  readonly #base: PersistentMap<Key, readonly Item[]>;
  readonly #draft: MapDraft<Key, readonly Item[]>;

  constructor(base: PersistentMap<Key, readonly Item[]>) {
    this.#base = base;
    this.#draft = base.draft();
  }

  get(key: Key): readonly Item[] | undefined {
    return this.#draft.get(key);
  }

  /** By default at the end. */
  add(key: Key, item: Item, at = Number.POSITIVE_INFINITY): void {
    const list = this.#draft.get(key);
    if (list === undefined) this.#draft.set(key, [item]);
    else this.#writable(key, list).splice(at, 0, item);
  }

  remove(key: Key, item: Item): void {
    const list = this.#draft.get(key)!;
    if (list.length === 1) this.#draft.delete(key);
    else this.#writable(key, list).splice(list.lastIndexOf(item), 1);
  }

  finish(): PersistentMap<Key, readonly Item[]> {
    return this.#draft.finish();
  }

  #writable(key: Key, list: readonly Item[]): Item[] {
    const own = list === this.#base.get(key) ? [...list] : (list as Item[]);
    this.#draft.set(key, own);
    return own;
  }
}

/** The three kinds of key have different forms, so they share one index. */
function keysOf({ guid, exact, references }: StoredSchema): readonly string[] {
  if (references.length === 0) return [guid, exact];
  return [guid, exact, ...new Set(references.map(({ subject, version }) => `${version} ${subject}`))];
}

function sizeOf({ text, metadata, ruleSet, references }: StoredSchema): number {
  const names = references.reduce((sum, { name, subject }) => sum + ENTRY_BYTES + Buffer.byteLength(name + subject), 0);
  return 4 * ENTRY_BYTES + text.length + Buffer.byteLength(metadata + ruleSet) + names;
}

function sorted<Key extends string | number, Value>(map: ReadonlyMap<Key, Value>): [Key, Value][] {
  return [...map].sort(([one], [other]) => (one < other ? -1 : 1));
}
