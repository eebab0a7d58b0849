/** Bit rot in a bucket: objects vanish, and bits flip. */

import { DATA, HOLDS, TIER } from '../../../src/modules/bucket/backup-keys.ts';
import { decodePoint, isPoint } from '../../../src/modules/bucket/point.ts';
import type { SeededRandom } from '../../../src/std/seeded-random.ts';
import { expandPoint } from '../../support/expand-point.ts';

const DAMAGED_MAX = 3;

/** Returns a copy with some corrupt objects. Objects held by another restore are spared: they are not rechecked. */
export function damagedBackup(
  objects: ReadonlyMap<string, Uint8Array>,
  random: SeededRandom,
): ReadonlyMap<string, Uint8Array> {
  const damaged = new Map(objects);
  const held = new Set<string>();
  for (const [key, content] of objects) {
    if (!key.includes(`/${HOLDS}`) || !isPoint(content)) continue;
    const folder = key.slice(0, key.indexOf('/') + 1);
    const point = expandPoint(decodePoint(content), (name) => objects.get(folder + name));
    for (const name of point.objects.keys()) held.add(name);
  }
  const candidates = [...objects.keys()].filter(
    (key) => (key.includes(`/${DATA}`) || key.includes(`/${TIER}`)) && !held.has(key.slice(key.indexOf('/') + 1)),
  );
  for (let left = random.between(1, DAMAGED_MAX); left > 0 && candidates.length > 0; left--) {
    const key = random.pick(candidates);
    if (random.chance(0.5)) {
      damaged.delete(key);
      continue;
    }
    const content = new Uint8Array(objects.get(key)!);
    const at = random.below(content.length);
    content[at] = content[at]! ^ (1 << random.below(8));
    damaged.set(key, content);
  }
  return damaged;
}
