/**
 * Rewrites a .proto file into what protobufjs parses without loss, on the same lines. That parser rounds 64-bit values
 * of options, knows few escapes, and forgets which imports are public and where a map stands among nested messages.
 *
 * So options are taken out and replaced by `_NUMBER = 0`, and maps become the entry messages that protoc makes of them.
 */
import { SchemaError } from '../schema-error.ts';

export interface ProtoOption {
  /** `(a.b).c` is `['(a.b)', 'c']`. */
  readonly path: readonly string[];
  /** In Protobuf's text format. */
  readonly value: string;
}

export interface PreparedProto {
  readonly text: string;
  /** By the number in their placeholder. */
  readonly options: readonly ProtoOption[];
  readonly fileOptions: readonly ProtoOption[];
  /** `proto2`, `proto3`, or the year of an edition. */
  readonly syntax: string;
  readonly imports: readonly { readonly name: string; readonly modifier: string }[];
}

const TOKEN =
  /\s+|\/\/.*|\/\*[\s\S]*?(?:\*\/|$)|"[^"\\\n]*(?:\\.[^"\\\n]*)*"|'[^'\\\n]*(?:\\.[^'\\\n]*)*'|[\w.]+|[\s\S]/g;
const BLANK = /^(?:\s|\/\/|\/\*)/;
const MAP_KEY = /^(?:(?:u?int|sint|s?fixed)(?:32|64)|bool|string)$/;

export function prepareProto(source: string): PreparedProto {
  const tokens: string[] = [];
  /** The white space before each token, without comments. */
  const gaps: string[] = [''];
  for (const [token] of source.matchAll(TOKEN)) {
    if (BLANK.test(token)) gaps[tokens.length] += token[0] === '/' ? ` ${token.replace(/[^\n]+/g, '')}` : token;
    else gaps[tokens.push(token)] = '';
  }
  const output = [...tokens];
  const options: ProtoOption[] = [];
  const fileOptions: ProtoOption[] = [];
  const imports: { name: string; modifier: string }[] = [];
  let syntax = 'proto2';

  const invalid = (at: number, what: string): SchemaError =>
    new SchemaError(
      `Line ${
        gaps
          .slice(0, at + 1)
          .join('')
          .split('\n').length
      } has ${what}`,
    );
  const replace = (from: number, to: number, text: string): void => {
    output.fill('', from, to)[from] = text;
  };

  /** Reads the option that starts at `from`, and returns it with the position of the token that ends it. */
  function readOption(from: number): [ProtoOption, number] {
    const equals = tokens.indexOf('=', from);
    let end = equals + 1;
    for (let depth = 0; equals !== -1 && end < tokens.length; end++) {
      if (depth === 0 && ';,]'.includes(tokens[end]!)) break;
      if ('{[<'.includes(tokens[end]!)) depth++;
      else if ('}]>'.includes(tokens[end]!)) depth--;
    }
    const name = tokens.slice(from, equals).join('');
    if (equals === -1 || end === tokens.length || end === equals + 1 || !/^[\w.()]+$/.test(name)) {
      throw invalid(from, 'an option that is not NAME = VALUE');
    }
    const value = tokens.slice(equals + 1, end).map((token, index) => gaps[equals + 1 + index] + token);
    return [{ path: name.match(/\([\w.]*\)|\w+/g) ?? [], value: value.join('').trim() }, end];
  }

  for (let at = 0, depth = 0; at < tokens.length; at++) {
    const token = tokens[at]!;
    const startsStatement = at === 0 || ';{}'.includes(tokens[at - 1]!);
    if (token === '{') depth++;
    else if (token === '}') depth--;
    else if (token === '[') {
      for (let isLast = false; !isLast;) {
        const [option, end] = readOption(at + 1);
        replace(at + 1, end, `_${options.push(option) - 1} = 0`);
        isLast = tokens[end] !== ',';
        at = end;
      }
    } else if (!startsStatement) continue;
    else if (token === 'option') {
      const [option, end] = readOption(at + 1);
      if (depth === 0) fileOptions.push(option);
      const alias = option.path[0] === 'allow_alias' && option.value === 'true' ? '; option allow_alias = true' : '';
      replace(at, end, depth === 0 ? '' : `option _${options.push(option) - 1} = 0${alias}`);
      at = end;
    } else if (token === 'map' && tokens[at + 1] === '<') {
      const [key = '', comma, value, close, name = ''] = tokens.slice(at + 2, at + 7);
      if (!MAP_KEY.test(key) || comma !== ',' || close !== '>') {
        throw invalid(at, 'a map that is not map<KEY, VALUE> with an integer, bool or string as its key');
      }
      const entry = `${jsonNameOf(`_${name}`)}Entry`;
      const label = syntax === 'proto2' ? 'optional' : '';
      const mark = options.push({ path: ['map_entry'], value: 'true' }) - 1;
      const fields = `${label} ${key} key = 1; ${label} ${value} value = 2;`;
      replace(at, at + 6, `message ${entry} { option _${mark} = 0; ${fields} } repeated ${entry} `);
      at += 6;
    } else if (depth === 0 && (token === 'syntax' || token === 'edition')) syntax = unquoted(tokens[at + 2]);
    else if (depth === 0 && token === 'import') {
      const modifier = /^\w+$/.test(tokens[at + 1] ?? '') ? tokens[at + 1]! : '';
      imports.push({ name: unquoted(tokens[at + (modifier === '' ? 1 : 2)]), modifier });
    }
  }
  return { text: output.map((token, at) => gaps[at] + token).join(''), options, fileOptions, syntax, imports };
}

/** protoc's rule: `order_id` becomes `orderId`. */
export function jsonNameOf(name: string): string {
  return name.replace(/_+(.?)/g, (_, letter: string) => letter.toUpperCase());
}

function unquoted(token = ''): string {
  return token.slice(1, -1);
}
