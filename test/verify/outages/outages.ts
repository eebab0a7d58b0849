/** The columns of the table. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { KillableCluster } from '../killable-cluster.ts';

export type Cluster = Pick<KillableCluster, 'bootstrap' | 'createTopics' | 'crash' | 'restart'>;

export interface Outage {
  readonly label: string;
  /** Whether clients should get through it without a failed send. */
  readonly isGraceful: boolean;
  /** Resolves when all brokers serve again. */
  inflict(cluster: Cluster): Promise<void>;
}

const IDS = [1, 2, 3];

export const OUTAGES: Readonly<Record<string, Outage>> = {
  'rolling-restart': {
    label: 'Rolling restart',
    isGraceful: true,
    async inflict(cluster) {
      for (const id of IDS) await cluster.restart(id);
    },
  },
  'one-killed': {
    label: 'One killed for 20 s, each in turn',
    isGraceful: false,
    // Each has its turn, so that every client loses its leaders and its coordinator.
    async inflict(cluster) {
      for (const id of IDS) await cluster.crash([id], () => sleep(20_000));
    },
  },
  'two-killed': {
    label: 'Two killed for 90 s',
    isGraceful: false,
    inflict: (cluster) => cluster.crash([1, 2], () => sleep(90_000)),
  },
  'all-killed': {
    label: 'All killed for 10 s',
    isGraceful: false,
    inflict: (cluster) => cluster.crash(IDS, () => sleep(10_000)),
  },
};
