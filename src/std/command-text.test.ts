import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { flotillaCommand } from './command-text.ts';

const NAMES = [
  "it's",
  '$(echo x)',
  '`echo x`',
  'a b;c',
  '*',
  '',
  'a\\',
  "\\'; echo x #",
  'a\nb\u001b[31m\u009b',
  "\n'; echo x #",
  'ü',
];

function wordsSeenBy(shell: string, command: string): string[] {
  return `${execFileSync(shell, ['-c', `flotilla() { printf '%s|' "$@"; }; ${command}`])}`.split('|').slice(0, -1);
}

it('gives a shell every name as one word, in printable text', () => {
  const command = flotillaCommand(...NAMES);
  expect(command).not.toMatch(/\p{Cc}/u);
  expect(wordsSeenBy('bash', command)).toEqual(NAMES);
  expect(wordsSeenBy('sh', command)).toHaveLength(NAMES.length);
});

it('keeps an operand from being taken for a flag', () => {
  const command = (operand: string) => flotillaCommand('topics', 'alter', { operand }, 'a=1', '--partitions', 2);
  expect(command('orders')).toBe('flotilla topics alter orders a=1 --partitions 2');
  expect(command('--json')).toBe('flotilla topics alter --partitions 2 -- --json a=1');
});
