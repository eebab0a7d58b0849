/**
 * The fetchers of a kafkajs consumer: one for each broker that it knows. A fetcher without partitions sleeps. After a
 * failure or a change of the brokers, all must return before any starts again.
 */
import { ErrorCode } from '../../../../src/kafka-protocol/error-codes.ts';
import { asFailure } from './client-failure.ts';
import type { ClusterView } from './cluster-view.ts';
import type { ModelConsumer } from './model-consumer.ts';

const PARTITION_BYTES_MAX = 1_048_576;

/** Resolves when the client's process has exited. */
export async function runFetchers(view: ClusterView, consumer: ModelConsumer, maxWaitMs: number): Promise<void> {
  const { process } = view;
  while (!process.hasExited) {
    const failure = await runUntilChange(view, consumer, maxWaitMs).catch(asFailure);
    if (failure !== undefined) await process.sleep(process.options.settings.initialRetryMs).catch(asFailure);
  }
}

async function runUntilChange(view: ClusterView, consumer: ModelConsumer, maxWaitMs: number): Promise<void> {
  if (view.nodeIds.length === 0) await view.refresh();
  const { nodeIds } = view;
  let isRunning = true;
  const fetchOnce = async (nodeId: number): Promise<void> => {
    await view.refreshIfOld();
    if (!(await consumer.fetchFrom(nodeId, maxWaitMs, PARTITION_BYTES_MAX))) await view.process.sleep(maxWaitMs);
  };
  const run = async (nodeId: number): Promise<void> => {
    try {
      while (isRunning && `${view.nodeIds}` === `${nodeIds}`) {
        const failure = await fetchOnce(nodeId).catch(asFailure);
        if (failure?.kind === 'closed') view.forget(failure.port);
        else if (failure?.errorCode === ErrorCode.NOT_LEADER_OR_FOLLOWER) await view.refresh();
        else if (failure !== undefined && failure.kind !== 'unknownBroker') throw failure;
      }
    } finally {
      isRunning = false;
    }
  };
  const failures = await Promise.all(nodeIds.map((nodeId) => run(nodeId).catch(asFailure)));
  for (const failure of failures) if (failure !== undefined) throw failure;
}
