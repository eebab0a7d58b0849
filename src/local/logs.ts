/** `logs N`: follows a broker's log. JSON lines are formatted on a terminal and unchanged in a pipe. */
import { existsSync } from 'node:fs';
import { print, printable, style } from '../cli/terminal.ts';
import { ClusterError } from './cluster-error.ts';
import { ClusterFiles } from './cluster-files.ts';
import { followLines } from './follow-lines.ts';

const LINES_BEFORE = 100;

const LEVELS: Readonly<Record<number, readonly [name: string, color: 'dim' | 'green' | 'yellow' | 'red']>> = {
  20: ['debug', 'dim'],
  30: ['info', 'green'],
  40: ['warn', 'yellow'],
  50: ['error', 'red'],
  60: ['fatal', 'red'],
};
/** Fields that are not printed as name=value. */
const HIDDEN = new Set(['level', 'time', 'msg', 'pid', 'hostname', 'v', 'name']);

/** Runs until interrupted or until standard output is closed. */
export async function logs(id: number): Promise<void> {
  const files = ClusterFiles.open(process.env);
  files.checkId(id);
  const path = files.logFile(id);
  if (!existsSync(path)) throw new ClusterError(`Broker ${id} has no log yet`);
  const isTerminal = process.stdout.isTTY === true;
  const ending = new AbortController();
  process.stdout.on('error', () => ending.abort());
  process.on('SIGINT', () => ending.abort());
  for await (const line of followLines(path, LINES_BEFORE, ending.signal)) print(isTerminal ? readable(line) : line);
}

export function readable(line: string): string {
  let fields: Record<string, unknown>;
  try {
    fields = JSON.parse(line) as Record<string, unknown>;
  } catch {
    // Not JSON, such as Node's own output.
    return line;
  }
  const [level, color] = LEVELS[Number(fields.level)] ?? [`${fields.level}`, 'dim'];
  const time = typeof fields.time === 'number' ? new Date(fields.time).toISOString().slice(11, 23) : `${fields.time}`;
  const rest = Object.entries(fields)
    .filter(([name]) => !HIDDEN.has(name))
    .map(([name, value]) => `${name}=${typeof value === 'string' ? value : JSON.stringify(value)}`);
  return `${style('dim', time)} ${style(color, level.padEnd(5))} ${printable(`${fields.msg ?? ''}`)} ${style('dim', printable(rest.join(' ')))}`.trimEnd();
}
