import type { Finding } from '../../admin-api/finding.ts';
import { counted } from '../../std/counted.ts';
import { sizeText } from '../../std/size-text.ts';
import type { Collector, Obstacle } from '../partition/kept/collector.ts';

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
    cause: `Batches of ${path} are corrupt or unreadable, and no other replica has repaired them`,
    remedy:
      'Start the brokers with the other replicas. If there are none, trim the partition or wait for its retention',
  }),
  unowned: (path) => ({
    cause: `${path} refers to them, but belongs to no running replica`,
    remedy: 'Finish a recovery that is under way. Otherwise move the folder of that file out of the data directory',
  }),
};

export function* keptFindings(brokerId: number, collector: Collector, nowMs: number): Generator<Finding> {
  const { deadBytes, overdueBytes, totals, obstacles } = collector;
  const stuck = [...obstacles.values()].filter(({ sinceMs }) => nowMs - sinceMs >= STUCK_MS);
  if (stuck[0] !== undefined) {
    yield {
      code: 'dead-bytes-stuck',
      severity: 'warning',
      problem: `Broker ${brokerId} cannot remove ${counted(stuck.length, 'kept WAL segment')}, and has ${sizeText(deadBytes)} of dead bytes`,
      consequence: 'Deleted records stay on its disk, and their space does not come back',
      ...ADVICE[stuck[0].kind](stuck[0].path),
    };
  } else if (overdueBytes > 0) {
    yield {
      code: 'dead-bytes',
      severity: 'notice',
      problem: `Broker ${brokerId} is freeing ${sizeText(overdueBytes)} of its ${sizeText(deadBytes)} of dead bytes, and has freed ${sizeText(totals.collectedBytes)} since its start`,
      cause: 'Deleted records share kept WAL segments with live ones, which must be written again first',
      consequence: 'Their space comes back later, and the collection competes with producers for the disk',
      remedy: 'Wait. If the amount keeps growing, the broker needs a faster disk',
    };
  }
}
