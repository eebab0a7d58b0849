/** Short runs of `npm run chaos`, with real brokers and kafkajs. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, test } from 'vitest';
import { ScriptCluster } from '../support/script-cluster.ts';
import { compileShim } from './faults/compile.ts';
import { runChaos } from './run-chaos.ts';
import type { RunResult } from './run-scenario.ts';

const SEED = 1;

/** It lends its ports and its directory, and is never started. */
let place: ScriptCluster;
beforeEach(async ({ task }) => {
  place = await ScriptCluster.create();
  // The history and the logs of a failed run are kept.
  return () => (task.result?.state === 'fail' ? undefined : place.close());
});

describe.runIf(process.platform === 'linux')('no acknowledged record is lost', { timeout: 600_000 }, () => {
  test('when brokers are killed one after the other until none is left', async () => {
    const output = await runChaos(place, '--cascade', '--nodes', '3', '--short');
    expect(output).toMatch(/kept: ([1-9]\d*) of \d+ acknowledged, \1 read back/);
  });

  test('when all brokers lose power, and with it their unflushed writes', async ({ skip }) => {
    const shim = compileShim(place.directory);
    if ('missing' in shim) skip(shim.missing);
    await runChaos(place, '--scenario', 'power-loss-small-files', '--seconds', '5', '--seed', `${SEED}`);
    const file = join(place.directory, `power-loss-small-files-${SEED}`, 'result.json');
    const { faults, failures }: RunResult = JSON.parse(readFileSync(file, 'utf8'));
    expect(faults[0]).toMatchObject({
      kind: expect.stringContaining('power loss of all'),
      evidence: expect.any(String),
    });
    expect(failures).toEqual([]);
  });
});
