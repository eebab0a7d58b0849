import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, test } from 'vitest';

/** It starts a detached process, which keeps the standard output open for as long as it lives. */
const SUITE = `require('node:child_process').spawn('sleep', ['600'], { detached: true, stdio: ['ignore', 1, 2] });
  console.log('started');
  process.stdin.resume().on('end', () => process.exit(3));`;

const RUNNER = `import { runContained } from '${new URL('run-contained.ts', import.meta.url)}';
  process.exitCode = (await runContained(process.execPath, ['-e', ${JSON.stringify(SUITE)}])) ? 0 : 1;`;

test.runIf(process.platform === 'linux').each([
  ['is terminated', 'SIGTERM', 143],
  ['is interrupted', 'SIGINT', 130],
  ['fails', undefined, 1],
] as const)('a suite that %s leaves no detached process behind', async (_, signal, exitCode) => {
  const runner = spawn(process.execPath, ['--import', 'tsx', '--input-type=module', '-e', RUNNER]);
  await once(runner.stdout, 'data');
  if (signal === undefined) runner.stdin.end();
  else runner.kill(signal);
  expect(await once(runner, 'close')).toEqual([exitCode, null]);
});

test.runIf(process.platform === 'linux')('a suite ends when the shell of its npm script is terminated', async () => {
  const script = '"$0" --import tsx --input-type=module -e "$1" < /dev/zero; true';
  const env = { ...process.env, npm_lifecycle_event: 'verify' };
  const shell = spawn('sh', ['-c', script, process.execPath, RUNNER], { env });
  await once(shell.stdout, 'data');
  shell.kill();
  expect(await once(shell, 'close')).toEqual([null, 'SIGTERM']);
});
