/** In running order. Workloads that share warm clusters are adjacent. */

import { services } from '../services/services.ts';
import type { Workload } from '../workload.ts';
import { compaction } from './compaction.ts';
import { consume } from './consume.ts';
import { floor } from './floor.ts';
import { latency } from './latency.ts';
import { many, restart, start } from './lifecycle.ts';
import { batchSize, brokers, keys, partitions, produce, recordSize } from './produce.ts';
import { javaProducer, tools, toolsLatency } from './tools.ts';

export const WORKLOADS: readonly Workload[] = [
  latency,
  toolsLatency,
  produce,
  keys,
  consume,
  javaProducer,
  tools,
  services,
  recordSize,
  batchSize,
  partitions,
  compaction,
  start,
  restart,
  many,
  brokers,
  floor,
];
