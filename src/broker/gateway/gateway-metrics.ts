import type { Clock } from '../../std/environment.ts';
import { FetchedTopics } from './fetched-topics.ts';
import { SerialProducers } from './serial-producers.ts';

/** Why a gateway closed a client's connection. */
export type CloseReason = 'paused' | 'cut_off' | 'empty_request' | 'rewind' | 'starved' | 'stopping';

export class GatewayMetrics {
  /** Requests sent to other brokers. */
  forwardedRequests = 0;
  /** Batches sent again after a leader failed or rejected them. */
  retriedBatches = 0;
  /** Produce requests of kafkajs clients that have no gateway: the feature level is too low, or they are exempt. */
  unprotectedRequests = 0;
  readonly closedConnections: Record<CloseReason, number> = {
    paused: 0,
    cut_off: 0,
    empty_request: 0,
    rewind: 0,
    starved: 0,
    stopping: 0,
  };
  readonly fetchedTopics: FetchedTopics;
  readonly serialProducers: SerialProducers;

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.fetchedTopics = new FetchedTopics(clock);
    this.serialProducers = new SerialProducers(clock);
  }
}
