/** Writes a descriptor as a .proto file that parses to the same descriptor, with nested messages in the same order. */
import { type DescMessage, isFieldSet, type Message, type Registry } from '@bufbuild/protobuf';
import { toText } from '@bufbuild/protobuf/txtpb';
import * as wkt from '@bufbuild/protobuf/wkt';
import { FieldDescriptorProto_Label as Label, FieldDescriptorProto_Type as Type } from '@bufbuild/protobuf/wkt';
import { jsonNameOf } from './prepare-proto.ts';
import { defaultLiteral, stringLiteral } from './proto-literals.ts';

const FIELD_NUMBER_MAX = 2 ** 29 - 1;
const { defaultValue: DEFAULT, oneofIndex: ONEOF } = wkt.FieldDescriptorProtoSchema.field;

type Lines = readonly string[];
type Field = wkt.FieldDescriptorProto;

/** `registry` has the extensions that the file's options use. */
export function printProto(file: wkt.FileDescriptorProto, registry: Registry): string {
  return new Printer(file, registry).file();
}

class Printer {
  readonly #file: wkt.FileDescriptorProto;
  readonly #registry: Registry;

  constructor(file: wkt.FileDescriptorProto, registry: Registry) {
    this.#file = file;
    this.#registry = registry;
  }

  file(): string {
    const file = this.#file;
    const modifierOf = (at: number): string =>
      file.publicDependency.includes(at) ? 'public ' : file.weakDependency.includes(at) ? 'weak ' : '';
    const scope = file.package === '' ? '' : `.${file.package}`;
    const sections: Lines[] = [
      [
        file.syntax === 'editions'
          ? `edition = "${wkt.Edition[file.edition].replace('EDITION_', '')}";`
          : `syntax = "${file.syntax || 'proto2'}";`,
        ...(file.package === '' ? [] : [`package ${file.package};`]),
      ],
      file.dependency.map((name, at) => `import ${modifierOf(at)}${stringLiteral(name)};`),
      this.#statements(wkt.FileOptionsSchema, file.options),
      ...file.messageType.map((message) => this.#message(message, scope)),
      ...file.enumType.map((type) => this.#enum(type)),
      this.#extensions(file.extension),
      ...file.service.map((service) => this.#service(service)),
    ];
    return `${sections.flatMap((lines) => (lines.length === 0 ? [] : lines.join('\n'))).join('\n\n')}\n`;
  }

  #message(message: wkt.DescriptorProto, scope: string): Lines {
    return block(`message ${message.name}`, this.#body(message, `${scope}.${message.name}`));
  }

  #body(message: wkt.DescriptorProto, scope: string): Lines {
    const positions = new Map(message.nestedType.map(({ name }, at) => [`${scope}.${name}`, at]));
    const lines = [...this.#statements(wkt.MessageOptionsSchema, message.options)];
    let printed = 0;
    const printNested = (end: number): void => {
      for (; printed < end; printed++) lines.push(...this.#message(message.nestedType[printed]!, scope));
    };
    const oneofOf = (field: Field): number =>
      isFieldSet(field, ONEOF) && !field.proto3Optional ? field.oneofIndex : -1;
    const oneofs = Map.groupBy(message.field, oneofOf);
    for (const field of message.field) {
      const at = positions.get(field.typeName) ?? -1;
      const nested = message.nestedType[at];
      const oneof = message.oneofDecl[oneofOf(field)];
      if (oneof !== undefined) {
        const members = oneofs.get(field.oneofIndex)!;
        if (members[0] !== field) continue;
        const options = this.#statements(wkt.OneofOptionsSchema, oneof.options);
        lines.push(
          ...block(`oneof ${oneof.name}`, [...options, ...members.map((each) => `${this.#field(each, '')};`)]),
        );
      } else if (nested !== undefined && at >= printed && (field.type === Type.GROUP || isMap(field, nested))) {
        // Such a field declares its message, so the messages before that one must come first.
        printNested(at);
        printed++;
        lines.push(...this.#declaring(field, nested));
      } else lines.push(`${this.#field(field)};`);
    }
    printNested(message.nestedType.length);
    const ranges = (list: readonly { start: number; end: number }[]): string[] =>
      list.map(({ start, end }) => rangeText(start, end - 1, FIELD_NUMBER_MAX));
    return [
      ...lines,
      ...message.enumType.flatMap((type) => this.#enum(type)),
      ...this.#extensions(message.extension),
      ...listed('extensions', ranges(message.extensionRange)),
      ...this.#reserved(ranges(message.reservedRange), message.reservedName),
    ];
  }

  #declaring(field: Field, nested: wkt.DescriptorProto): Lines {
    if (field.type !== Type.GROUP)
      return [`${this.#field(field, '', `map<${nested.field.map(typeText).join(', ')}>`)};`];
    return block(`${this.#label(field)}group ${nested.name} = ${field.number}`, this.#body(nested, field.typeName));
  }

  #field(field: Field, label = this.#label(field), type = typeText(field)): string {
    const hasJsonName = field.jsonName !== '' && field.jsonName !== jsonNameOf(field.name);
    const options = [
      ...(isFieldSet(field, DEFAULT) ? [`default = ${defaultLiteral(field.type, field.defaultValue)}`] : []),
      ...(hasJsonName ? [`json_name = ${stringLiteral(field.jsonName)}`] : []),
      ...this.#options(wkt.FieldOptionsSchema, field.options),
    ];
    return `${label}${type} ${field.name} = ${field.number}${bracketed(options)}`;
  }

  #label({ label, proto3Optional }: Field): string {
    if (label === Label.REPEATED) return 'repeated ';
    if (label === Label.REQUIRED) return 'required ';
    return proto3Optional || ['', 'proto2'].includes(this.#file.syntax) ? 'optional ' : '';
  }

  #extensions(fields: readonly Field[]): Lines {
    return fields.flatMap((field) => block(`extend ${field.extendee}`, [`${this.#field(field)};`]));
  }

  #enum({ name, options, value, reservedRange, reservedName }: wkt.EnumDescriptorProto): Lines {
    return block(`enum ${name}`, [
      ...this.#statements(wkt.EnumOptionsSchema, options),
      ...value.map(
        (each) => `${each.name} = ${each.number}${bracketed(this.#options(wkt.EnumValueOptionsSchema, each.options))};`,
      ),
      ...this.#reserved(
        reservedRange.map(({ start, end }) => rangeText(start, end, 2 ** 31 - 1)),
        reservedName,
      ),
    ]);
  }

  #service({ name, options, method }: wkt.ServiceDescriptorProto): Lines {
    const methods = method.flatMap((each) => {
      const [input, output] = [each.clientStreaming, each.serverStreaming].map((streams) => (streams ? 'stream ' : ''));
      const head = `rpc ${each.name}(${input}${each.inputType}) returns (${output}${each.outputType})`;
      const own = this.#statements(wkt.MethodOptionsSchema, each.options);
      return own.length === 0 ? `${head};` : block(head, own);
    });
    return block(`service ${name}`, [...this.#statements(wkt.ServiceOptionsSchema, options), ...methods]);
  }

  #reserved(ranges: Lines, names: Lines): Lines {
    const literals = this.#file.syntax === 'editions' ? names : names.map(stringLiteral);
    return [...listed('reserved', ranges), ...listed('reserved', literals)];
  }

  #statements(schema: DescMessage, options: Message | undefined): Lines {
    return this.#options(schema, options).map((option) => `option ${option};`);
  }

  /** The text format has one field a line, and indents those of nested messages. */
  #options(schema: DescMessage, options: Message | undefined): Lines {
    const text = options === undefined ? '' : toText(schema, options, { registry: this.#registry });
    return (text.match(/^[^\s}].*(?:\n[ }].*)*/gm) ?? []).map((field) =>
      field
        .replace(/\n */g, ' ')
        .replace(/^(?:\[([\w.]+)\]|(\w+)):? /, (_, custom, own) => `${own ?? `(${custom})`} = `),
    );
  }
}

function isMap({ name, label }: Field, entry: wkt.DescriptorProto): boolean {
  return (
    label === Label.REPEATED && entry.options?.mapEntry === true && entry.name === `${jsonNameOf(`_${name}`)}Entry`
  );
}

function typeText({ type, typeName }: Field): string {
  return typeName === '' ? Type[type].toLowerCase() : typeName;
}

function rangeText(first: number, last: number, max: number): string {
  return first === last ? `${first}` : `${first} to ${last >= max ? 'max' : last}`;
}

function listed(keyword: string, items: Lines): Lines {
  return items.length === 0 ? [] : [`${keyword} ${items.join(', ')};`];
}

function bracketed(options: Lines): string {
  return options.length === 0 ? '' : ` [${options.join(', ')}]`;
}

function block(head: string, lines: Lines): Lines {
  return [`${head} {`, ...lines.map((line) => `  ${line}`), '}'];
}
