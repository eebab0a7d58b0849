/** Code shared by cluster restores and topic restores. */

import type { ClusterController } from '../../../broker/cluster/controller/cluster-controller.ts';
import type { MetadataImage, TopicImage } from '../../../broker/cluster/metadata/metadata-image.ts';
import type { BackupOrigin } from '../../../broker/cluster/metadata/restored-from.ts';
import type { ClusterTime } from '../../../broker/cluster/time/cluster-time.ts';
import { logIndex, term } from '../../../std/brands.ts';
import type { Environment } from '../../../std/environment.ts';
import type { Log } from '../../../std/log.ts';
import type { OpenStore } from '../../../std/object-store.ts';
import { TERMS_SKIPPED } from '../../../std/term-era.ts';
import type { Point } from '../../bucket/point.ts';
import type { BackupAccess } from './backup-access.ts';
import type { Hole } from './repair-point.ts';
import type { RestoreProgress } from './restore-progress.ts';

export interface RestoreParts {
  readonly openStore: OpenStore;
  readonly controller: ClusterController;
  readonly time: ClusterTime;
  readonly access: BackupAccess;
  readonly progress: RestoreProgress;
  readonly environment: Environment;
  readonly log: Log;
  /** Whether the topic's records are copied to this cluster's bucket instead of its disks. */
  staysInBucket(topic: TopicImage): boolean;
}

/** More than the old cluster can have added since the point. */
const INDEXES_SKIPPED = 1_000_000;

/** Describes the point for the cluster metadata. */
export function originAt({ time }: RestoreParts, address: string, point: Point): BackupOrigin {
  return {
    address,
    clusterId: point.clusterId,
    point: point.number,
    pointMs: point.startedMs,
    timeMs: Math.floor(time.stampNowMs()),
    seed: {
      index: logIndex(Math.max(0, ...point.rows.map(({ index }) => index)) + INDEXES_SKIPPED),
      term: term(Math.max(0, ...point.rows.map((row) => row.term)) + TERMS_SKIPPED),
    },
  };
}

export function refuseNewerPoint({ number, featureLevel }: Point, image: MetadataImage): void {
  if (featureLevel <= image.featureLevel) return;
  throw new Error(
    `Recovery point ${number} needs feature level ${featureLevel}, but this cluster is at ${image.featureLevel}. Upgrade all brokers to a version that supports it, then run flotilla cluster raise`,
  );
}

/** Only the point's copy in the hold records what was skipped. */
export function refuseWithoutHold(isHeld: boolean, holes: readonly Hole[]): void {
  if (isHeld || holes.length === 0) return;
  throw new Error('--skip-damaged needs permission to create objects in the backup');
}

export function trimmedAddress(address: string): string {
  return address.replace(/(?<=[^/])\/+$/, '');
}
