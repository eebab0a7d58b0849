/** A point can lack partitions that were still being restored. These need their source, which may have expired. */

import type { MetadataState } from '../../../broker/cluster/metadata/metadata-state.ts';
import type { RestoredTopic } from '../../../broker/cluster/metadata/restored-topic.ts';
import type { OpenStore } from '../../../std/object-store.ts';
import { ObjectStoreError } from '../../../std/object-store.ts';
import { nameOf } from '../../bucket/backup-keys.ts';
import type { Point } from '../../bucket/point.ts';
import { checkPoint } from '../points/restorable-point.ts';
import { topicHold } from './hold-names.ts';
import { openPoint } from './open-point.ts';
import { partOfPoint } from './part-of-point.ts';
import type { Hole } from './repair-point.ts';

export interface LostSources {
  /** The point's metadata, with the restores of the affected topics marked complete. */
  readonly captured: MetadataState;
  readonly holes: readonly Hole[];
}

export async function findLostSources(
  openStore: OpenStore,
  point: Point,
  captured: MetadataState,
): Promise<LostSources> {
  const rows = new Set(point.rows.map(nameOf));
  const holes: Hole[] = [];
  let { restoredTopics } = captured;
  for (const [topicId, restored] of captured.restoredTopics) {
    const partitions = restored.isComplete ? [] : (captured.topicById(topicId)?.partitions ?? []);
    const lacking = partitions.filter(({ partition }) => !rows.has(nameOf({ topicId, partition })));
    const flaw = lacking.length === 0 ? undefined : await flawOfSource(openStore, topicId, restored);
    if (flaw === undefined) continue;
    const problem = `It has no records: it was still being restored from recovery point ${restored.origin.point} at ${restored.origin.address}, which cannot be read (${flaw})`;
    holes.push(...lacking.map(({ partition }) => ({ topicId, partition, from: 0, to: 0, isStateLost: true, problem })));
    restoredTopics = restoredTopics.withChanges([[topicId, { ...restored, isComplete: true }]]);
  }
  return { captured: captured.with({ restoredTopics }), holes };
}

async function flawOfSource(
  openStore: OpenStore,
  topicId: string,
  restored: RestoredTopic,
): Promise<string | undefined> {
  try {
    const { folder, point } = await openPoint(openStore, restored.origin, topicHold(topicId));
    await checkPoint({ folder, point: partOfPoint(point, restored.topicId) }, () => undefined);
    return undefined;
  } catch (error) {
    const { message } = error as Error;
    if (!(error instanceof ObjectStoreError) || error.kind !== 'unavailable') return message;
    const need = `Topic ${restored.name} was still being restored from ${restored.origin.address}, which is unavailable`;
    throw new Error(`${need}: ${message}. Try again, or choose a later point with --point`, { cause: error });
  }
}
