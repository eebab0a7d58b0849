import { decodeHoles } from '../../../../src/broker/partition/kept/hole.ts';
import type { SimulatedNode } from '../simulated-node.ts';

/**
 * Checks a quiet broker against the maps on its disk: it has counted the live bytes of each kept file exactly, and has
 * removed those that no hole needs.
 */
export function whyUncollected({ keptFiles, disk, brokerId }: SimulatedNode): string | undefined {
  const needed = new Map<number, number>();
  const paths = disk.paths();
  const written = paths.filter((path) => path.endsWith('.map')).flatMap((path) => decodeHoles(disk.readBytes(path), 0));
  const unwritten = [...keptFiles!.maps.keys()].flatMap((map) => map.unwritten);
  for (const { isFilled, place, sizeBytes } of [...written, ...unwritten]) {
    if (!isFilled) needed.set(place.keptId, (needed.get(place.keptId) ?? 0) + sizeBytes);
  }
  for (const { id, path, liveBytes, isInWal } of keptFiles!.byId.values()) {
    const neededBytes = needed.get(id) ?? 0;
    needed.delete(id);
    if (neededBytes !== liveBytes) return `Broker ${brokerId} counts ${liveBytes} bytes in ${path}, not ${neededBytes}`;
    if (neededBytes === 0 && !isInWal) return `Broker ${brokerId} still has ${path}, which nothing needs`;
  }
  return needed.size === 0 ? undefined : `Broker ${brokerId} has holes in ${[...needed.keys()]}, which it has removed`;
}
