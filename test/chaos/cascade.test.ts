/** The cascades for which `npm test` has no time. chaos.test.ts has the first one. */
import { expect, test } from 'vitest';
import { ScriptCluster } from '../support/script-cluster.ts';
import { runChaos } from './run-chaos.ts';

test.runIf(process.platform === 'linux')(
  'no acknowledged record is lost when brokers are killed all at once, in turn, and with one that never returns',
  { timeout: 600_000 },
  async () => {
    const place = await ScriptCluster.create();
    const output = await runChaos(place, '--cascade', '--nodes', '3', '--rest');
    expect(output.match(/kept: ([1-9]\d*) of \d+ acknowledged, \1 read back/g), output).toHaveLength(3);
    for (const name of ['all at once, restarted', 'each in turn', 'one never returns']) expect(output).toContain(name);
    // The history and the logs of a failed run are kept.
    await place.close();
  },
);
