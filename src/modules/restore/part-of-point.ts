import type { Point } from '../remote/backup/point.ts';

/** Reduces a point to one topic. */
export function partOfPoint(point: Point, topicId: string | undefined): Point {
  const rows = point.rows.filter((row) => row.topicId === topicId);
  const named = new Set(rows.flatMap(({ state, extents }) => [state.key, ...extents.map(({ key }) => key)]));
  return {
    ...point,
    schemas: undefined,
    rows,
    gaps: point.gaps.filter((gap) => gap.topicId === topicId),
    objects: new Map([...point.objects].filter(([key]) => named.has(key))),
  };
}
