/** OpenTelemetry's instrumentation and the repairs both change kafkajs, and neither may undo the other. */
import { execFileSync } from 'node:child_process';
import { cpSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { linkPackage } from '../../support/link-package.ts';
import { KillableCluster } from '../killable-cluster.ts';
import { RunningProgram } from '../running-program.ts';

interface Span {
  readonly name: string;
  readonly spanId: string;
  readonly parentId?: string;
}

interface Report {
  readonly requests: number;
  readonly callers: readonly { readonly traceId: string; readonly spanId: string }[];
  /** The stored traceparent of each call. */
  readonly headers: Readonly<Record<number, string>>;
  readonly spans: readonly Span[];
}

const CALLS = 100;
const REPAIRS = 'flotilla/kafkajs/register';
const TRACING = './tracing.cjs';
const cluster = new KillableCluster();
const cwd = join(cluster.directory, 'application');

beforeAll(() => {
  cpSync(import.meta.dirname, cwd, { recursive: true });
  linkPackage(cwd);
  const modules = execFileSync('opentelemetry-modules', { encoding: 'utf8' }).trim();
  symlinkSync(join(modules, '@opentelemetry'), join(cwd, 'node_modules/@opentelemetry'));
});

test.each([
  ['repairs-first', 'kafkajs', ['--require', REPAIRS, '--require', TRACING]],
  ['tracing-first', 'kafkajs', ['--require', TRACING, '--require', REPAIRS]],
  ['repairs-imported', 'kafkajs', ['--require', TRACING, '--import', REPAIRS]],
  ['kafka-class', 'flotilla/kafkajs', ['--require', TRACING]],
])('%s: concurrent sends share requests, and each has its own span and header', async (topic, library, preloads) => {
  await cluster.createTopics(3, topic);
  const options = JSON.stringify({ library, brokers: cluster.bootstrap.split(','), topic, calls: CALLS });
  const program = new RunningProgram(process.execPath, [...preloads, 'application.mjs', options], { cwd });
  const { requests, callers, headers, spans }: Report = JSON.parse(await program.nextLine());
  const childrenOf = (id: string): Span[] => spans.filter(({ parentId }) => parentId === id);

  expect(callers).toHaveLength(CALLS);
  for (const [call, { traceId, spanId }] of callers.entries()) {
    const sends = childrenOf(spanId);
    expect(sends).toMatchObject([{ name: `send ${topic}` }]);
    expect(headers[call]).toBe(`00-${traceId}-${sends[0]!.spanId}-01`);
    expect(childrenOf(sends[0]!.spanId)).toMatchObject([{ name: `process ${topic}` }]);
  }
  expect(requests, 'Produce requests').toBeGreaterThan(0);
  expect(requests, 'Produce requests').toBeLessThan(CALLS / 5);
});
