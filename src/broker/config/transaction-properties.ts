/** Transactions, by Kafka's names. */
import { boolean, int } from './config-definition.ts';

export const TRANSACTION_PROPERTIES = {
  'transaction.max.timeout.ms': int({
    default: 900_000,
    min: 1,
    documentation: 'Longest time-out that a transactional producer may ask for. Then its transaction is aborted.',
  }),
  'transactional.id.expiration.ms': int({
    default: 604_800_000,
    min: 1,
    documentation: 'Time without any use after which a transactional id is forgotten.',
  }),
  'transaction.remove.expired.transaction.cleanup.interval.ms': int({
    default: 3_600_000,
    min: 1,
    documentation: 'Time between two looks for transactional ids that can be forgotten.',
  }),
  'transaction.connection.order.enable': boolean({
    default: true,
    documentation:
      'A request of a transactional producer that has gone on over a younger connection is not executed. Turn it off behind a proxy that spreads one client over several connections.',
  }),
  'transaction.settle.wait.ms': int({
    default: 1_000,
    min: 1,
    max: 30_000,
    documentation:
      'Longest wait for partitions that have not heard yet how a transaction ended, before a client is answered.',
  }),
  'transaction.state.log.num.partitions': int({
    default: 50,
    min: 1,
    max: 1000,
    documentation: 'Partitions of __transaction_state, fixed when it is created.',
  }),
  'transaction.state.log.replication.factor': int({
    default: 3,
    min: 1,
    max: 32_767,
    documentation:
      'Replicas of __transaction_state. It is created once so many brokers live. If not set, as many as there are brokers then, up to 3.',
  }),
};
