/** A package is installed over the files of a running broker. `npm run verify -- upgrade` uses a real release. */
import { once } from 'node:events';
import { cpSync, mkdtempSync, readdirSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';
import zlib from 'node:zlib';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { encodeRecordBatch } from '../src/kafka-protocol/records.ts';
import { build, builtFile, ROOT } from './support/build.ts';
import { ScriptCluster } from './support/script-cluster.ts';

const WITHOUT_LIBRARIES = ['package.json', 'dist/src', 'dist/scripts'];
const EVERYTHING = [...WITHOUT_LIBRARIES, 'node_modules/@node-rs', 'node_modules/@toondepauw'];

beforeAll(() => build());

function install(paths: readonly string[]): string {
  const root = mkdtempSync(join(tmpdir(), 'flotilla-installed-'));
  onTestFinished(() => rmSync(root, { recursive: true, force: true }));
  const options = { recursive: true, filter: (path: string) => !path.endsWith('.map') };
  for (const path of paths) cpSync(join(ROOT, path), join(root, path), options);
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
  const root = install(EVERYTHING);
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
  const root = install(EVERYTHING);
  truncateSync(builtFile('aws-sdk.cjs', root), 1000);
  await expect(startBroker(root)).rejects.toThrow('aws-sdk.cjs is from another build');
});

describe('a broker of version 0.2.0 that starts a thread of this version', () => {
  /** That version's messages, so they must not follow changes of the source. */
  function call(program: string, body: unknown, bytes: Uint8Array = new Uint8Array(0)): Worker {
    const worker = new Worker(program);
    onTestFinished(async () => void (await worker.terminate()));
    worker.postMessage({
      body,
      lengths: Float64Array.of(bytes.length),
      copied: Uint8Array.from(bytes).buffer,
      whole: [],
    });
    return worker;
  }
  const expectBody = async (worker: Worker, body: unknown): Promise<void> =>
    expect(await once(worker, 'message')).toMatchObject([{ kind: 'answered', message: { body } }]);
  const recompress = (root: string): Worker => {
    const limits = { produceVersion: 7, batchBytesMax: 1000, decompressedBytesMax: 1000, logAppendTime: false };
    const batch = encodeRecordBatch([{ timestamp: 5, key: null, value: Buffer.from('first') }]);
    return call(builtFile('recompression-thread.cjs', root), [{ limits, codec: 4, level: 3 }], batch);
  };

  it('gets no files for its tables', async () => {
    await expect(once(call(builtFile('encoder-thread.cjs'), {}), 'message')).rejects.toThrow('Restart this broker');
  });

  it('gets its batches recompressed', () => expectBody(recompress(ROOT), [{ kind: 'recompressed', maxTimestamp: 5 }]));

  it('can try another thread if the zstd library is not installed yet', async ({ skip }) => {
    skip('zstdCompressSync' in zlib, 'This version of Node has zstd');
    const worker = recompress(install(WITHOUT_LIBRARIES));
    expect(await Promise.race([once(worker, 'exit'), once(worker, 'message')])).toEqual([1]);
  });

  it('gets its schemas checked', async () => {
    const source = { type: 'AVRO', text: '"long"', imports: [] };
    const text = expect.any(String);
    const input = { source, references: [], metadata: '', ruleSet: '', normalizes: false };
    const result = { type: 'AVRO', text, guid: text, exact: text, loose: text };
    await expectBody(call(builtFile('schema-thread.cjs'), { name: 'digest', input }), { result });
  });
});
