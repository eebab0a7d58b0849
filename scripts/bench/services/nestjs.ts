/** NestJS creates its own clients, so it runs in another process, which gets the repairs from the preload. */
import { execFileSync, fork } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { buildSync } from 'esbuild';
import { builtFile, ROOT } from '../../../test/support/build.ts';
import { usageBetween } from '../machine.ts';
import type { Context, Outcome } from '../workload.ts';
import { quantiles } from '../workloads/figures.ts';
import { consumerWarmupSeconds, PARTITIONS, VALUE, type Variant } from './clients.ts';
import type { Calls } from './closed-loop.ts';
import type { Application } from './nestjs-application.ts';

const TOOLS = join(homedir(), '.cache/flotilla-bench');
const CALLERS = 100;

function installNestjs(): string {
  const command = join(TOOLS, 'bin/nestjs-modules');
  if (!existsSync(command))
    execFileSync(join(ROOT, 'test/verify/nestjs/install.sh'), { env: { ...process.env, TOOLS } });
  return execFileSync(command, { encoding: 'utf8' }).trim();
}

export async function requestAndReply(context: Context, variant: Variant): Promise<Outcome> {
  const modules = installNestjs();
  const { topic } = await context.createTopic(PARTITIONS, { ready: 'led' });
  await context.createTopic(PARTITIONS, { ready: 'empty', topic: `${topic}.reply` });
  const outfile = join(context.directory, 'nestjs-application.mjs');
  buildSync({
    entryPoints: [join(import.meta.dirname, 'nestjs-application.ts')],
    outfile,
    bundle: true,
    platform: 'node',
    format: 'esm',
  });
  const application: Application = {
    modules,
    brokers: context.bootstrap.split(','),
    topic,
    value: VALUE,
    callers: CALLERS,
  };
  const execArgv = variant === 'repaired' ? ['--require', builtFile('kafkajs-register.cjs')] : [];
  const child = fork(outfile, [JSON.stringify(application)], { execArgv, signal: context.signal });
  const exited = once(child, 'exit').then(([code]) => Promise.reject(new Error(`NestJS exited with code ${code}`)));
  const nextMessage = async (): Promise<unknown> => (await Promise.race([once(child, 'message'), exited]))[0];
  try {
    await nextMessage();
    child.send(consumerWarmupSeconds(context));
    await nextMessage();
    const before = context.takeSnapshot();
    child.send(context.seconds);
    const calls = (await nextMessage()) as Calls;
    return {
      usage: usageBetween(before, context.takeSnapshot()),
      figures: [
        { name: 'throughput', unit: 'replies/s', better: 'higher', value: calls.perSecond },
        ...quantiles('reply', calls).slice(0, 2),
      ],
    };
  } finally {
    child.kill('SIGKILL');
  }
}
