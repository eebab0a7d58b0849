/** Long-lasting faults. Each returns a function that heals it. */
import { CHANNEL } from '../../../../src/raft/transport.ts';
import { brokerId } from '../../../../src/std/brands.ts';
import type { SimulatedNode } from '../../cluster/simulated-node.ts';
import { type CatalogFaults, HEALTHY_CATALOG } from '../../simulated-catalog.ts';
import { type BucketFaults, HEALTHY_BUCKET, type SimulatedBucket } from '../../simulated-object-store.ts';
import type { BusyStage } from './busy-stage.ts';

type Heal = () => void;
/** `nodes` run, and no other fault has chosen the first two. */
type LastingFault = (stage: BusyStage, nodes: readonly [SimulatedNode, SimulatedNode]) => Heal;

const BUCKET_FAULTS: readonly Partial<BucketFaults>[] = [
  { unavailable: true },
  { denied: true },
  { full: true },
  { failedWrites: 1 },
  { lostAnswers: 1 },
];
const CATALOG_FAULTS: readonly Partial<CatalogFaults>[] = [
  { unavailable: true },
  { denied: true },
  { failedChanges: 1 },
  { refusedCommits: 1 },
];

export const LASTING_FAULTS: Readonly<Record<string, LastingFault>> = {
  backupBucket: (stage) => breakBucket(stage, stage.backup.bucket),
  tableBucket: (stage) => breakBucket(stage, stage.lake.bucket),
  catalog({ cluster, lake }) {
    const { faults } = lake.catalog!;
    Object.assign(faults, cluster.random.pick(CATALOG_FAULTS));
    return () => Object.assign(faults, HEALTHY_CATALOG);
  },
  oneDown: (stage, [node]) => kill(stage, [node]),
  twoDown: kill,
  paused(_, [node]) {
    node.pause();
    return () => node.resume();
  },
  isolated({ cluster }, [node]) {
    cluster.isolate(node);
    return () => cluster.network.heal();
  },
  cut({ cluster }, [some, other]) {
    cluster.cut(some, other);
    return () => cluster.network.heal();
  },
  blockedOneWay({ cluster: { network } }, [some, other]) {
    network.block(brokerId(some.brokerId), brokerId(other.brokerId));
    return () => network.heal();
  },
  mutedChannel({ cluster: { network, time, random } }, [some, other]) {
    const channel = random.pick([CHANNEL.append, CHANNEL.bulk]);
    return repeat(time, () => network.muteChannel(brokerId(some.brokerId), brokerId(other.brokerId), channel));
  },
  oneDiskStalled: (stage, [node]) => stall(stage, [node]),
  twoDisksStalled: stall,
  oneDiskFull: (stage, [node]) => fill(stage, [node]),
  twoDisksFull: fill,
};

function breakBucket({ cluster }: BusyStage, { faults }: SimulatedBucket): Heal {
  Object.assign(faults, cluster.random.pick(BUCKET_FAULTS));
  return () => Object.assign(faults, HEALTHY_BUCKET);
}

function kill({ cluster }: BusyStage, nodes: readonly SimulatedNode[]): Heal {
  for (const node of nodes) node.crash(cluster.random, true);
  return () => {
    for (const node of nodes) node.start();
  };
}

function stall({ faultsEndMs }: BusyStage, nodes: readonly SimulatedNode[]): Heal {
  for (const node of nodes) node.stalledUntilMs = faultsEndMs;
  return () => undefined;
}

/** Whatever a broker deletes, another program takes the space. */
function fill({ cluster }: BusyStage, nodes: readonly SimulatedNode[]): Heal {
  const stop = repeat(cluster.time, () => {
    for (const { disk } of nodes) disk.capacityBytes = Math.min(disk.capacityBytes, disk.usedBytes + 32 * 1024);
  });
  return () => {
    stop();
    for (const { disk } of nodes) disk.capacityBytes = 2 ** 40;
  };
}

function repeat(time: BusyStage['cluster']['time'], action: () => void): Heal {
  let isOver = false;
  const again = (): void => {
    if (isOver) return;
    action();
    time.after(100, again);
  };
  again();
  return () => {
    isOver = true;
  };
}
