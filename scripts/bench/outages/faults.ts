import { setTimeout as sleep } from 'node:timers/promises';
import type { ShimControl } from '../../../test/chaos/faults/shim-control.ts';
import type { HostedCluster } from '../hosted-cluster.ts';
import { cut, HOSTS, unplug } from '../private-network.ts';
import { untilInSync } from './topic.ts';

/** Clients get this long to notice the last restart. */
const AFTER_RESTARTS_MS = 10_000;
const STARVED = { stoppedMs: 475, runningMs: 25 };

interface Scene {
  readonly cluster: HostedCluster;
  readonly victim: number;
  readonly disks: ReadonlyMap<number, ShimControl>;
  readonly durationMs: number;
}

export interface Fault {
  readonly label: string;
  /** Nothing is healed, because the cluster is discarded. The trial lasts at least until this resolves. */
  inflict(scene: Scene): unknown;
}

const peersOf = (victim: number): number[] => HOSTS.filter((id) => id !== victim);

export const FAULTS: Readonly<Record<string, Fault>> = {
  none: { label: 'None', inflict: () => {} },
  kill: { label: 'kill -9', inflict: ({ cluster, victim }) => cluster.broker(victim).end('SIGKILL') },
  restart: {
    label: 'Rolling restart',
    async inflict({ cluster, victim }) {
      for (const id of [victim, ...peersOf(victim)]) {
        await cluster.broker(id).end('SIGTERM');
        await cluster.start([id]);
        await untilInSync(cluster.bootstrap);
      }
      await sleep(AFTER_RESTARTS_MS);
    },
  },
  deaf: {
    label: 'A broker hears no other broker',
    inflict({ victim }) {
      for (const peer of peersOf(victim)) cut(peer, victim);
    },
  },
  cut: {
    label: 'A one-way cut between two brokers',
    inflict: ({ victim }) => cut((victim % HOSTS.length) + 1, victim),
  },
  starved: {
    label: 'A broker runs 5% of the time',
    async inflict({ cluster, victim, durationMs }) {
      for (const endMs = performance.now() + durationMs; performance.now() < endMs; await sleep(STARVED.runningMs)) {
        cluster.broker(victim).signal('SIGSTOP');
        await sleep(STARVED.stoppedMs);
        cluster.broker(victim).signal('SIGCONT');
      }
    },
  },
  'slow-disk': {
    label: 'One disk takes 1 s a flush',
    inflict: (scene) => delayFlushes(scene, [scene.victim], 1000),
  },
  'hung-disk': {
    label: "One disk's flushes hang",
    inflict: (scene) => delayFlushes(scene, [scene.victim], 2 * scene.durationMs),
  },
  'slow-disks': { label: 'All disks take 1.7 s a flush', inflict: (scene) => delayFlushes(scene, HOSTS, 1700) },
  frozen: { label: 'A broker is frozen', inflict: ({ cluster, victim }) => cluster.broker(victim).signal('SIGSTOP') },
  vanished: {
    label: 'A host vanishes',
    async inflict({ cluster, victim }) {
      unplug(victim);
      await cluster.broker(victim).end('SIGKILL');
    },
  },
};

async function delayFlushes({ disks, durationMs }: Scene, ids: readonly number[], delayMs: number): Promise<void> {
  for (const id of ids) disks.get(id)!.set('syncDelayUs', delayMs * 1000);
  await sleep(durationMs);
  if (ids.some((id) => disks.get(id)!.count('delayed') === 0)) throw new Error('No flush was delayed');
}
