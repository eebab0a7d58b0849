/** Why a cluster below the floor must not raise itself: the operator of a rolling upgrade counts on a way back. */
import type { RaftGroups } from '../../../raft/raft-group.ts';
import type { BrokerId } from '../../../std/brands.ts';
import type { MetadataStateMachine } from '../metadata/metadata-state-machine.ts';

type Metadata = Pick<MetadataStateMachine, 'image' | 'isBelowFloor' | 'floorLevel'>;

const STOP_ALL = 'stop all brokers, and start them with the new version';

/** A connected broker supports the floor, but runs an older version. */
export function floorObstacle(
  metadata: Metadata,
  raft: Pick<RaftGroups, 'featureLevelOf'>,
  own: BrokerId,
): string | undefined {
  if (!metadata.isBelowFloor) return undefined;
  const ownLevel = raft.featureLevelOf(own)!;
  const older = [...metadata.image.brokers.keys()].find((id) => (raft.featureLevelOf(id) ?? ownLevel) < ownLevel);
  if (older === undefined) return undefined;
  return `${problem(metadata, own, older)}, and run flotilla cluster raise before you upgrade. Or ${STOP_ALL}`;
}

/** A registered broker that does not support the floor is running. Without a link, it would pass for offline. */
export function handshakeObstacle(
  metadata: Metadata,
  peer: { readonly brokerId: BrokerId; readonly featureLevel: number },
  own: BrokerId,
): string | undefined {
  const { isBelowFloor, floorLevel, image } = metadata;
  if (!isBelowFloor || peer.featureLevel >= floorLevel || !image.brokers.has(peer.brokerId)) return undefined;
  return `${problem(metadata, own, peer.brokerId)}. To upgrade, ${STOP_ALL}`;
}

function problem({ image, floorLevel }: Metadata, own: BrokerId, older: BrokerId): string {
  return `The cluster is at feature level ${image.featureLevel}, but broker ${own} needs ${floorLevel}, and does not raise it while broker ${older} runs an older version. Start broker ${own} with that version again`;
}
