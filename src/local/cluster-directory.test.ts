import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { clusterDirectory, isInPackage, moveOutOfPackage } from './cluster-directory.ts';

let root: string;
let home: string;
let environment: NodeJS.ProcessEnv;
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'flotilla-package-'));
  home = join(root, 'home');
  environment = { XDG_DATA_HOME: home };
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

describe('clusterDirectory()', () => {
  it('keeps data out of an installed package, and beside the sources of a clone', () => {
    expect(clusterDirectory(environment, root)).toBe(join(home, 'flotilla'));
    expect(clusterDirectory({}, root)).toBe(join(homedir(), '.local', 'share', 'flotilla'));
    mkdirSync(join(root, 'src'));
    expect(clusterDirectory(environment, root)).toBe(join(root, '.flotilla'));
    expect(clusterDirectory({ ...environment, FLOTILLA_DIR: '/a' }, root)).toBe('/a');
  });

  it('keeps data out of a package that was installed with its sources', () => {
    const installed = join(root, 'node_modules', 'flotilla');
    mkdirSync(join(installed, 'src'), { recursive: true });
    expect(clusterDirectory(environment, installed)).toBe(join(home, 'flotilla'));
  });

  it('finds a cluster that an earlier version created in the package', () => {
    makeInPackage();
    expect(clusterDirectory(environment, root)).toBe(join(root, '.flotilla'));
    expect(isInPackage(environment, root)).toBe(true);
    expect(isInPackage({ FLOTILLA_DIR: join(root, '.flotilla') }, root)).toBe(false);
    mkdirSync(join(root, 'src'));
    expect(isInPackage(environment, root)).toBe(false);
  });
});

describe('moveOutOfPackage()', () => {
  it('moves the cluster to the home directory', () => {
    makeInPackage();
    expect(moveOutOfPackage(environment, root)).toContain(`to ${join(home, 'flotilla')}`);
    expect(existsSync(join(home, 'flotilla', 'cluster.json'))).toBe(true);
    expect(clusterDirectory(environment, root)).toBe(join(home, 'flotilla'));
  });

  it('does not overwrite another cluster, and says what to do', () => {
    makeInPackage();
    mkdirSync(join(home, 'flotilla'), { recursive: true });
    expect(moveOutOfPackage(environment, root)).toContain('set FLOTILLA_DIR to the new location');
    expect(clusterDirectory(environment, root)).toBe(join(root, '.flotilla'));
  });
});

function makeInPackage(): void {
  mkdirSync(join(root, '.flotilla'));
  writeFileSync(join(root, '.flotilla', 'cluster.json'), '{}');
}
