import { mkdirSync, mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { dataDirectory } from './data-directory.ts';

describe('dataDirectory()', () => {
  const before = process.cwd();
  let directory: string;
  beforeEach(() => {
    directory = realpathSync(mkdtempSync(join(tmpdir(), 'flotilla-directory-')));
    process.chdir(directory);
  });
  afterEach(() => {
    process.chdir(before);
    rmSync(directory, { recursive: true });
  });

  it('expands ~ and resolves relative paths against the working directory', () => {
    expect(dataDirectory('~/data')).toBe(join(homedir(), 'data'));
    expect(dataDirectory('~')).toBe(homedir());
    expect(dataDirectory('data')).toBe(join(directory, 'data'));
  });

  it.each(['~somebody/data', '$HOME/data', '"/data"'])('rejects the shell syntax in %s', (text) => {
    expect(() => dataDirectory(text)).toThrow(`Property log.dirs=${text} is not allowed`);
  });

  it('finds the data where an earlier version put it', () => {
    for (const text of ['~/data', '$HOME/data']) {
      mkdirSync(join(directory, text), { recursive: true });
      expect(dataDirectory(text)).toBe(join(directory, text));
    }
  });
});
