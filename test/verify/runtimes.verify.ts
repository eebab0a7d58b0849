/** The package's exports inside an application that runs on Bun or Deno. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { beforeAll, expect, test } from 'vitest';
import { build, ROOT } from '../support/build.ts';
import { isInstalled } from './install-programs.ts';

const APPLICATION = join(import.meta.dirname, 'runtimes-application.mjs');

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
