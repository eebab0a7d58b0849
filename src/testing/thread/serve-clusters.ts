import { parentPort } from 'node:worker_threads';
import { nodeTimers } from '../../node/node-time.ts';
import type { TimerHandle } from '../../std/environment.ts';
import { messageOf } from '../../std/message-of.ts';
import type { Call, Method, ToBrokers, ToCaller } from '../messages.ts';
import { type Methods, parseInput } from './inputs.ts';
import { startTestCluster } from './start-test-cluster.ts';

/** jest loads the package again for each test file, so a thread that stayed for good would leak once per file. */
const IDLE_MS = 3_000;

const clusters = new Map<number, Methods>();
const calls = new Map<number, { readonly cluster: number; readonly cancelled: AbortController }>();
let idleTimer: TimerHandle | undefined;

/** Executes the calls of the thread's parent. `beforeStop` runs while the parent still waits for this thread. */
export function serveClusters(beforeStop: () => void): void {
  reportIdleLater();
  parentPort!.on('message', (message: ToBrokers) => {
    if (message.kind === 'cancel') return calls.get(message.id)?.cancelled.abort();
    if (message.method === 'stop') beforeStop();
    void answer(message.id, message);
  });
}

function post(message: ToCaller): void {
  parentPort!.postMessage(message);
}

async function answer(id: number, call: Call): Promise<void> {
  const cancelled = new AbortController();
  const { signal } = cancelled;
  const cancellation = new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));
  const result = run(call, signal);
  calls.set(id, { cluster: call.cluster, cancelled });
  try {
    post({ kind: 'resolved', id, result: await Promise.race([result, cancellation]) });
  } catch (error) {
    post({ kind: 'rejected', id, message: messageOf(error) });
  }
  calls.delete(id);
  reportIdleLater();
}

function reportIdleLater(): void {
  idleTimer?.cancel();
  if (clusters.size === 0) idleTimer = nodeTimers.after(IDLE_MS, () => post({ kind: 'idle' }));
}

async function run({ cluster, method, input }: Call, signal: AbortSignal): Promise<unknown> {
  if (method === 'startBroker' || method === 'startCluster') {
    const started = await startTestCluster(parseInput(method, input), (line) => post({ kind: 'log', cluster, line }));
    clusters.set(cluster, started.methods);
    return started.addresses;
  }
  const methods = clusters.get(cluster)!;
  if (method === 'stop') {
    clusters.delete(cluster);
    for (const call of calls.values()) {
      if (call.cluster === cluster) call.cancelled.abort(new Error('The cluster was stopped'));
    }
  }
  return invoke(methods, method, input, signal);
}

function invoke<M extends Method>(methods: Methods, method: M, input: object, signal: AbortSignal): Promise<unknown> {
  return methods[method](parseInput(method, input), signal);
}
