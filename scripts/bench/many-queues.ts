/**
 * Processes that each have 30 queues and 30 workers start at once. The first start creates 60 topics, and the later one
 * finds them. Each figure is that of the worst process.
 */
import { type ChildProcess, fork } from 'node:child_process';
import { join } from 'node:path';
import { builtFile, ROOT } from '../../test/support/build.ts';
import type { BenchCluster } from './bench-cluster.ts';
import type { Figures } from './in-turns.ts';
import { markdownTable } from './markdown-table.ts';
import { renderSpread } from './number-format.ts';
import { spreadOf } from './results.ts';

const QUEUES = 30;
const APPLICATION = join(ROOT, 'scripts/bench/queue-application.cjs');

/** Measures on a new cluster in each round. */
export async function measureManyQueues(
  onNewCluster: (work: (cluster: BenchCluster) => Promise<void>) => Promise<void>,
  { rounds, processes }: { readonly rounds: number; readonly processes: number },
): Promise<void> {
  const starts = { 'first start': [] as Figures[], 'later start': [] as Figures[] };
  for (let round = 0; round < rounds; round++) {
    await onNewCluster(async (cluster) => {
      for (const results of Object.values(starts)) results.push(await startAll(cluster, processes));
    });
  }
  const rows = Object.keys(starts['first start'][0]!).map((figure) => [
    figure,
    ...Object.values(starts).map((results) => renderSpread(spreadOf(results.map((figures) => figures[figure]!))!)),
  ]);
  console.log(markdownTable(['', ...Object.keys(starts)], rows));
}

async function startAll({ bootstrap: brokers }: BenchCluster, count: number): Promise<Figures> {
  const topics = Array.from({ length: QUEUES }, (_, at) => `jobs-${at}`);
  const children = Array.from({ length: count }, () => fork(APPLICATION, [builtFile('queue.cjs')], { execArgv: [] }));
  try {
    await Promise.all(children.map(nextMessage));
    for (const child of children) child.send({ brokers, topics });
    const all = (await Promise.all(children.map(nextMessage))) as Figures[];
    return Object.fromEntries(Object.keys(all[0]!).map((name) => [name, Math.max(...all.map((each) => each[name]!))]));
  } finally {
    for (const child of children) child.kill();
  }
}

function nextMessage(child: ChildProcess): Promise<unknown> {
  return new Promise((resolve, reject) => {
    child.once('message', resolve);
    child.once('close', (code) => reject(new Error(`An application has ended with code ${code}`)));
  });
}
