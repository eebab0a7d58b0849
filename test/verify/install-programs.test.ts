import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { installMissing, isInstalled } from './install-programs.ts';

it('says why a program did not install, and installs the others', ({ skip }) => {
  skip(process.platform === 'win32', 'It needs sh');
  const cwd = mkdtempSync(join(tmpdir(), 'flotilla-install-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const place = { cwd, env: { PATH: `${cwd}${delimiter}${process.env.PATH}` } };
  const programs = { 'client-a': 'echo no compiler >&2; exit 3', 'client-b': 'touch client-b; chmod +x client-b' };
  expect(installMissing(programs, place)).toEqual([expect.stringMatching(/^client-a .* exit code 3:\nno compiler$/)]);
  expect(isInstalled('client-b', place)).toBe(true);
});
