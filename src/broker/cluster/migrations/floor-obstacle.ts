import type { RaftGroups } from '../../../raft/raft-group.ts';
import type { BrokerId } from '../../../std/brands.ts';
import type { MetadataStateMachine } from '../metadata/metadata-state-machine.ts';

/** Why a cluster below the floor must not raise itself: the operator of a rolling upgrade counts on a way back. */
export function floorObstacle(
  { image, isBelowFloor, floorLevel }: Pick<MetadataStateMachine, 'image' | 'isBelowFloor' | 'floorLevel'>,
  raft: Pick<RaftGroups, 'featureLevelOf'>,
  own: BrokerId,
): string | undefined {
  if (!isBelowFloor) return undefined;
  const ownLevel = raft.featureLevelOf(own)!;
  const older = [...image.brokers.keys()].find((id) => (raft.featureLevelOf(id) ?? ownLevel) < ownLevel);
  if (older === undefined) return undefined;
  return `The cluster is at feature level ${image.featureLevel}, but broker ${own} needs ${floorLevel}, and does not raise it while broker ${older} runs an older version. Start broker ${own} with that version again, and run flotilla cluster raise before you upgrade. Or stop all brokers, and start them with the new version`;
}
