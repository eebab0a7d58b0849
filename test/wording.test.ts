/** Keeps the manual and the comments in ordinary English, and the comments as narrow as the code. */
import { readdirSync, readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';

const ROOT = new URL('../', import.meta.url);
const BANNED = /\b(anew|whoever|shall|mend(s|ed)?|keeper|dice|can not|the begin|as it comes)\b/i;

function filesIn(folder: string, pattern: RegExp) {
  const names = readdirSync(new URL(folder, ROOT), { recursive: true, encoding: 'utf8' });
  return names.filter((name) => pattern.test(name)).map((name) => `${folder}/${name}`);
}

function linesOf(file: string) {
  return readFileSync(new URL(file, ROOT), 'utf8')
    .split('\n')
    .map((text) => ({ file, text }));
}

test('the manual has no banned word', () => {
  const lines = ['README.md', 'CONTRIBUTING.md', ...filesIn('docs', /\.md$/)].flatMap(linesOf);
  expect(lines.filter(({ text }) => BANNED.test(text))).toEqual([]);
});

describe.each(['src', 'scripts', 'test'])('in %s', (folder) => {
  const files = filesIn(folder, /(?<!_pb|wording\.test)\.tsx?$/);
  const lines = files.flatMap(linesOf);

  test('comments, messages and test titles have no banned word', () => {
    expect(lines.filter(({ text }) => BANNED.test(text))).toEqual([]);
  });

  test('comments fit 120 columns and do not begin with "Of"', () => {
    const comments = lines.filter(({ text }) => /^\s*(\/\/|\/\*|\* )/.test(text));
    expect(comments).not.toEqual([]);
    expect(comments.filter(({ text }) => text.length > 120 || /\/(\/|\*\*) Of /.test(text))).toEqual([]);
  });
});
