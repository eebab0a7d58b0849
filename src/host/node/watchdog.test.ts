import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { expect, onTestFinished, test } from 'vitest';

const PROGRAM = `
  import { feedWatchdog } from ${JSON.stringify(new URL('watchdog.ts', import.meta.url))};
  feedWatchdog({ warn: (_, message) => console.error(message) });
  process.stdin.resume();`;

/** Runs a process with a systemd-notify that prints the relay's pid and its arguments. Returns a reader of lines. */
function run(seconds: string, help: string): () => Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), 'flotilla-watchdog-'));
  const script = `#!/bin/sh\nif [ "$1" = --help ]; then echo ${help}; else echo "$PPID $*" >&2; fi\n`;
  writeFileSync(join(folder, 'systemd-notify'), script, { mode: 0o755 });
  const env = {
    PATH: `${folder}:${process.env.PATH}`,
    NOTIFY_SOCKET: join(folder, 'socket'),
    FLOTILLA_WATCHDOG_SECONDS: seconds,
  };
  const child = spawn(process.execPath, ['--import', 'tsx', '--input-type=module', '-e', PROGRAM], { env });
  onTestFinished(() => {
    child.kill('SIGKILL');
    rmSync(folder, { recursive: true });
  });
  const lines = createInterface(child.stderr)[Symbol.asyncIterator]();
  return async () => (await lines.next()).value!;
}

test("each pulse arms systemd's watchdog, also after the relay was killed", async () => {
  const nextLine = run('1', '--no-block');
  const first = await nextLine();
  expect(first).toMatch(/^\d+ WATCHDOG_USEC=1000000 WATCHDOG=1$/);
  process.kill(Number.parseInt(first, 10), 'SIGKILL');
  let line = first;
  while (line === first) line = await nextLine();
  expect(line).toMatch(/WATCHDOG=1$/);
});

test.each([
  ['a systemd that loses pulses', '1', '--ready', 'systemd 246'],
  ['an invalid timeout', '20s', '--no-block', 'whole number'],
])('the watchdog stays off with %s, and the log says so', async (_, seconds, help, reason) => {
  expect(await run(seconds, help)()).toContain(reason);
});
