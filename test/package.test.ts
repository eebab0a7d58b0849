import { execFileSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, expect, it } from 'vitest';
import { ROOT } from './support/build.ts';

const COMMAND: string = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')).bin['flotilla-broker'];

/** A clone whose build only creates the command. */
let cwd: string;
beforeEach(() => {
  cwd = mkdtempSync(join(tmpdir(), 'flotilla-pack-'));
  for (const file of ['package.json', '.npmrc', 'scripts/prepare.js', 'scripts/package.js'])
    cpSync(join(ROOT, file), join(cwd, file));
  for (const folder of ['src', 'node_modules']) mkdirSync(join(cwd, folder));
  symlinkSync(join(ROOT, 'node_modules/tsx'), join(cwd, 'node_modules/tsx'));
  writeFileSync(join(cwd, 'scripts/bundle.ts'), `import { cpSync } from 'node:fs'; cpSync('.npmrc', '${COMMAND}');`);
  return () => rmSync(cwd, { recursive: true, force: true });
});

function pack(...words: string[]) {
  const tarball = execFileSync('npm', [...words, '--silent'], { cwd, encoding: 'utf8', stdio: 'pipe' }).trim();
  return (file: string) => execFileSync('tar', ['-xOzf', tarball, `package/${file}`], { cwd, encoding: 'utf8' });
}

it('npm run package builds a tarball without scripts', () => {
  const read = pack('run', 'package');
  expect(read(COMMAND)).not.toBe('');
  expect(JSON.parse(read('package.json'))).not.toHaveProperty('scripts');
});

it.each(['pack', 'run package', 'run package --ignore-scripts'])(
  'npm %s builds the package, and never writes to package.json',
  (words) => {
    const { mtimeMs } = statSync(join(cwd, 'package.json'));
    expect(pack(...words.split(' '))(COMMAND)).not.toBe('');
    expect(statSync(join(cwd, 'package.json')).mtimeMs).toBe(mtimeMs);
  },
);

it.each([
  [{ npm_command: 'ci' }, false],
  [{ npm_command: 'install', npm_config_omit: 'dev' }, false],
  [{ npm_command: 'ci', npm_config_omit: 'dev', npm_package_resolved: '/a/git/dependency' }, true],
])('with %j, prepare builds: %s', (variables, isBuilt) => {
  execFileSync(process.execPath, ['scripts/prepare.js'], { cwd, env: { PATH: process.env.PATH, ...variables } });
  expect(existsSync(join(cwd, COMMAND))).toBe(isBuilt);
});
