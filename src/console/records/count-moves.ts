import { distanceOf, type Move } from '../../client/operations/reset-plan.ts';
import type { Context } from '../context.ts';
import { sum } from '../sum.ts';
import { countRecords } from './count-records.ts';

/** Low limits, because a page repeats its dry run. */
const MOVES_MAX = 16;
const OFFSETS_MAX = 1000;

/** The records that an offset reset skips and repeats. A large reset is measured in offsets. */
export async function countMoves(planned: readonly Move[], context: Context) {
  const distances = planned.map(distanceOf).filter((distance) => distance !== 0);
  const isSmall = distances.length <= MOVES_MAX && sum(distances, Math.abs) <= OFFSETS_MAX;
  const moves = await Promise.all(
    planned.map(async (move) => {
      const { topic, partition, to } = move;
      const distance = distanceOf(move);
      if (distance === 0 || !isSmall) return { ...move, distance, isExact: distance === 0 };
      const span = { partition, from: Math.min(to, to - distance), to: Math.max(to, to - distance) };
      const { records, isExact } = await countRecords(topic, [span], context);
      return { ...move, distance: Math.sign(distance) * records, isExact };
    }),
  );
  return {
    moves,
    skipped: sum(moves, ({ distance }) => Math.max(0, distance)),
    repeated: sum(moves, ({ distance }) => Math.max(0, -distance)),
    isExact: moves.every(({ isExact }) => isExact),
  };
}
