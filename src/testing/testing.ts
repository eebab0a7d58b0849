/**
 * The export `flotilla/testing`. The files directly in this folder run in the caller's thread, where timers may be
 * fake and globals may belong to a test runner's sandbox. So they use no timers, and build all results and errors
 * themselves. The brokers run in a worker thread.
 */

import { builtProgram } from '../node/built-program.ts';
import { BrokerThread } from './broker-thread.ts';
import { openCluster } from './open-cluster.ts';
import type { Cluster, ClusterOptions, Options } from './testing.d.cts';

const PROGRAM = builtProgram('testing-thread.cjs');

/** It starts at once, so that the broker's code loads while the test file still imports its own. */
let thread = new BrokerThread(PROGRAM);

export async function startBroker(options: Options = {}): Promise<Cluster> {
  if ('brokers' in options) throw new Error('startBroker: options.brokers is an option of startCluster');
  return openCluster(runningThread(), 'startBroker', { ...options, brokers: 1 });
}

export async function startCluster(options: ClusterOptions = {}): Promise<Cluster> {
  if (typeof options !== 'object') throw new Error('startCluster: options must be an object, such as { brokers: 3 }');
  return openCluster(runningThread(), 'startCluster', options);
}

/** Clusters share a thread, so only the first one pays for loading the broker. */
function runningThread(): BrokerThread {
  if (thread.hasEnded) thread = new BrokerThread(PROGRAM);
  return thread;
}
