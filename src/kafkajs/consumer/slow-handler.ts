/**
 * kafkajs sends no heartbeats during a handler, so a slow one ends its consumer's session. Its transaction would then be
 * fenced each time, although no other member has done the work. Here heartbeats continue, as in Java's client.
 */
import { clients } from '../deliveries.ts';
import { wrap } from '../wrap.ts';
import type { Runner } from './internals.ts';

/** A handler is taken to hang after the default of Java's `max.poll.interval.ms`. */
const HANDLER_MS_MAX = 300_000;

export function repairSlowHandler(runner: Runner): void {
  const { consumerGroup: group, heartbeatInterval: interval } = runner;
  let activeMs = 0;

  wrap(runner, 'heartbeat', (heartbeat) => {
    activeMs = performance.now();
    return heartbeat();
  });
  wrap(runner, 'handleBatch', (handle, batch) => {
    if (batch.isEmpty() || clients.writers.size === 0) return handle(batch);
    activeMs = performance.now();
    // The runner's next heartbeat gets the same error.
    const timer = setInterval(() => {
      if (performance.now() - activeMs < HANDLER_MS_MAX) group.heartbeat({ interval }).catch(() => {});
    }, interval / 2).unref();
    return handle(batch).finally(() => clearInterval(timer));
  });
}
