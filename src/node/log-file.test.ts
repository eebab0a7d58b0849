import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { LogFile } from './log-file.ts';

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'flotilla-log-file-'));
});
afterEach(() => rmSync(directory, { recursive: true, force: true }));

describe('LogFile', () => {
  test('appends to an owner-only file, and starts a new one on reopen', () => {
    const path = join(directory, 'audit.log');
    const file = new LogFile(path);
    file.write('one\n');
    renameSync(path, `${path}.1`);
    file.write('two\n');
    file.reopen();
    file.write('three\n');
    file.end();
    expect(readFileSync(`${path}.1`, 'utf8')).toBe('one\ntwo\n');
    expect(readFileSync(path, 'utf8')).toBe('three\n');
    expect(statSync(path).mode & 0o777).toBe(0o600);
  });

  test('keeps the old file if reopening fails', () => {
    const folder = join(directory, 'logs');
    mkdirSync(folder);
    const file = new LogFile(join(folder, 'audit.log'));
    renameSync(folder, `${folder}.old`);
    expect(() => file.reopen()).toThrow('ENOENT');
    file.write('one\n');
    file.end();
    expect(readFileSync(join(`${folder}.old`, 'audit.log'), 'utf8')).toBe('one\n');
  });

  test('rejects a pipe, which could block', ({ skip }) => {
    skip(process.platform === 'win32', 'It needs mkfifo');
    const path = join(directory, 'pipe');
    execFileSync('mkfifo', [path]);
    expect(() => new LogFile(path)).toThrow('ENXIO');
  });
});
