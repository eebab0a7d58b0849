import type { Program } from '../support/broker-process.ts';
import type { Properties } from '../support/cluster-layout.ts';
import { ProcessCluster } from '../support/process-cluster.ts';
import { s3Properties } from './versitygw.ts';

/** One broker that moves records to a bucket of versitygw without delay. It is not started yet. */
export function tieredBroker(
  program: Program,
  endpoint: string,
  bucket: string,
  more: Properties = {},
): Promise<ProcessCluster> {
  const properties = {
    'remote.storage.url': `s3://${bucket}`,
    ...s3Properties(endpoint),
    'remote.log.manager.task.interval.ms': 500,
    'log.retention.check.interval.ms': 500,
    ...more,
  };
  return ProcessCluster.create({ nodes: 1, program, properties: () => properties });
}
