/** Two NestJS applications with default settings, one emitting and one handling events, while brokers are killed. */
import { execFileSync } from 'node:child_process';
import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { buildSync } from 'esbuild';
import { describe, expect, test } from 'vitest';
import { builtFile } from '../support/build.ts';
import { KillableCluster, PATIENTLY } from './killable-cluster.ts';
import { RunningProgram } from './running-program.ts';

const PARTITIONS = 6;
const EVENTS_PER_STEP = 2_000;

/** Runs an application of the folder `nestjs`, and passes on each line of JSON that it prints. */
function start<Line>(
  cluster: KillableCluster,
  preload: readonly string[],
  name: string,
  onLine: (line: Line) => void,
): RunningProgram {
  const outfile = join(cluster.directory, `${name}.mjs`);
  buildSync({
    entryPoints: [fileURLToPath(new URL(`nestjs/${name}`, import.meta.url))],
    outfile,
    tsconfigRaw: { compilerOptions: { experimentalDecorators: true } },
  });
  const program = new RunningProgram(process.execPath, [...preload, outfile, cluster.bootstrap]);
  void (async () => {
    for (;;) {
      const line = await program.nextLine().catch(() => undefined);
      if (line === undefined) return;
      onLine(JSON.parse(line));
    }
  })();
  return program;
}

describe.each([
  ['unmodified', []],
  ['repaired', ['--import', builtFile('kafkajs-register.cjs')]],
])('with %s kafkajs', (_, preload) => {
  const cluster = new KillableCluster();

  test('a NestJS microservice handles every event that was emitted while each broker is killed in turn', async () => {
    symlinkSync(execFileSync('nestjs-modules', { encoding: 'utf8' }).trim(), join(cluster.directory, 'node_modules'));
    await cluster.createTopics(PARTITIONS, 'orders');
    const emitted: number[] = [];
    const handled = new Set<number>();
    const partitions = new Set<number>();
    start<{ id: number; partition: number }>(cluster, preload, 'billing.ts', ({ id, partition }) => {
      handled.add(id);
      partitions.add(partition);
    });
    const shop = start<number[]>(cluster, preload, 'shop.ts', (ids) => emitted.push(...ids));
    const untilMoreEmitted = async (): Promise<void> => {
      const enough = emitted.length + EVENTS_PER_STEP;
      await expect.poll(() => emitted.length, PATIENTLY).toBeGreaterThan(enough);
    };

    // A new group begins at the end of each partition, so only later events are owed to it.
    await expect.poll(() => partitions.size, PATIENTLY).toBe(PARTITIONS);
    await untilMoreEmitted();
    const owedFrom = emitted.length;
    for (const broker of [1, 2, 3]) {
      await cluster.crash([broker], untilMoreEmitted);
      await untilMoreEmitted();
    }
    await shop.kill();

    const stored = new Set((await cluster.values('orders', PARTITIONS)).map((value) => JSON.parse(value!).id));
    expect(emitted.filter((id) => !stored.has(id)).length, 'emitted, but not stored').toBe(0);
    const owed = emitted.slice(owedFrom);
    await expect.poll(() => owed.filter((id) => !handled.has(id)).length, PATIENTLY).toBe(0);
    console.log(`${owed.length} events were emitted during the kills, and all were handled`);
  });
});
