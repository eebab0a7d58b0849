/** Copies cluster.sh and the build once, so that all runs test the same code even if the sources change. */
import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { build, ROOT } from '../../support/build.ts';

/** The paths that affect a run. */
const TESTED = ['src', 'scripts', 'test/chaos', 'test/support', 'cluster.sh', 'package-lock.json'];

export interface Snapshot {
  /** cluster.sh of the copy. */
  readonly program: string;
  /** Ends in "+" if the work tree is dirty. */
  readonly commit: string;
}

/** Builds what is out of date and copies it into `directory`. */
export function takeSnapshot(directory: string): Snapshot {
  const program = join(directory, 'cluster.sh');
  build();
  rmSync(directory, { recursive: true, force: true });
  mkdirSync(directory, { recursive: true });
  for (const name of ['cluster.sh', 'package.json', 'dist/src', 'dist/scripts']) {
    cpSync(join(ROOT, name), join(directory, name), { recursive: true });
  }
  // Without sources beside it cluster.sh builds nothing.
  symlinkSync(join(ROOT, 'node_modules'), join(directory, 'node_modules'));
  return { program, commit: commitOf() };
}

function commitOf(): string {
  try {
    const git = (...args: string[]): string =>
      execFileSync('git', ['-C', ROOT, ...args], { encoding: 'utf8', stdio: ['ignore', 'pipe', 'ignore'] });
    const isChanged = git('status', '--porcelain', '--', ...TESTED).trim() !== '';
    return `${git('rev-parse', '--short=10', 'HEAD').trim()}${isChanged ? '+' : ''}`;
  } catch {
    // Not a clone, or no git.
    return 'unknown';
  }
}
