import type { Finding } from '../../admin-api/finding.ts';
import { counted } from '../../std/counted.ts';
import { sizeText } from '../../std/size-text.ts';
import type { Collector, Obstacle } from '../partition/kept/collector.ts';
import { MAP_SUFFIX } from '../partition/kept/hole-map.ts';

/** A repair, or the cleanup after a start, usually removes an obstacle sooner. */
const STUCK_MS = 60_000;

const ADVICE: Record<Obstacle['kind'], (path: string) => Pick<Finding, 'cause' | 'remedy'>> = {
  space: (path) => ({
    cause: `The disk has no room for the batches that must first be written to ${path}`,
    remedy: 'Free about 100 MB on the volume, or enlarge it',
  }),
  unwritten: (path) => ({
    cause: `A write to ${path} is waiting for the disk`,
    remedy: 'Check that the volume has space and responds',
  }),
  damage: (path) => ({
    cause: `Batches of ${path}, or rows of the .map beside it, are corrupt or missing, and no other replica has repaired them`,
    remedy:
      'Start the brokers with the other replicas. If there are none, trim the partition or wait for its retention',
  }),
  unowned: (path) => ({
    cause: `${path} refers to them, but belongs to no running replica`,
    remedy: 'Finish a recovery that is under way. Otherwise move the folder of that file out of the data directory',
  }),
};

export interface KeptFacts {
  readonly brokerId: number;
  readonly collector: Pick<
    Collector,
    'deadBytes' | 'overdueBytes' | 'missingPaths' | 'isWasteful' | 'totals' | 'obstacles'
  >;
  /** The replicas with corruption that is not repaired yet. */
  readonly damagedReplicas: number;
  readonly nowMs: number;
}

export function* keptFindings({ brokerId, collector, damagedReplicas, nowMs }: KeptFacts): Generator<Finding> {
  const { deadBytes, overdueBytes, missingPaths, isWasteful, totals, obstacles } = collector;
  // Deleted batches are never repaired, and nobody misses them.
  if (missingPaths.length > 0 && damagedReplicas > 0) {
    yield {
      code: 'kept-segments-missing',
      severity: 'critical',
      problem: `Broker ${brokerId} lacks ${counted(missingPaths.length, 'file')} that its records need, such as ${missingPaths[0]}`,
      cause: 'They were deleted, or its data directory was copied without them',
      consequence: 'The records count as corrupt, and cannot be read there unless another replica repairs them',
      remedy:
        'If you have the files, stop the broker and put them back. If they are lost and this finding stays, trim the partitions that its log names as corrupt',
    };
    // Without its maps, a broker cannot tell which bytes are dead.
    if (missingPaths.some((path) => path.endsWith(MAP_SUFFIX))) return;
  }
  const stuck = [...obstacles.values()].filter(({ sinceMs }) => nowMs - sinceMs >= STUCK_MS);
  if (stuck[0] !== undefined) {
    yield {
      code: 'dead-bytes-stuck',
      severity: 'warning',
      problem: `Broker ${brokerId} cannot remove ${counted(stuck.length, 'kept WAL segment')}, and has ${sizeText(deadBytes)} of dead bytes`,
      consequence: 'Deleted records stay on its disk, and their space does not come back',
      ...ADVICE[stuck[0].kind](stuck[0].path),
    };
  } else if (overdueBytes > 0 || isWasteful) {
    yield {
      code: 'dead-bytes',
      severity: 'notice',
      problem: `Broker ${brokerId} has ${sizeText(deadBytes)} of dead bytes, and has freed ${sizeText(totals.collectedBytes)} since its start`,
      cause: 'Deleted records share kept WAL segments with live ones, which must be written again first',
      consequence:
        overdueBytes > 0
          ? `It is freeing ${sizeText(overdueBytes)}. It may wait for batches that are about to expire, and writing the others competes with producers for the disk`
          : 'Their space comes back after two rounds of retention, once the load is light or they have grown',
      remedy: 'Wait. If the amount keeps growing, the broker needs a faster disk',
    };
  }
}
