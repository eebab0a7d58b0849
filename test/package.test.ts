import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, expect, it } from 'vitest';
import { ROOT } from './support/build.ts';
import { until } from './support/until.ts';

const COMMAND: string = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')).bin['flotilla-broker'];

/** A clone whose build only creates the command. */
let cwd: string;
beforeEach(() => {
  cwd = mkdtempSync(join(tmpdir(), 'flotilla-pack-'));
  for (const file of ['package.json', '.npmrc', 'scripts/prepare.js', 'scripts/hide-prepare.js'])
    cpSync(join(ROOT, file), join(cwd, file));
  for (const folder of ['src', 'node_modules']) mkdirSync(join(cwd, folder));
  symlinkSync(join(ROOT, 'node_modules/tsx'), join(cwd, 'node_modules/tsx'));
  writeFileSync(join(cwd, 'scripts/bundle.ts'), `import { cpSync } from 'node:fs'; cpSync('.npmrc', '${COMMAND}');`);
  return () => rmSync(cwd, { recursive: true, force: true });
});

it('packing builds the package, and leaves the prepare script out of the tarball only', () => {
  const output = execFileSync('npm', ['pack', '--json'], { cwd, encoding: 'utf8', stdio: 'pipe' });
  expect(output).toContain(`"path": "${COMMAND}"`);
  const packed = execFileSync('tar', ['-xOzf', JSON.parse(output)[0].filename, 'package/package.json'], { cwd });
  expect(JSON.parse(packed.toString()).scripts).not.toHaveProperty('prepare');
  expect(readFileSync(join(cwd, 'package.json'), 'utf8')).toBe(readFileSync(join(ROOT, 'package.json'), 'utf8'));
});

it('a failed pack leaves package.json as it was', async () => {
  const { stderr } = spawnSync('npm', ['pack', '--pack-destination', 'missing'], { cwd, encoding: 'utf8' });
  expect(stderr).toContain('ENOENT');
  await until(() => readFileSync(join(cwd, 'package.json')).equals(readFileSync(join(ROOT, 'package.json'))));
});

it.each([
  [{ npm_command: 'ci' }, false],
  [{ npm_command: 'install', npm_config_omit: 'dev' }, false],
  [{ npm_command: 'ci', npm_config_omit: 'dev', npm_package_resolved: '/a/git/dependency' }, true],
])('with %j, prepare builds: %s', (variables, isBuilt) => {
  execFileSync(process.execPath, ['scripts/prepare.js'], { cwd, env: { PATH: process.env.PATH, ...variables } });
  expect(existsSync(join(cwd, COMMAND))).toBe(isBuilt);
});
