/**
 * The steps in which the schema registry's state changes, and their format. A command holds the edits of one change,
 * and a checkpoint those that build the whole state. No rule is checked and no schema is parsed when they are applied,
 * so a later release with other rules still reaches the same state.
 */
import type { ByteReader } from '../../../kafka-protocol/byte-reader.ts';
import type { ByteWriter } from '../../../kafka-protocol/byte-writer.ts';
import { assert } from '../../../std/assert.ts';
import type { CompatibilityLevel, RegistryMode, SchemaReference, SchemaType } from '../../../std/schema-source.ts';
import { readList, writeList } from '../metadata/list-codec.ts';

/** A schema without its id. */
export interface SchemaContent<Text = Uint8Array> {
  readonly type: SchemaType;
  /** Deflated. */
  readonly text: Text;
  readonly references: readonly SchemaReference[];
  /** JSON text, or empty. */
  readonly metadata: string;
  readonly ruleSet: string;
  readonly guid: string;
  /** Hashes of the type, the references and the two forms of the text in `SchemaTexts`. */
  readonly exact: string;
  readonly loose: string;
}

export interface StoredSchema extends SchemaContent {
  readonly id: number;
}

export interface SubjectVersion {
  readonly subject: string;
  readonly version: number;
  readonly id: number;
  /** Soft-deleted. */
  readonly isDeleted: boolean;
}

export interface RegistrySettings {
  readonly compatibility?: CompatibilityLevel | undefined;
  readonly normalize?: boolean | undefined;
  readonly mode?: RegistryMode | undefined;
}

export type SchemaEdit =
  | { readonly op: 'schema'; readonly schema: StoredSchema }
  /** Deletes a schema, and remembers what its id meant. */
  | { readonly op: 'retire'; readonly id: number; readonly exact: string }
  | { readonly op: 'version'; readonly version: SubjectVersion }
  | { readonly op: 'removeVersion'; readonly subject: string; readonly version: number }
  /** Replaces all settings of a subject. The empty subject has the global ones. */
  | { readonly op: 'settings'; readonly subject: string; readonly settings: RegistrySettings }
  /** Never lowers it. */
  | { readonly op: 'nextId'; readonly nextId: number };

/** Stored by position. */
const OPS = ['schema', 'retire', 'version', 'removeVersion', 'settings', 'nextId'] as const;

export function writeEdits(writer: ByteWriter, edits: readonly SchemaEdit[]): void {
  const strings = (...texts: string[]): void => {
    for (const text of texts) writer.compactString(text);
  };
  writeList(writer, edits, (edit) => {
    writer.int8(OPS.indexOf(edit.op));
    switch (edit.op) {
      case 'schema': {
        const { id, type, guid, exact, loose, metadata, ruleSet, references, text } = edit.schema;
        writer.int32(id);
        strings(type, guid, exact, loose, metadata, ruleSet);
        writeList(writer, references, ({ name, subject, version }) => {
          strings(name, subject);
          writer.int32(version);
        });
        writer.int32(text.length);
        return writer.raw(text);
      }
      case 'retire':
        writer.int32(edit.id);
        return strings(edit.exact);
      case 'version':
        strings(edit.version.subject);
        writer.int32(edit.version.version);
        writer.int32(edit.version.id);
        return writer.bool(edit.version.isDeleted);
      case 'removeVersion':
        strings(edit.subject);
        return writer.int32(edit.version);
      case 'settings': {
        const { compatibility = '', normalize = '', mode = '' } = edit.settings;
        return strings(edit.subject, compatibility, `${normalize}`, mode);
      }
      case 'nextId':
        return writer.int64(edit.nextId);
    }
  });
}

export function readEdits(reader: ByteReader): SchemaEdit[] {
  const text = (): string => reader.compactString();
  return readList(reader, (): SchemaEdit => {
    const op = OPS[reader.int8()];
    assert(op !== undefined, 'An edit of the schema registry is not known to this version');
    switch (op) {
      case 'schema': {
        const schema: StoredSchema = {
          id: reader.int32(),
          type: text() as SchemaType,
          guid: text(),
          exact: text(),
          loose: text(),
          metadata: text(),
          ruleSet: text(),
          references: readList(reader, () => ({ name: text(), subject: text(), version: reader.int32() })),
          // A copy, because a view would keep the whole message or checkpoint in memory.
          text: new Uint8Array(reader.view(reader.int32())),
        };
        return { op, schema };
      }
      case 'retire':
        return { op, id: reader.int32(), exact: text() };
      case 'version':
        return {
          op,
          version: { subject: text(), version: reader.int32(), id: reader.int32(), isDeleted: reader.bool() },
        };
      case 'removeVersion':
        return { op, subject: text(), version: reader.int32() };
      case 'settings': {
        const subject = text();
        const compatibility = text();
        const normalize = text();
        const mode = text();
        const settings = {
          ...(compatibility === '' ? {} : { compatibility: compatibility as CompatibilityLevel }),
          ...(normalize === '' ? {} : { normalize: normalize === 'true' }),
          ...(mode === '' ? {} : { mode: mode as RegistryMode }),
        };
        return { op, subject, settings };
      }
      default:
        return { op, nextId: reader.int64() };
    }
  });
}
