/** Converts between the literals of a .proto file and the strings that descriptors hold. */
import { fromText } from '@bufbuild/protobuf/txtpb';
import {
  BytesValueSchema,
  DoubleValueSchema,
  Int64ValueSchema,
  FieldDescriptorProto_Type as Type,
  UInt64ValueSchema,
} from '@bufbuild/protobuf/wkt';

const ESCAPES: Readonly<Record<string, string>> = { '\n': 'n', '\r': 'r', '\t': 't', '"': '"', "'": "'", '\\': '\\' };

export function parseString(literal: string): string {
  return Buffer.from(fromText(BytesValueSchema, `value: ${literal}`).value).toString();
}

export function stringLiteral(text: string): string {
  return `"${escaped(Buffer.from(text))}"`;
}

/** Throws if the literal is not of that type. */
export function parseDefault(type: Type, literal: string): string {
  const text = `value: ${literal}`;
  switch (type) {
    case Type.STRING:
      return parseString(literal);
    case Type.BYTES:
      return escaped(fromText(BytesValueSchema, text).value);
    case Type.BOOL:
    case Type.ENUM:
      return literal;
    case Type.DOUBLE:
    case Type.FLOAT: {
      const { value } = fromText(DoubleValueSchema, text);
      return Object.is(value, -0) ? '-0' : `${value}`.replace('Infinity', 'inf').replace('NaN', 'nan');
    }
    default:
      return `${fromText(literal.startsWith('-') ? Int64ValueSchema : UInt64ValueSchema, text).value}`;
  }
}

export function defaultLiteral(type: Type, value: string): string {
  if (type === Type.STRING) return stringLiteral(value);
  return type === Type.BYTES ? `"${value}"` : value;
}

function escaped(bytes: Uint8Array): string {
  return Buffer.from(bytes)
    .toString('latin1')
    .replace(/[^ -~]|["'\\]/g, (byte) => `\\${ESCAPES[byte] ?? byte.charCodeAt(0).toString(8).padStart(3, '0')}`);
}
