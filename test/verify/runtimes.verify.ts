/** The package's exports inside an application that runs on Bun or Deno, and the codecs on each line of Node. */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { build, ROOT } from '../support/build.ts';
import { isInstalled } from './install-programs.ts';

const APPLICATION = join(import.meta.dirname, 'runtimes-application.mjs');
const CODEC_TESTS = ['src/kafka-protocol/compress', 'inspect-batch', 'page-codec', 'avro-file', 'repeatable-gzip'];
/** Node 20 has no zstd, and Node 22 reads only the first frame. */
const NODE_VERSIONS = ['20.20.2', '22.24.0', '24.24.0', '26.15.1'];

beforeAll(() => build());

test.for([
  ['node', []],
  ['bun', []],
  ['deno', ['run', '--allow-all', '--no-lock']],
] as const)(
  'an application on %s uses a test cluster, kafkajs and a queue worker',
  async ([runtime, args], { skip }) => {
    skip(!isInstalled(runtime), `${runtime} is not installed`);
    const env = { ...process.env, DENO_NO_UPDATE_CHECK: '1', DO_NOT_TRACK: '1' };
    const { stdout } = await promisify(execFile)(runtime, [...args, APPLICATION], { cwd: ROOT, env, timeout: 60_000 });
    expect(JSON.parse(stdout)).toEqual({ stored: ['before', 'after'], done: ['after', 'before'] });
  },
);

test.for(NODE_VERSIONS)('the tests of the codecs pass on Node %s', async (version) => {
  const folder = mkdtempSync(join(tmpdir(), 'flotilla-node-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const name = `node-${process.platform}-${process.arch}`;
  await promisify(execFile)('npm', ['install', '--prefer-offline', '--prefix', folder, `${name}@${version}`]);
  const node = join(folder, 'node_modules', name, 'bin/node');
  await promisify(execFile)(node, ['node_modules/vitest/vitest.mjs', 'run', ...CODEC_TESTS], { cwd: ROOT });
});
