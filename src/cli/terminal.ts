/** Terminal output and prompts: colours, tables and a progress line. */
import { styleText } from 'node:util';
import widthOf from 'fast-string-width';
import { inWrittenOrder, printable } from '../std/printable.ts';

export { printable };

type Style = Parameters<typeof styleText>[0];

export const isTerminal = process.stdout.isTTY === true;
const hasColor = isTerminal && process.env.NO_COLOR === undefined;

/** A colour sequence, or any control character but line feed and tab. */
const CONTROL_SEQUENCE = /[^\P{Cc}\n\t](?:\[\d+m)?/gu;
/** The escape sequences produced by {@link style}. No others reach the terminal. */
const ownSequences = new Set<string>();

export function style(format: Style, text: string): string {
  if (!hasColor) return text;
  for (const sequence of styleText(format, ' ').match(CONTROL_SEQUENCE) ?? []) ownSequences.add(sequence);
  return styleText(format, text);
}

/** Escapes control characters. All output passes through here, and JSON keeps its value. */
export function printableLines(text: string): string {
  return inWrittenOrder(text).replace(CONTROL_SEQUENCE, (found) => {
    if (ownSequences.has(found)) return found;
    // JSON.stringify does not escape DEL and the C1 controls, so their escapes must be valid in a JSON string.
    return found < ' ' ? printable(found) : printable(found).replace('\\x', '\\u00');
  });
}

export function print(text = ''): void {
  progress('');
  process.stdout.write(`${printableLines(text)}\n`);
}

export function printError(text: string): void {
  progress('');
  process.stderr.write(`${printableLines(text)}\n`);
}

/** Reports a failure that does not stop the command, but makes it exit with 1. */
export function printProblem(text: string): void {
  printError(`flotilla: ${text}`);
  process.exitCode = 1;
}

let showsProgress = false;

/** Overwrites the current line of standard error, on a terminal only. An empty text, or any printing, clears it. */
export function progress(text: string): void {
  if ((text === '' && !showsProgress) || !process.stderr.isTTY) return;
  showsProgress = text !== '';
  // A line that wraps cannot be overwritten.
  const line = printable(text).slice(0, (process.stderr.columns || 80) - 1);
  process.stderr.write(`\r\u001b[2K${style('dim', line)}`);
}

export interface Column<Row> {
  readonly title: string;
  readonly align?: 'right';
  text(row: Row): string;
  format?(row: Row): Style | undefined;
}

export function table<Row>(columns: readonly Column<Row>[], rows: readonly Row[]): string {
  const widths = columns.map((column) =>
    Math.max(widthOf(column.title), ...rows.map((row) => widthOf(printable(column.text(row))))),
  );
  const pad = (text: string, i: number): string => {
    const gap = ' '.repeat(widths[i]! - widthOf(text));
    return columns[i]?.align === 'right' ? gap + text : text + gap;
  };
  const lines = [
    style(
      'dim',
      columns
        .map((column, i) => pad(column.title, i))
        .join('  ')
        .trimEnd(),
    ),
  ];
  for (const row of rows) {
    const cells = columns.map((column, i) => {
      const format = column.format?.(row);
      const text = pad(printable(column.text(row)), i);
      return format === undefined ? text : style(format, text);
    });
    lines.push(cells.join('  ').trimEnd());
  }
  return lines.join('\n');
}

export function show<Row>(options: { json: boolean }, rows: readonly Row[], columns: readonly Column<Row>[]): void {
  print(options.json ? JSON.stringify(rows) : table(columns, rows));
}

/** Prints to standard error, on a terminal only. */
export function hint(text: string): void {
  if (isTerminal) printError(style('dim', text));
}

export function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(2)} s`;
}

/** 1 → "broker 1", 1 and 3 → "brokers 1 and 3". */
export function brokers(ids: readonly number[]): string {
  const last = ids.at(-1);
  if (ids.length === 1) return `broker ${last}`;
  return `brokers ${ids.slice(0, -1).join(', ')} and ${last}`;
}

/** Returns true without asking if there is no terminal. */
export async function confirm(question: string): Promise<boolean> {
  if (!isTerminal || process.stdin.isTTY !== true) return true;
  const { createInterface } = await import('node:readline/promises');
  progress('');
  const lines = createInterface({ input: process.stdin, output: process.stdout });
  try {
    return /^y(es)?$/i.test((await lines.question(`${printableLines(question)} [y/N] `)).trim());
  } catch {
    // Ctrl-C or Ctrl-D.
    print();
    return false;
  } finally {
    lines.close();
  }
}

/** Reads a line from the terminal without showing it. */
export async function askSecret(question: string): Promise<string> {
  if (process.stdin.isTTY !== true)
    throw new Error('Cannot prompt for a password without a terminal: use --password-file');
  const { createInterface } = await import('node:readline/promises');
  const { Writable } = await import('node:stream');
  const nowhere = new Writable({ write: (_chunk, _encoding, done) => done() });
  process.stderr.write(question);
  const lines = createInterface({ input: process.stdin, output: nowhere, terminal: true });
  lines.once('SIGINT', () => process.exit(130));
  try {
    return await lines.question('');
  } finally {
    lines.close();
    process.stderr.write('\n');
  }
}
