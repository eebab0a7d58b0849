import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { shellCommand } from './shell-command.ts';

it('quotes every name as one shell word', () => {
  const names = ["it's", '$(echo x)', '`echo x`', 'a b;c', '--flag', '*', ''];
  expect(`${execFileSync('sh', ['-c', shellCommand(['printf', '%s|', ...names])])}`).toBe(`${names.join('|')}|`);
});
