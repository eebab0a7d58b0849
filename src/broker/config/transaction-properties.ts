import { boolean, int } from './config-definition.ts';

export const TRANSACTION_PROPERTIES = {
  'transaction.max.timeout.ms': int({
    default: 900_000,
    min: 1,
    documentation:
      'Maximum transaction timeout that a producer may request. A transaction is aborted when it times out.',
  }),
  'transactional.id.expiration.ms': int({
    default: 604_800_000,
    min: 1,
    documentation: 'Idle time after which a transactional id expires.',
  }),
  'transaction.remove.expired.transaction.cleanup.interval.ms': int({
    default: 3_600_000,
    min: 1,
    documentation: 'Interval between checks for expired transactional ids.',
  }),
  'transaction.connection.order.enable': boolean({
    default: true,
    documentation:
      'Drops a request and closes its connection if the transactional producer, or the member of a KIP-848 group, has since used a newer one. Disable it behind a proxy that spreads one client over several connections.',
  }),
  'transaction.settle.wait.ms': int({
    default: 1_000,
    min: 1,
    max: 30_000,
    documentation: "Maximum time that a response waits for partitions to learn a transaction's outcome.",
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
      'Replication factor of __transaction_state. If set, the topic is created once the cluster has that many brokers. If not set, it grows with the cluster, up to 3.',
  }),
};
