import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { buildCommit } from './build-commit.ts';

test('a build carries the commit of its own repository, if there is one', () => {
  const root = mkdtempSync(join(tmpdir(), 'flotilla-commit-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const git = (words: string): string =>
    execFileSync('git', words.split(' '), {
      cwd: root,
      env: { PATH: process.env.PATH },
      encoding: 'utf8',
      stdio: 'pipe',
    });
  expect(buildCommit(root)).toBe('');
  git('init');
  expect(buildCommit(root)).toBe('');
  git('-c user.name=Test -c user.email=test@example.com commit --allow-empty -m First');
  const commit = git('rev-parse --short=12 HEAD').trim();
  expect(buildCommit(root)).toBe(commit);
  mkdirSync(join(root, 'src'));
  writeFileSync(join(root, 'src/new.ts'), '');
  expect(buildCommit(root)).toBe(`${commit}-dirty`);
  expect(buildCommit(join(root, 'src'))).toBe('');
});

test('a given commit takes precedence, and must be a hash', () => {
  expect(buildCommit('.', '0123456789abcdef')).toBe('0123456789ab');
  for (const given of ['0123456', 'the-main-branch']) expect(() => buildCommit('.', given)).toThrow('FLOTILLA_COMMIT');
});
