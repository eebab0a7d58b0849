import type { SeededRandom } from '../../../src/std/seeded-random.ts';
import type { SimulatedNode, Volumes } from './simulated-node.ts';

/** An operator's mistake with the two volumes of a running broker. Undefined if it has only one. */
export function drawWrongVolumes(node: SimulatedNode, other: SimulatedNode, random: SeededRandom): Volumes | undefined {
  const { disk: data, walDisk: wal } = node;
  if (wal === undefined) return undefined;
  const mistakes: (() => Volumes)[] = [
    () => ({ data, wal: node.newDisk() }),
    () => ({ data: node.newDisk(), wal }),
    () => ({ data: wal, wal: data }),
    () => ({ data, wal: undefined }),
  ];
  const { disk: otherData, walDisk: otherWal } = other;
  if (other !== node && other.state === 'running' && otherWal !== undefined) {
    mistakes.push(
      () => ({ data, wal: node.snapshotOf(otherWal) }),
      () => ({ data: node.snapshotOf(otherData), wal }),
    );
  }
  return random.pick(mistakes)();
}
