/** In running order. Workloads that share warm clusters are adjacent. */

import { services } from '../services/services.ts';
import type { Workload } from '../workload.ts';
import { backup } from './backup.ts';
import { clients, connections, fanOut } from './clients.ts';
import { compaction } from './compaction.ts';
import { consume } from './consume.ts';
import { failover } from './failover.ts';
import { floor } from './floor.ts';
import { fsync } from './fsync.ts';
import { kafkajs, kafkajsConsumer } from './kafkajs.ts';
import { lake } from './lake.ts';
import { latency } from './latency.ts';
import { many, restart, start } from './lifecycle.ts';
import { logSize } from './log-size.ts';
import { batchSize, brokers, keys, partitions, produce, recordSize } from './produce.ts';
import { reconnect } from './reconnect.ts';
import { rollingRestart } from './rolling-restart.ts';
import { shareConsumer } from './share-consumer.ts';
import { javaProducer, tools, toolsLatency } from './tools.ts';
import { transactions } from './transactions.ts';
import { trickle } from './trickle.ts';

export const WORKLOADS: readonly Workload[] = [
  latency,
  toolsLatency,
  produce,
  keys,
  consume,
  javaProducer,
  tools,
  shareConsumer,
  fsync,
  connections,
  clients,
  fanOut,
  trickle,
  kafkajs,
  services,
  reconnect,
  recordSize,
  batchSize,
  partitions,
  logSize,
  transactions,
  compaction,
  backup,
  lake,
  start,
  failover,
  kafkajsConsumer,
  rollingRestart,
  restart,
  many,
  brokers,
  floor,
];
