/** Tests Flink's exactly-once sink while a broker and Flink are killed. Flink resumes from its last checkpoint. */
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { pairsOf } from '../support/cluster-layout.ts';
import { KillableCluster, PATIENTLY } from './killable-cluster.ts';
import { repeatDuring } from './repeat-during.ts';
import { RunningProgram } from './running-program.ts';

const COPIES = ['numbers-INCREMENTING', 'numbers-POOLING'];
const cluster = new KillableCluster();
const checkpoints = join(cluster.directory, 'checkpoints');

function startFlink(more: Record<string, string> = {}): RunningProgram {
  const settings = {
    'parallelism.default': 1,
    'execution.checkpointing.interval': '2s',
    'execution.checkpointing.dir': `file://${checkpoints}`,
    'io.tmp.dirs': cluster.directory,
    'rest.bind-address': '127.0.0.1',
    'jobmanager.bind-host': '127.0.0.1',
    'taskmanager.bind-host': '127.0.0.1',
    ...more,
  };
  return new RunningProgram('flink-copy', [cluster.bootstrap, 'numbers', ...pairsOf(settings)]);
}

function lastCheckpoint(): string {
  const files = readdirSync(checkpoints, { recursive: true, encoding: 'utf8' }).map((name) => join(checkpoints, name));
  return files
    .filter((file) => file.endsWith('/_metadata'))
    .sort((a, b) => statSync(b).mtimeMs - statSync(a).mtimeMs)[0]!;
}

test('Flink copies each record once', async ({ annotate }) => {
  await cluster.createTopics(1, 'numbers', ...COPIES);
  const sent: string[] = [];
  const feed = (): Promise<void> => {
    const values = Array.from({ length: 20 }, (_, index) => `${sent.length + index}`);
    sent.push(...values);
    return cluster.write(
      'numbers',
      0,
      values.map((value) => ['', value]),
    );
  };
  const untilWorking = () => Promise.all(COPIES.map((topic) => cluster.untilGrown(topic)));
  await repeatDuring(feed, async () => {
    const first = startFlink();
    await untilWorking();
    await cluster.crash([1], untilWorking);
    await first.kill();
    await cluster.crash([2]);
    startFlink({ 'execution.state-recovery.path': `file://${lastCheckpoint()}` });
    await untilWorking();
  });
  for (const topic of COPIES) await expect.poll(() => cluster.values(topic), PATIENTLY).toEqual(sent);
  await annotate(`${sent.length} records`);
});
