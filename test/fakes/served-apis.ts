import { ALL_APIS } from '../../src/kafka-protocol/api-keys.ts';
import { kafkaHandlers } from './kafka-handlers.ts';

/** Kafka's APIs that a broker has handlers for. */
export function servedApis(): typeof ALL_APIS {
  const handlers = kafkaHandlers();
  return ALL_APIS.filter(({ key, versions }) => handlers.find(key, versions.min) !== undefined);
}
