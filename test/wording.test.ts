/** Keeps the manual and the comments in ordinary English, and the comments as narrow as the code. */
import { readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';

const ROOT = new URL('../', import.meta.url);
const BANNED = /\b(anew|whoever|shall|mend(s|ed)?|keeper|dice|can not|the begin|as it comes)\b/i;
/** Add a folder once its comments are rewritten. */
const FOLDERS = ['admin-api', 'bin', 'broker/coordinator', 'raft', 'server', 'std', 'wal'];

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

test.each(FOLDERS)('comments in src/%s fit 120 columns, have no banned word and do not begin with "Of"', (folder) => {
  const lines = filesIn(`src/${folder}`, /(?<!_pb)\.ts$/).flatMap(linesOf);
  const comments = lines.filter(({ text }) => /^\s*(\/\/|\/\*|\* )/.test(text));
  expect(comments).not.toEqual([]);
  expect(comments.filter(({ text }) => text.length > 120 || BANNED.test(text) || /\/(\/|\*\*) Of /.test(text))).toEqual(
    [],
  );
});
