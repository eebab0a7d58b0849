import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { localClusterPorts } from './local-cluster.ts';

let root: string;
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'flotilla-local-'));
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

function writeManifest(directory: string, text: string): string {
  mkdirSync(join(root, directory), { recursive: true });
  writeFileSync(join(root, directory, 'cluster.json'), text);
  return join(root, directory);
}

const ports = (environment: NodeJS.ProcessEnv = {}): number[] =>
  localClusterPorts({ XDG_DATA_HOME: join(root, 'home'), ...environment }, [root]);

describe('ports of the local cluster', () => {
  it('default to 9092 when cluster.sh has no cluster', () => {
    expect(ports()).toEqual([9092]);
  });

  it.each(['.flotilla', 'home/flotilla'])('cover every broker of the cluster in %s', (directory) => {
    writeManifest(directory, '{"nodes":4,"port":9092}');
    expect(ports()).toEqual([9092, 9093, 9094, 9095]);
  });

  it('move away from 9092 only if the environment says so', () => {
    const directory = writeManifest('.flotilla', '{"nodes":2,"port":7000}');
    expect(ports()).toEqual([9092]);
    expect(ports({ FLOTILLA_DIR: directory })).toEqual([7000, 7001]);
    expect(ports({ FLOTILLA_PORT: '7000' })).toEqual([7000, 7001]);
    expect(ports({ FLOTILLA_PORT: '8000' })).toEqual([8000, 8001, 8002]);
  });

  it.each(['tcp://10.0.0.1:9092', '', '70000'])('ignore FLOTILLA_PORT=%s', (port) => {
    expect(ports({ FLOTILLA_PORT: port })).toEqual([9092]);
  });

  it.each(['{', 'null', '{"nodes":1e9,"port":9092}'])('ignore the manifest %s', (text) => {
    expect(ports({ FLOTILLA_DIR: writeManifest('other', text) })).toEqual([9092]);
  });
});
