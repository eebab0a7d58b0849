import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { builtProgram } from '../node/built-program.ts';

/** The demo is a program of its own: it drives `flotilla local` like a user. */
export async function runDemo(): Promise<void> {
  // kafkajs sets a negative timeout, and adds a listener to a dead socket at each retry. Node warns about both.
  const quiet = ['TimeoutNegativeWarning', 'MaxListenersExceededWarning'].map((name) => `--disable-warning=${name}`);
  const child = spawn(process.execPath, [...quiet, builtProgram('local-demo.js')], { stdio: 'inherit' });
  // Ctrl-C reaches the child too; it cleans up and decides the exit code.
  process.on('SIGINT', () => {});
  process.on('SIGTERM', () => child.kill());
  const [code] = await once(child, 'exit');
  process.exitCode = code ?? 1;
}
