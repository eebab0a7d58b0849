/** Maps what protobufjs parses to the descriptor that protoc would make. Its own mapping loses imports and maps. */
import { create, type DescMessage, type Message, type MessageShape, type Registry } from '@bufbuild/protobuf';
import { mergeFromText } from '@bufbuild/protobuf/txtpb';
import * as wkt from '@bufbuild/protobuf/wkt';
import { FieldDescriptorProto_Label as Label, FieldDescriptorProto_Type as Type } from '@bufbuild/protobuf/wkt';
import protobuf from 'protobufjs';
import { SchemaError } from '../schema-error.ts';
import { jsonNameOf, type PreparedProto, type ProtoOption } from './prepare-proto.ts';
import { parseDefault, parseString } from './proto-literals.ts';

const FIELD_NUMBER_MAX = 2 ** 29 - 1;
const SCALAR = /^(?:double|float|bool|string|bytes|(?:u?int|sint|s?fixed)(?:32|64))$/;

type Placeholders = Readonly<Record<string, unknown>> | undefined;

export interface DescribedProto {
  readonly proto: wkt.FileDescriptorProto;
  /** Adds the custom options, which need the extensions of this file too. */
  addCustomOptions(registry: Registry): void;
}

export function describeProto(name: string, prepared: PreparedProto, imported: Registry): DescribedProto {
  const describer = new Describer(prepared, imported);
  return { proto: describer.file(name), addCustomOptions: (registry) => describer.addCustomOptions(registry) };
}

class Describer {
  readonly #prepared: PreparedProto;
  readonly #imported: Registry;
  /** This file's messages and enums, by full name. */
  readonly #own = new Map<string, protobuf.ReflectionObject>();
  readonly #custom: ((registry: Registry) => void)[] = [];

  constructor(prepared: PreparedProto, imported: Registry) {
    this.#prepared = prepared;
    this.#imported = imported;
  }

