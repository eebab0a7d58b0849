/** Decides which peers the transport's handshake accepts. */
import type { BrokerId } from '../../../std/brands.ts';
import type { MetadataStateMachine } from '../metadata/metadata-state-machine.ts';

/**
 * Returns the reason to reject a peer of this cluster, if any. `liveStoreOf` gives a connected broker's directory id. A
 * new directory under a known broker id is accepted so that it can register. Its replicas get new ids, so it can never
 * act for the lost ones.
 */
export function refuseStore(
  { image, floorLevel }: Pick<MetadataStateMachine, 'image' | 'floorLevel'>,
  peer: { readonly brokerId: BrokerId; readonly storeId: string; readonly featureLevel: number },
  liveStoreOf: (broker: BrokerId) => string | undefined,
): string | undefined {
  if (image.retiredStores.has(peer.storeId)) {
    return `data directory ${peer.storeId} of broker ${peer.brokerId} was replaced or unregistered, and is no longer part of the cluster`;
  }
  if (peer.featureLevel < image.featureLevel) {
    return `broker ${peer.brokerId} supports feature levels up to ${peer.featureLevel}, but the cluster is at ${image.featureLevel}: it needs a newer version`;
  }
  if (peer.featureLevel < floorLevel) {
    return `broker ${peer.brokerId} supports feature levels up to ${peer.featureLevel}, but this version needs ${floorLevel}: stop all brokers, and start them with this version`;
  }
  const live = liveStoreOf(peer.brokerId);
  if (live === undefined || live === peer.storeId) return undefined;
  return `broker ${peer.brokerId} is already running with data directory ${live}: two brokers must not have the same node.id`;
}
