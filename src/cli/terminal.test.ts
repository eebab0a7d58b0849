import { expect, it, onTestFinished, vi } from 'vitest';
import { print, printError, progress, table } from './terminal.ts';

function written(stream: NodeJS.WriteStream, action: () => void): string {
  const write = vi.spyOn(stream, 'write').mockReturnValue(true);
  onTestFinished(() => write.mockRestore());
  action();
  return write.mock.calls.map(([text]) => text).join('');
}

it('prints no control character but line feed and tab', () => {
  const [text, shown] = ['a\u001b[8m\u001b]0;b\u0007\r\u009b\n\tc', 'a\\x1b[8m\\x1b]0;b\\x07\\r\\u009b\n\tc\n'];
  expect(written(process.stdout, () => print(text))).toBe(shown);
  expect(written(process.stderr, () => printError(text))).toBe(shown);
});

it('aligns columns by the width of their text on a terminal', () => {
  const columns = ['KEY', 'AGAIN'].map((title) => ({ title, text: (row: string) => row }));
  const lines = table(columns, ['注文番号', 'zoe\u0308']).split('\n');
  expect(lines).toEqual(['KEY       AGAIN', '注文番号  注文番号', 'zoe\u0308       zoe\u0308']);
});

it('escapes JSON without changing its value', () => {
  const name = 'a\u001b\u007f\u009b[1m';
  const line = written(process.stdout, () => print(JSON.stringify({ name })));
  expect(line.trimEnd()).not.toMatch(/\p{Cc}/u);
  expect(JSON.parse(line)).toEqual({ name });
});

it('shows progress only if standard error is a terminal, within one line, and clears it before printing', () => {
  const { isTTY, columns } = process.stderr;
  onTestFinished(() => void Object.assign(process.stderr, { isTTY, columns }));
  const shown = written(process.stderr, () => {
    for (const isTTY of [false, true]) {
      Object.assign(process.stderr, { isTTY, columns: 5 });
      progress('Working');
      printError('Done');
    }
  });
  expect(shown).toBe('Done\n\r\u001b[2KWork\r\u001b[2KDone\n');
});
