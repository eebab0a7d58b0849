import { execFileSync } from 'node:child_process';
import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';

const ROOT = fileURLToPath(new URL('..', import.meta.url));

it('packing builds the package, so an install from a git URL has the command', () => {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-pack-'));
  try {
    const manifest = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
    const command = manifest.bin['flotilla-broker'];
    manifest.scripts.build = `mkdir -p $(dirname ${command}) && touch ${command}`;
    writeFileSync(join(directory, 'package.json'), JSON.stringify(manifest));
    copyFileSync(join(ROOT, '.npmrc'), join(directory, '.npmrc'));
    const output = execFileSync('npm', ['pack', '--dry-run', '--json', '--foreground-scripts=false'], {
      cwd: directory,
      encoding: 'utf8',
      stdio: ['ignore', 'pipe', 'ignore'],
    });
    expect(output).toContain(`"path": "${command}"`);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
});
