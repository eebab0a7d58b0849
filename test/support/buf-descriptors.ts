/** Compares the registry's descriptors with those of `buf build`. */
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { createFileRegistry, type FileRegistry, fromBinary, toBinary, toJson } from '@bufbuild/protobuf';
import { type FileDescriptorProto, FileDescriptorProtoSchema, FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt';
import { parseProto } from '../../src/schemas/protobuf/parse-proto.ts';

const BUF = join(import.meta.dirname, '../../node_modules/.bin/buf');

export interface BuiltFiles {
  readonly registry: FileRegistry;
  /** The files in the folder. */
  readonly own: string[];
}

export function descriptorsOfBuf(folder: string): BuiltFiles {
  const flags = ['--as-file-descriptor-set', '--exclude-source-info', '-o', '-'];
  const set = fromBinary(
    FileDescriptorSetSchema,
    execFileSync(BUF, ['build', ...flags], { cwd: folder, maxBuffer: 2 ** 30 }),
  );
  return {
    registry: createFileRegistry(set),
    own: set.file.map(({ name }) => name).filter((name) => existsSync(join(folder, name))),
  };
}

/** Parses the file's text, and buf's descriptor, which is printed and then parsed. */
export function differencesFromBuf(folder: string, { registry, own }: BuiltFiles, name: string): string[] {
  const { proto, dependencies } = registry.getFile(name)!;
  const used = new Set(dependencies);
  for (const file of used) for (const next of file.dependencies) used.add(next);
  const textOf = (file: string) => readFileSync(join(folder, file), 'utf8');
  const imports = [...used]
    .map((file) => file.proto.name)
    .filter((file) => own.includes(file))
    .map((file) => ({ name: file, text: textOf(file) }));
  // An empty block of options means the same as none.
  const comparable = (file: FileDescriptorProto) =>
    JSON.parse(JSON.stringify(toJson(FileDescriptorProtoSchema, { ...file, name }, { registry })), (key, value) =>
      key === 'options' && Object.keys(value).length === 0 ? undefined : value,
    );
  const forms = {
    text: textOf(name),
    descriptor: Buffer.from(toBinary(FileDescriptorProtoSchema, proto)).toString('base64'),
  };
  return Object.entries(forms).flatMap(([form, text]) => {
    try {
      return differences(
        comparable(parseProto({ text, imports }).file.proto),
        comparable(proto),
        `${name} as ${form}: `,
      );
    } catch (error) {
      return `${name} as ${form}: ${error}`;
    }
  });
}

function differences(ours: unknown, theirs: unknown, path: string): string[] {
  if (isDeepStrictEqual(ours, theirs)) return [];
  if (!(ours instanceof Object && theirs instanceof Object))
    return [`${path} is ${JSON.stringify(ours)}, not ${JSON.stringify(theirs)}`];
  return Object.keys({ ...ours, ...theirs }).flatMap((key) =>
    differences(Reflect.get(ours, key), Reflect.get(theirs, key), `${path}/${key}`),
  );
}
