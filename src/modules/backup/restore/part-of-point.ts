import { objectsOf, type Point } from '../../bucket/point.ts';

/** Reduces a point to one topic. */
export function partOfPoint(point: Point, topicId: string | undefined): Point {
  const rows = point.rows.filter((row) => row.topicId === topicId);
  return {
    ...point,
    schemas: undefined,
    rows,
    gaps: point.gaps.filter((gap) => gap.topicId === topicId),
    objects: objectsOf(rows, point.objects),
  };
}
