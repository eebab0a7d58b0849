import { execFileSync, spawn } from 'node:child_process';
import { closeSync, constants, mkdtempSync, openSync, readFileSync, readSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { LogOutput } from './log-output.ts';

const LINE = `${'x'.repeat(999)}\n`;
const LINES = 5_000;

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'flotilla-log-'));
});
afterEach(() => rmSync(directory, { recursive: true, force: true }));

describe('LogOutput', () => {
  test('drops lines while the pipe is full, and reports the count when it drains', async ({ skip }) => {
    skip(process.platform === 'win32', 'It needs mkfifo');
    const path = join(directory, 'pipe');
    execFileSync('mkfifo', [path]);
    const pipe = openSync(path, constants.O_RDWR | constants.O_NONBLOCK);
    const output = LogOutput.open(pipe);
    for (let i = 0; i < LINES; i++) output.write(LINE);
    expect(output.dropped).toBeGreaterThan(LINES / 2);
    const piece = Buffer.alloc(2 ** 16);
    let text = '';
    while (!text.includes('dropped')) {
      try {
        text += piece.toString('latin1', 0, readSync(pipe, piece));
      } catch {
        await new Promise((resolve) => setTimeout(resolve, 10));
      }
    }
    closeSync(pipe);
    const lines = text.trimEnd().split('\n');
    expect(JSON.parse(lines.at(-1)!)).toMatchObject({ level: 40, lines: output.dropped });
    expect(lines.slice(0, -1)).toEqual(Array.from({ length: LINES - output.dropped }, () => LINE.trimEnd()));
  });

  test("keeps running when the log's disk is full", ({ skip }) => {
    skip(process.platform !== 'linux', 'It needs /dev/full');
    const full = openSync('/dev/full', 'w');
    const output = LogOutput.open(full);
    for (let i = 0; i < LINES; i++) output.write(LINE);
    output.end();
    expect(output.dropped).toBeGreaterThan(LINES / 2);
    closeSync(full);
  });

  test('writes every line to a file at once', () => {
    const path = join(directory, 'log');
    writeFileSync(path, '');
    const file = openSync(path, 'a');
    LogOutput.open(file).write('one\n');
    expect(readFileSync(path, 'utf8')).toBe('one\n');
    closeSync(file);
  });

  test('lets the process exit although stdout is not being read', async () => {
    const module = new URL('./log-output.ts', import.meta.url).href;
    const program = `
      const { LogOutput } = await import('${module}');
      const output = LogOutput.open();
      for (let i = 0; i < ${LINES}; i++) output.write('x'.repeat(999) + '\\n');
      output.end();
      process.exit(output.dropped > 0 ? 7 : 8);`;
    const child = spawn(process.execPath, ['--import', 'tsx', '--input-type=module', '-e', program], {
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    expect(await new Promise((resolve) => child.on('exit', resolve))).toBe(7);
    child.stdout!.destroy();
  });
});
