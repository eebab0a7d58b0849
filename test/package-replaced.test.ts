/** A package is installed over the files of a running broker. `npm run verify -- upgrade` uses a real release. */
import { cpSync, mkdtempSync, readdirSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, expect, it, onTestFinished } from 'vitest';
import { build, builtFile, ROOT } from './support/build.ts';
import { ScriptCluster } from './support/script-cluster.ts';

const INSTALLED = ['package.json', 'dist/src', 'dist/scripts', 'node_modules/@node-rs'];

beforeAll(() => build());

function install(): string {
  const root = mkdtempSync(join(tmpdir(), 'flotilla-installed-'));
  onTestFinished(() => rmSync(root, { recursive: true, force: true }));
  const options = { recursive: true, filter: (path: string) => !path.endsWith('.map') };
  for (const path of INSTALLED) cpSync(join(ROOT, path), join(root, path), options);
  return root;
}

/** Resolves to a cluster whose later commands run from this clone. */
async function startBroker(root: string): Promise<ScriptCluster> {
  const cluster = await ScriptCluster.create();
  onTestFinished(() => cluster.close());
  const { port, directory } = cluster;
  const words = ['start', '--nodes', '1', '--no-console', `iceberg.warehouse=${join(directory, 'lake')}`];
  await new ScriptCluster({ port, directory, root, isBuilt: true }).command(...words);
  return cluster;
}

it('a broker registers schemas, recompresses and exports after its files were replaced', async () => {
  const root = install();
  const cluster = await startBroker(root);
  rmSync(join(root, 'node_modules'), { recursive: true });
  for (const name of readdirSync(builtFile('', root)).filter((each) => each.endsWith('.cjs'))) {
    writeFileSync(builtFile(name, root), 'throw new Error("This is another version");');
  }
  const schema = JSON.stringify({ type: 'record', name: 'Order', fields: [{ name: 'n', type: 'long' }] });
  const response = await fetch(`http://127.0.0.1:${cluster.port + 250}/subjects/orders-value/versions`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ schema }),
  });
  expect(await response.json()).toMatchObject({ id: 1 });
  const configs = ['compression.type=zstd', 'iceberg.enable=true', 'iceberg.commit.interval.ms=1000'];
  await cluster.cli('topics', 'create', 'orders', ...configs.flatMap((config) => ['--config', config]));
  expect(await cluster.flotilla(['produce', 'orders'], 'first\n')).toMatchObject({ code: 0 });
  const status = async (): Promise<unknown> => JSON.parse(await cluster.cli('lake', 'status', '--json'));
  await expect.poll(status, { timeout: 120_000, interval: 1000 }).toMatchObject([{ rows: 1 }]);
});

it('a broker does not start from a package that is only partly installed', async () => {
  const root = install();
  truncateSync(builtFile('aws-sdk.cjs', root), 1000);
  await expect(startBroker(root)).rejects.toThrow('aws-sdk.cjs is from another build');
});
