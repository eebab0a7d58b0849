/** Parses a Protobuf schema, given as a .proto file or, as Confluent's clients send it, as a descriptor in base64. */
import type { DescFile, FileRegistry } from '@bufbuild/protobuf';
import { create, createFileRegistry, fromBinary, toBinary } from '@bufbuild/protobuf';
import { FileDescriptorProtoSchema } from '@bufbuild/protobuf/wkt';
import { messageOf } from '../../std/message-of.ts';
import type { SchemaSource } from '../../std/schema-source.ts';
import { NESTING_MAX, tooDeep } from '../exact-json.ts';
import { SchemaError } from '../schema-error.ts';
import { builtInFile } from './built-in-files.ts';
import { describeProto } from './describe-proto.ts';
import { prepareProto } from './prepare-proto.ts';
import { printProto } from './print-proto.ts';

const BASE64 = /^[A-Za-z0-9+/]+={0,2}$/;
/** Confluent's clients expect this name for a schema that no other imports. */
const FILE_NAME = 'default';

export interface ProtoFile {
  readonly file: DescFile;
  /** The file and all that it imports. */
  readonly registry: FileRegistry;
  /** The .proto file: as given, or printed from the descriptor. */
  readonly text: string;
}

export function parseProto({ text, imports }: Pick<SchemaSource, 'text' | 'imports'>): ProtoFile {
  const texts = new Map(imports.map((each) => [each.name, each.text]));
  const loaded = new Map<string, DescFile>();
  const loading = new Set<string>();

  function importsOf(names: readonly string[]): FileRegistry {
    return createFileRegistry(create(FileDescriptorProtoSchema, { dependency: [...names] }), imported);
  }

  function imported(name: string): DescFile {
    const source = loaded.get(name) ?? texts.get(name) ?? builtInFile(name);
    if (source === undefined) throw new SchemaError(`The schema imports ${name}, but has no reference of that name`);
    if (typeof source !== 'string') return source;
    if (loading.has(name)) throw new SchemaError(`${name} imports itself, directly or through other files`);
    if (loading.add(name).size > NESTING_MAX) throw tooDeep('The chain of imports');
    const { file } = load(name, source);
    loading.delete(name);
    loaded.set(name, file);
    return file;
  }

  function load(name: string, given: string): ProtoFile {
    const source = BASE64.test(given) ? printed(name, given) : given;
    const prepared = prepareProto(source);
    const names = prepared.imports.flatMap((each) => (each.modifier === 'option' ? [] : each.name));
    const { proto, addCustomOptions } = describeProto(name, prepared, importsOf(names));
    const registry = createFileRegistry(proto, imported);
    addCustomOptions(registry);
    // This checks the range of every number. Clients ask for this form.
    toBinary(FileDescriptorProtoSchema, proto);
    return { file: registry.getFile(name)!, registry, text: source };
  }

  function printed(name: string, base64: string): string {
    const proto = fromBinary(FileDescriptorProtoSchema, Buffer.from(base64, 'base64'));
    return printProto(proto, createFileRegistry(Object.assign(proto, { name }), imported));
  }

  try {
    return load(FILE_NAME, text);
  } catch (error) {
    if (error instanceof SchemaError) throw error;
    throw new SchemaError(`The schema is not valid Protobuf: ${messageOf(error).slice(0, 300)}`);
  }
}
