/** kafkajs sends without timers, so an application's tests may have faked the global ones. */
import { performance } from 'node:perf_hooks';
import timers from 'node:timers';

export const { clearTimeout, setImmediate, setTimeout } = timers;
export const nowMs: () => number = performance.now.bind(performance);
