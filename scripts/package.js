/**
 * Packs a copy of the package without its scripts. A git URL needs `prepare`. A tarball is already built, but npm would
 * still ask its users to approve that script. This is JavaScript, because it may run before any tool is installed.
 */
import { execSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

function pack(cwd, flags) {
  const output = execSync(`npm pack --json --silent ${flags}`, { cwd, stdio: ['ignore', 'pipe', 'inherit'] });
  return Object.values(JSON.parse(output))[0];
}

function packCopy() {
  const copy = mkdtempSync(join(tmpdir(), 'flotilla-package-'));
  try {
    // The dry run builds the package, and lists its files.
    for (const { path } of pack('.', '--dry-run --no-ignore-scripts').files) cpSync(path, join(copy, path));
    const { scripts: _, ...manifest } = JSON.parse(readFileSync('package.json', 'utf8'));
    writeFileSync(join(copy, 'package.json'), `${JSON.stringify(manifest, null, 2)}\n`);
    const { filename } = pack(copy, '--pack-destination=.');
    cpSync(join(copy, filename), filename);
    console.log(filename);
  } finally {
    rmSync(copy, { recursive: true, force: true });
  }
}

if (process.argv[2] !== 'advise') packCopy();
else if (process.env.npm_config_dry_run !== 'true') {
  console.error('npm may ask to approve the prepare script of this tarball. `npm run package` builds one without it.');
}
