import { encodePoint, type Point } from '../../src/modules/bucket/point.ts';

/** A recovery point that references data objects without assigning them to partitions. */
export function pointNaming(number: number, keys: readonly string[]): Point {
  return {
    number,
    clusterId: 'one',
    featureLevel: 4,
    startedMs: 0,
    metadata: new Uint8Array(0),
    gaps: [],
    objects: new Map(keys.map((key) => [key, 1])),
    rows: [],
  };
}

export function contentNaming(number: number, keys: readonly string[] = []): Uint8Array {
  return encodePoint(pointNaming(number, keys));
}
