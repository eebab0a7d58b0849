/** Schemas for people to read. JSON is indented as text, so that numbers keep their digits. */
import { diffLines } from 'diff';
import type { SchemaJson } from '../../admin-api/registry-client.ts';
import { isJson } from '../../std/is-json.ts';
import { partsOf } from '../json-parts.ts';

const WIDTH = 100;
const DEPTH_MAX = 40;
const DIFF_TIMEOUT_MS = 500;

export interface DiffLine {
  readonly mark: '+' | '-' | ' ';
  readonly text: string;
}

export function schemaText({ schema, schemaType }: SchemaJson): string {
  return schemaType !== 'PROTOBUF' && isJson(schema) ? indented(schema.trim(), 0) : schema.trimEnd();
}

/** All lines of both. A comma at the end of a line is no difference. */
export function schemaDiff(from: SchemaJson, to: SchemaJson): DiffLine[] {
  const [before, after] = [from, to].map((each) => [...referenceLines(each), ...schemaText(each).split(/\r?\n/)]) as [
    string[],
    string[],
  ];
  const comparable = (lines: readonly string[]): string => lines.map((line) => `${line.replace(/,$/, '')}\n`).join('');
  const changes = diffLines(comparable(before), comparable(after), { timeout: DIFF_TIMEOUT_MS }) ?? [
    { removed: true, added: false, count: before.length },
    { removed: false, added: true, count: after.length },
  ];
  return changes.flatMap(({ added, removed, count }) => {
    const old = added ? [] : before.splice(0, count);
    return (removed ? old : after.splice(0, count)).map(
      (text): DiffLine => ({ mark: added ? '+' : removed ? '-' : ' ', text }),
    );
  });
}

function referenceLines({ references = [] }: SchemaJson): string[] {
  return references.map(({ name, subject, version }) => `// ${name} is version ${version} of ${subject}`);
}

/** A value stays on one line if it fits, unless it is a list of objects or at the top. */
function indented(json: string, depth: number): string {
  if (!/^[[{]/.test(json) || depth > DEPTH_MAX) return json;
  const parts = partsOf(json).map((part) => indented(part, depth + 1));
  const members =
    json[0] === '[' ? parts : parts.flatMap((name, at) => (at % 2 === 0 ? `${name}: ${parts[at + 1]}` : []));
  const line = `${json[0]}${members.join(', ')}${json.at(-1)}`;
  const isTable =
    parts.filter((part) => part.startsWith('{')).length > (json[0] === '[' && !line.includes('"null"') ? 0 : 1);
  if (members.length === 0 || (depth > 0 && !isTable && !line.includes('\n') && line.length + 2 * depth <= WIDTH))
    return line;
  const indent = '  '.repeat(depth);
  return `${json[0]}\n${members.map((member) => `${indent}  ${member}`).join(',\n')}\n${indent}${json.at(-1)}`;
}
