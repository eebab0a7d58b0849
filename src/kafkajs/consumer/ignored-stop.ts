/**
 * The bug: a consumer that is joining ignores `stop()` and `disconnect()`, and runs on. One that is
 * replacing its fetchers, because a broker has come or gone, blocks the process in an endless loop.
 */
import type { Consumer } from 'kafkajs';
import { wrap } from '../wrap.ts';
import type { Runner } from './internals.ts';

interface Run {
  /** Repeats the call with which the application has ended the run. */
  end?: (() => Promise<void>) | undefined;
}

/** Returns the repair for each of the consumer's runners. */
export function repairIgnoredStop(consumer: Consumer): (runner: Runner) => void {
  let current: Run = {};
  for (const name of ['stop', 'disconnect'] as const) {
    wrap(consumer, name, (end) => {
      current.end = end;
      return end();
    });
  }
  wrap(consumer, 'connect', (connect) => {
    current.end = undefined;
    return connect();
  });

  return (runner) => {
    const run: Run = {};
    current = run;
    wrap(runner, 'start', async (start) => {
      await start();
      if (!run.end || !runner.running) return;
      await runner.stop();
      if (current === run) await run.end();
    });
    wrap(runner, 'onCrash', async (crash, error) => {
      if (current === run) await crash(error);
    });
    wrap(runner, 'fetch', (fetch, nodeId) => {
      if (!runner.running) void runner.fetchManager.stop();
      return fetch(nodeId);
    });
  };
}
