/**
 * The bug: nothing wakes a fetcher, which by default waits or sleeps for 5 s. Every retry, rebalance and stop waits for
 * it, and so does a partition that moves to its broker.
 */
import type { ConsumerConfig } from 'kafkajs';
import type { Runner } from './internals.ts';

/** The default of the Java client and of librdkafka. */
const MAX_WAIT_MS = 500;

/** With `minBytes`, the wait decides the size of the batches. */
export function repairLongWait({ consumerGroup }: Runner, { maxWaitTimeInMs, minBytes = 1 }: ConsumerConfig): void {
  if (maxWaitTimeInMs === undefined && minBytes <= 1) consumerGroup.maxWaitTime = MAX_WAIT_MS;
}
