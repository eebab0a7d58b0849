/** The metadata image of a simulated broker. */
import { MetadataStateMachine } from '../../../src/broker/cluster/metadata/metadata-state-machine.ts';
import { METADATA_GROUP_ID } from '../../../src/std/brands.ts';
import type { SimulatedNode } from './simulated-node.ts';

/** Undefined unless its process runs and has the metadata group. */
export function imageOf(node: SimulatedNode): MetadataStateMachine['image'] | undefined {
  const machine = node.driver?.get(METADATA_GROUP_ID)?.stateMachine;
  return machine instanceof MetadataStateMachine ? machine.image : undefined;
}

/** The newest image among the brokers. Others may not know yet that a topic was recreated. */
export function newestImage(nodes: readonly SimulatedNode[]): MetadataStateMachine['image'] | undefined {
  const images = nodes.map(imageOf).filter((image) => image !== undefined);
  return images.reduce<MetadataStateMachine['image'] | undefined>(
    (newest, image) => (newest === undefined || image.appliedIndex > newest.appliedIndex ? image : newest),
    undefined,
  );
}
