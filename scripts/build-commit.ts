import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';

/** Git's own abbreviation differs between clones. */
const DIGITS = 12;

/** The commit that a build of `root` carries, or empty if it is unknown. `given` serves where git cannot tell. */
export function buildCommit(root: string, given = ''): string {
  if (given !== '') {
    if (/^[0-9a-f]+$/.test(given) && given.length >= DIGITS) return given.slice(0, DIGITS);
    throw new Error(`FLOTILLA_COMMIT must be at least ${DIGITS} digits of a commit's hash, but is "${given}"`);
  }
  // A source archive may lie inside another project's repository.
  if (!existsSync(join(root, '.git'))) return '';
  const git = (...words: string[]): string =>
    execFileSync('git', ['--no-optional-locks', ...words], { cwd: root, encoding: 'utf8', stdio: 'pipe' });
  try {
    const commit = git('rev-parse', 'HEAD').slice(0, DIGITS);
    return git('status', '--porcelain', '--', 'src') === '' ? commit : `${commit}-dirty`;
  } catch {
    return '';
  }
}
