/**
 * The bug: some passing faults count as not retriable, so the consumer crashes and never restarts. The most common is a
 * rebalance that rejects a handler's `commitOffsets()`, whose error is wrapped so that the runner does not recognize it.
 */
import type { KafkajsError } from '../internals.ts';
import { wrap } from '../wrap.ts';
import { isOneOf, needsRejoin, rootCauseOf } from './errors.ts';
import type { Runner } from './internals.ts';

const PASSING = ['KafkaJSGroupCoordinatorNotFound', 'KafkaJSLockTimeout', 'BROKER_NOT_AVAILABLE', 'UNKNOWN'];

export function repairFinalCrash(runner: Runner): void {
  wrap(runner.fetchManager, 'start', (start) =>
    start().catch((error: KafkajsError) => {
      throw isOneOf(error, ['KafkaJSNonRetriableError']) && needsRejoin(error.cause) ? error.cause : error;
    }),
  );
  wrap(runner, 'onCrash', (crash, error) => {
    const cause = rootCauseOf(error);
    if (cause.retriable === false && isOneOf(cause, PASSING)) Object.assign(cause, { retriable: true });
    return crash(error);
  });
}
