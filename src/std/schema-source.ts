/** What the registry, its clients and the export say about a schema, without the code that parses it. */

export const SCHEMA_TYPES = ['AVRO', 'JSON', 'PROTOBUF'] as const;

export type SchemaType = (typeof SCHEMA_TYPES)[number];

export const SCHEMA_BYTES_MAX = 2 ** 20;
/** Records name an id in four bytes. This is also the highest version. */
export const SCHEMA_ID_MAX = 2 ** 31 - 1;

/** A version of a subject that a schema uses, under the name by which the schema refers to it. */
export interface SchemaReference {
  readonly name: string;
  readonly subject: string;
  readonly version: number;
}

/** A schema with everything that it refers to. */
export interface SchemaSource<Text = string> {
  readonly type: SchemaType;
  readonly text: Text;
  /** Direct and indirect references. Each comes after those that it uses. */
  readonly imports: readonly { readonly name: string; readonly text: Text }[];
}

export const COMPATIBILITY_LEVELS = [
  'NONE',
  'BACKWARD',
  'BACKWARD_TRANSITIVE',
  'FORWARD',
  'FORWARD_TRANSITIVE',
  'FULL',
  'FULL_TRANSITIVE',
] as const;

export type CompatibilityLevel = (typeof COMPATIBILITY_LEVELS)[number];

export const REGISTRY_MODES = ['READWRITE', 'READONLY', 'READONLY_OVERRIDE', 'IMPORT'] as const;

export type RegistryMode = (typeof REGISTRY_MODES)[number];

/** The topic whose permissions a subject has: `orders` for `orders-key` and `orders-value`, otherwise its own name. */
export function topicOfSubject(subject: string): string {
  return subject.replace(/(?<=.)-(?:key|value)$/, '');
}
