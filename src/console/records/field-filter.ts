/** Conditions on the fields of JSON values. Fields stay raw JSON text, so that 64-bit integers compare exactly. */
import { textOf } from '../../client/bytes-as-text.ts';
import { partsOf } from '../../client/json-parts.ts';
import { isJson } from '../../std/is-json.ts';

const STRING = /"(?:[^"\\]|\\.)*"/.source;
/** The trailing comma allows for a line that was copied from indented JSON. */
const CONDITION = new RegExp(
  `\\s*(${STRING}|[^\\s"=!<>:&|]+)(?:\\s*([=!<>]=|[=<>:])\\s*(${STRING}|[^\\s"'=<>&|,{[]+),?)?(?:\\s+(?:and|&&)\\s+|$)`,
  'giy',
);
const NUMBER = /^-?(0|[1-9]\d*)(\.\d+)?(e[+-]?\d+)?$/i;
/** Parsing a longer one would be slow. */
const INTEGER = /^-?\d{1,100}$/;
/** The results of `compare` that satisfy an operator. All other operators mean equality. */
const ORDERS: Readonly<Record<string, readonly number[]>> = { '<': [-1], '<=': [-1, 0], '>': [1], '>=': [0, 1] };

/** Throws if the expression is invalid. */
export function fieldFilter(expression: string): (value: Uint8Array | null) => boolean {
  const matches = [...expression.trim().matchAll(CONDITION)];
  const hasBadString = matches.some((match) => match.slice(1).some((part) => part?.startsWith('"') && !isJson(part)));
  if (hasBadString || matches.map(([whole]) => whole).join('') !== expression.trim()) {
    throw new Error(
      'JSON field: Enter conditions such as customer.id = 7 and status != "on hold". The operators are =, !=, <, <=, > and >=',
    );
  }
  const conditions = matches.map(([, path = '', operator, wanted = '']) => conditionOf(path, operator, wanted));
  return (value) => {
    const json = (value && textOf(value)?.trim()) ?? '';
    return /^[[{]/.test(json) && isJson(json) && conditions.every((holds) => holds(json));
  };
}

function conditionOf(name: string, operator: string | undefined, wanted: string): (json: string) => boolean {
  const path = name.startsWith('"') ? unquoted(name) : name.replace(/\[(\d+)\]/g, '.$1').replace(/^\$?\./, '');
  return (json) => {
    const fields = fieldsAt(json, path);
    if (operator === undefined || fields.length === 0) return fields.length > 0;
    const orders = fields
      .flatMap((field) => (field.startsWith('[') ? partsOf(field) : field))
      .map((each) => compare(each, wanted));
    return operator === '!=' ? !orders.includes(0) : (ORDERS[operator] ?? [0]).some((order) => orders.includes(order));
  };
}

/** A name may contain dots. A path leads through an array by an index, or else through each of its objects. */
function fieldsAt(json: string, path: string): string[] {
  if (!/^[[{]/.test(json)) return [];
  const within = (name: string, field: string): string[] => {
    if (name === path) return [field];
    return path.startsWith(`${name}.`) ? fieldsAt(field, path.slice(name.length + 1)) : [];
  };
  const parts = partsOf(json);
  if (json.startsWith('{'))
    return parts.flatMap((part, i) => (i % 2 === 0 ? within(unquoted(part), parts[i + 1]!) : []));
  if (/^\d+(\.|$)/.test(path)) return parts.flatMap((part, i) => within(`${i}`, part));
  return parts.flatMap((part) => (part.startsWith('{') ? fieldsAt(part, path) : []));
}

/** The sign of the difference, or NaN if the two have no order. */
function compare(field: string, wanted: string): number {
  const text = unquoted(field);
  if (NUMBER.test(wanted)) {
    if (!NUMBER.test(text)) return Number.NaN;
    const areIntegers = INTEGER.test(text) && INTEGER.test(wanted);
    return Math.sign(areIntegers ? Number(BigInt(text) - BigInt(wanted)) : Number(text) - Number(wanted));
  }
  if (!field.startsWith('"')) return field === wanted ? 0 : Number.NaN;
  return Number(text > unquoted(wanted)) - Number(text < unquoted(wanted));
}

function unquoted(json: string): string {
  return json.startsWith('"') ? JSON.parse(json) : json;
}
