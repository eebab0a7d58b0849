/** Each choice of a plan depends only on the seed and the choice's name, so a new choice changes no other. */
import { assert } from '../../../src/std/assert.ts';
import { crc32c } from '../../../src/std/crc32c.ts';
import { SeededRandom } from '../../../src/std/seeded-random.ts';

export type Draw = (name: string) => SeededRandom;

export function drawsOf(seed: number): Draw {
  const salt = new SeededRandom(seed).uint32();
  const names = new Set<string>();
  return (name) => {
    assert(!names.has(name), `Two choices are named ${name}`);
    names.add(name);
    return new SeededRandom(salt + crc32c(Buffer.from(name)));
  };
}

/** `shares` has the probability of each fault. */
export function drawFaults<Fault extends string>(draw: Draw, shares: Readonly<Record<Fault, number>>): Fault[] {
  return (Object.keys(shares) as Fault[]).filter((fault) => draw(`fault.${fault}`).chance(shares[fault]));
}