  file(name: string): wkt.FileDescriptorProto {
    const { text, syntax, fileOptions } = this.#prepared;
    const { root, package: packageName = '' } = protobuf.parse(text, { keepCase: true });
    const top = packageName === '' ? root : root.define(packageName);
    this.#collect(top);
    const imports = this.#prepared.imports.filter(({ modifier }) => modifier !== 'option');
    const marked = (wanted: string): number[] => imports.flatMap(({ modifier }, at) => (modifier === wanted ? at : []));
    const edition = wkt.Edition[`EDITION_${syntax}` as 'EDITION_2023'];
    return create(wkt.FileDescriptorProtoSchema, {
      name,
      ...(packageName === '' ? {} : { package: packageName }),
      ...(syntax === 'proto2' ? {} : edition === undefined ? { syntax } : { syntax: 'editions', edition }),
      dependency: imports.map((each) => each.name),
      publicDependency: marked('public'),
      weakDependency: marked('weak'),
      messageType: childrenOf(top, protobuf.Type).map((type) => this.#message(type)),
      enumType: childrenOf(top, protobuf.Enum).map((type) => this.#enum(type)),
      service: childrenOf(top, protobuf.Service).map((service) => this.#service(service)),
      extension: childrenOf(top, protobuf.Field).map((field) => this.#field(field, top)),
      ...this.#options(wkt.FileOptionsSchema, fileOptions, top),
    });
  }

  addCustomOptions(registry: Registry): void {
    for (const add of this.#custom) add(registry);
  }

  #collect(scope: protobuf.NamespaceBase): void {
    for (const type of scope.nestedArray) {
      if (type instanceof protobuf.Type || type instanceof protobuf.Enum) this.#own.set(type.fullName.slice(1), type);
      if (type instanceof protobuf.Type) this.#collect(type);
    }
  }

  #message(type: protobuf.Type): wkt.DescriptorProto {
    // protobufjs adds the extensions of a message to its fields.
    const fields = type.fieldsArray.filter(({ declaringField }) => declaringField === null);
    const isSynthetic = (oneof: protobuf.OneOf): boolean => oneof.fieldsArray[0]?.options?.proto3_optional === true;
    const oneofs = type.oneofsArray.toSorted((one, other) => Number(isSynthetic(one)) - Number(isSynthetic(other)));
    const ranges = (list: readonly (number[] | string)[] = []): { start: number; end: number }[] =>
      list.flatMap((range) => (typeof range === 'string' ? [] : { start: range[0]!, end: range[1]! + 1 }));
    const described = fields.map((field) =>
      Object.assign(this.#field(field, type), field.partOf ? { oneofIndex: oneofs.indexOf(field.partOf) } : {}),
    );
    // A decoded message would keep the values of both under one key.
    const twins = [...Map.groupBy(described, ({ name }) => jsonNameOf(name)).values()].find(({ length }) => length > 1);
    if (twins !== undefined) {
      const names = twins.map(({ name }) => name).join(' and ');
      throw new SchemaError(`Fields ${names} of ${type.fullName.slice(1)} have the same camel-case name. Rename one`);
    }
    return create(wkt.DescriptorProtoSchema, {
      name: type.name,
      field: described,
      oneofDecl: oneofs.map(({ name, options }) => ({
        name,
        ...this.#options(wkt.OneofOptionsSchema, this.#lifted(options), type),
      })),
      nestedType: childrenOf(type, protobuf.Type).map((nested) => this.#message(nested)),
      enumType: childrenOf(type, protobuf.Enum).map((nested) => this.#enum(nested)),
      extension: childrenOf(type, protobuf.Field).map((field) => this.#field(field, type)),
      extensionRange: ranges(type.extensions),
      reservedRange: ranges(type.reserved),
      reservedName: this.#reservedNames(type),
      ...this.#options(wkt.MessageOptionsSchema, this.#lifted(type.options), type),
    });
  }

  #field(field: protobuf.Field, scope: protobuf.NamespaceBase): wkt.FieldDescriptorProto {
    const where = `Field ${`${scope.fullName}.${field.name}`.slice(1)}`;
    if (field.id < 1 || field.id > FIELD_NUMBER_MAX) {
      throw new SchemaError(`${where} has the number ${field.id}. Use 1 to ${FIELD_NUMBER_MAX}`);
    }
    const type = SCALAR.test(field.type)
      ? { type: Type[field.type.toUpperCase() as 'STRING'] }
      : this.#typeOf(field.type, scope, where);
    const name = type.type === Type.GROUP ? field.name.toLowerCase() : field.name;
    const options = this.#lifted(field.options);
    const isPseudo = ({ path }: ProtoOption): boolean => path[0] === 'default' || path[0] === 'json_name';
    const [fallback, jsonName] = ['default', 'json_name'].map((key) => options.find(({ path }) => path[0] === key));
    if (fallback !== undefined && (field.repeated || type.type === Type.MESSAGE || type.type === Type.GROUP)) {
      throw new SchemaError(`${where} is repeated or a message, so it cannot have a default`);
    }
    const isRequired = (field as { rule?: string }).rule === 'required';
    return create(wkt.FieldDescriptorProtoSchema, {
      name,
      number: field.id,
      label: field.repeated ? Label.REPEATED : isRequired ? Label.REQUIRED : Label.OPTIONAL,
      ...type,
      jsonName: jsonName === undefined ? jsonNameOf(name) : parseString(jsonName.value),
      ...(fallback === undefined ? {} : { defaultValue: parseDefault(type.type, fallback.value) }),
      ...(field.options?.proto3_optional === true ? { proto3Optional: true } : {}),
      ...(field.extend === undefined ? {} : { extendee: this.#typeOf(field.extend, scope, where).typeName }),
      ...this.#options(
        wkt.FieldOptionsSchema,
        options.filter((option) => !isPseudo(option)),
        scope,
      ),
    });
  }

  #enum(type: protobuf.Enum): wkt.EnumDescriptorProto {
    const scope = type.parent!;
    const reserved = type.reserved ?? [];
    if (Object.keys(type.values).length === 0) throw new SchemaError(`Enum ${type.fullName.slice(1)} has no values`);
    return create(wkt.EnumDescriptorProtoSchema, {
      name: type.name,
      value: Object.entries(type.values).map(([name, number]) => ({
        name,
        number,
        ...this.#options(wkt.EnumValueOptionsSchema, this.#lifted(type.valuesOptions?.[name]), scope),
      })),
      reservedRange: reserved.flatMap((each) => (typeof each === 'string' ? [] : { start: each[0]!, end: each[1]! })),
      reservedName: this.#reservedNames(type),
      ...this.#options(wkt.EnumOptionsSchema, this.#lifted(type.options), scope),
    });
  }

  /** Old files have names such as "a, b". A name that needs escapes would change when it is printed and parsed. */
  #reservedNames({ reserved = [], fullName }: protobuf.Type | protobuf.Enum): string[] {
    const names = reserved.filter((each) => typeof each === 'string');
    const odd = names.find((name) => /[^ -~]|["'\\]/.test(name));
    if (odd === undefined) return names;
    throw new SchemaError(`${fullName.slice(1)} reserves ${JSON.stringify(odd)}, which is not a plain name`);
  }

  #service(service: protobuf.Service): wkt.ServiceDescriptorProto {
    return create(wkt.ServiceDescriptorProtoSchema, {
      name: service.name,
      method: service.methodsArray.map(
        ({ name, requestType, responseType, requestStream, responseStream, options }) => ({
          name,
          inputType: this.#typeOf(requestType, service, `Method ${name}`).typeName,
          outputType: this.#typeOf(responseType, service, `Method ${name}`).typeName,
          ...(requestStream === true ? { clientStreaming: true } : {}),
          ...(responseStream === true ? { serverStreaming: true } : {}),
          ...this.#options(wkt.MethodOptionsSchema, this.#lifted(options), service),
        }),
      ),
      ...this.#options(wkt.ServiceOptionsSchema, this.#lifted(service.options), service),
    });
  }

  #typeOf(name: string, scope: protobuf.NamespaceBase, where: string): { type: Type; typeName: string } {
    for (const candidate of candidatesOf(name, scope)) {
      const own = this.#own.get(candidate);
      const kind = own ? (own instanceof protobuf.Enum ? 'enum' : 'message') : this.#imported.get(candidate)?.kind;
      if (kind !== 'enum' && kind !== 'message') continue;
      const isGroup = (own as { group?: boolean } | undefined)?.group === true;
      return { type: kind === 'enum' ? Type.ENUM : isGroup ? Type.GROUP : Type.MESSAGE, typeName: `.${candidate}` };
    }
    throw new SchemaError(`${where} has the unknown type ${name}. Define it, or import its file and add a reference`);
  }

  #lifted(placeholders: Placeholders): ProtoOption[] {
    const numbers = Object.keys(placeholders ?? {}).filter((key) => /^_\d+$/.test(key));
    return numbers.map((key) => this.#prepared.options[Number(key.slice(1))]!);
  }

  #options<Schema extends DescMessage>(
    schema: Schema,
    lifted: readonly ProtoOption[],
    scope: protobuf.NamespaceBase,
  ): { options?: MessageShape<Schema> } {
    if (lifted.length === 0) return {};
    const options = create(schema);
    for (const option of lifted) {
      if (!option.path.some(isCustom)) setOption(schema, options, option, scope, this.#imported);
      else this.#custom.push((registry) => setOption(schema, options, option, scope, registry));
    }
    return { options };
  }
}

/** Like Confluent's registry, it passes over an option that it cannot interpret. The schema's text keeps it. */
function setOption(
  schema: DescMessage,
  target: Message,
  { path, value }: ProtoOption,
  scope: protobuf.NamespaceBase,
  registry: Registry,
): void {
  const extension = (part: string): string | undefined =>
    candidatesOf(part.slice(1, -1), scope).find((name) => registry.getExtension(name) !== undefined);
  const names = path.map((part) => (isCustom(part) ? `[${extension(part)}]` : part));
  try {
    mergeFromText(schema, target, `${names.join(' { ')}: ${value}${' }'.repeat(names.length - 1)}`, { registry });
  } catch {}
}

function isCustom(part: string): boolean {
  return part.startsWith('(');
}

/** The full names that a name can mean, from the innermost scope outwards. */
function candidatesOf(name: string, scope: protobuf.NamespaceBase): string[] {
  if (name.startsWith('.')) return [name.slice(1)];
  const parts = scope.fullName.split('.').slice(1);
  return Array.from({ length: parts.length + 1 }, (_, cut) => [...parts.slice(0, parts.length - cut), name].join('.'));
}

function childrenOf<Child>(scope: protobuf.NamespaceBase, kind: new (...parameters: never[]) => Child): Child[] {
  return scope.nestedArray.filter((child) => child instanceof kind) as Child[];
}
