import type { MetadataState } from '../../../broker/cluster/metadata/metadata-state.ts';
import { decodeMetadataState } from '../../../broker/cluster/metadata/metadata-state-codec.ts';

const decoded = new WeakMap<Uint8Array, MetadataState>();

/** Decodes a recovery point's metadata only once, however many checks of a restore need it. */
export function pointMetadata(bytes: Uint8Array): MetadataState {
  const state = decoded.get(bytes) ?? decodeMetadataState(bytes);
  decoded.set(bytes, state);
  return state;
}
