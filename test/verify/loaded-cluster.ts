/** Real brokers with fault injection, the chaos workload and its checker. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'vitest';
import { checkHistory } from '../chaos/checker/check-history.ts';
import { ClientNetwork } from '../chaos/clients/network.ts';
import { ChaosCluster } from '../chaos/cluster/chaos-cluster.ts';
import { compileShim } from '../chaos/faults/compile.ts';
import { Recorder } from '../chaos/history/recorder.ts';
import { Workload } from '../chaos/workload/workload.ts';

export interface LoadedCluster {
  readonly cluster: ChaosCluster;
  readonly folder: string;
  /** Stops the load, reads everything and checks the history. */
  expectNoViolations(): Promise<void>;
  close(): Promise<void>;
}

export async function startLoadedCluster(nodes: number, properties: Record<string, string>): Promise<LoadedCluster> {
  const folder = mkdtempSync(join(tmpdir(), 'flotilla-loaded-'));
  const shim = compileShim(folder);
  if ('missing' in shim) throw new Error(shim.missing);
  const cluster = await ChaosCluster.open({
    directory: join(folder, 'cluster'),
    chaosDirectory: join(folder, 'controls'),
    port: Number(process.env.FLOTILLA_PORT ?? 28_600),
    nodes,
    properties: {
      'group.initial.rebalance.delay.ms': '100',
      'offsets.topic.num.partitions': '3',
      'transaction.state.log.num.partitions': '3',
      ...properties,
    },
    seed: 1,
    shim: shim.path,
    brokerLinks: true,
  });
  await cluster.start();
  const recorder = new Recorder(join(folder, 'history.jsonl'));
  const workload = new Workload({
    network: new ClientNetwork(cluster.endpoints),
    recorder,
    seed: 1,
    replicationFactor: 3,
    partitions: 4,
    stepsPerSecond: 4,
    kafkajsSendsPerSecond: 1.5,
    requestTimeoutMs: 2_000,
    hasLargeRecords: false,
    readsAgain: false,
    sessionTimeoutMs: 6_000,
    usesSocketFactory: false,
  });
  await workload.start();
  return {
    cluster,
    folder,
    async expectNoViolations() {
      await workload.stop();
      expect(await workload.readEverything(60_000)).toEqual([]);
      await workload.kafkajs.readTransactions();
      const { counts, statistics } = checkHistory(recorder.events);
      expect(counts).toEqual({});
      expect(statistics.acknowledgedRecords).toBeGreaterThan(100);
      console.log(`${statistics.acknowledgedRecords} records acknowledged, ${statistics.acknowledgedReadRecords} read`);
    },
    async close() {
      await cluster.destroy();
      rmSync(folder, { recursive: true });
    },
  };
}
