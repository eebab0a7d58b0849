/**
 * The console process of a local cluster. It loads while the brokers start, and serves once its parent sends the
 * options. It exits when the pid file no longer names it.
 */
import { existsSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import type { ConsoleBundle, ConsoleOptions } from '../cli/watch/console.ts';

const CHECK_MS = 5000;

const [pidFile = ''] = process.argv.slice(2);
const { serveConsole } = createRequire(import.meta.url)('./serve-console.cjs') as ConsoleBundle;

process.once('message', async (options: ConsoleOptions) => {
  const { url } = await serveConsole(options).catch(() => serveConsole({ ...options, port: 0 }));
  process.send?.(url);
  setInterval(() => {
    if (!existsSync(pidFile) || Number.parseInt(readFileSync(pidFile, 'utf8'), 10) !== process.pid) process.exit();
  }, CHECK_MS);
});
