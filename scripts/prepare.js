/**
 * Builds the package when it is packed, or installed from a git URL. This is JavaScript, because it may run before any
 * tool is installed.
 */
import { execFileSync, execSync } from 'node:child_process';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { sep } from 'node:path';

const { npm_command: command, npm_config_omit: omitted = '', npm_package_resolved: packed } = process.env;
const isDependency = process.cwd().split(sep).includes('node_modules');
const onlyInstalls = !packed && (command === 'ci' || command === 'install-ci-test' || omitted.includes('dev'));
const isYarn1Checkout = process.env.npm_config_user_agent?.startsWith('yarn/1.') && process.cwd().endsWith('.prepare');
// Standard output belongs to `npm pack`, which prints the tarball's name there.
const options = { stdio: ['ignore', 2, 2] };
// npm passes the flags of the outer command on through the environment.
const npm = (words) => execSync(`npm ${words} --ignore-scripts --no-dry-run --no-global --loglevel=error`, options);

if (existsSync('src') && !onlyInstalls) {
  const lacksTools = !existsSync('node_modules/tsx');
  if (lacksTools) npm('ci --include=dev');
  execFileSync('node', ['--import', 'tsx', 'scripts/bundle.ts'], options);
  // Bun builds inside the user's project, where the tools should not stay.
  if (lacksTools && isDependency) npm('prune --omit=dev --omit=peer');
  // Yarn 1 crashes if it finds a bundled dependency to pack. It installs these like the others anyway.
  if (isYarn1Checkout) {
    const { bundleDependencies } = JSON.parse(readFileSync('package.json', 'utf8'));
    for (const name of bundleDependencies) rmSync(`node_modules/${name}`, { recursive: true });
  }
}
