/** Why a wait for a share group goes on. */
import { holdIn, type SharePosition } from '../../client/admin/share-offsets.ts';
import { nameOf } from '../../client/topic-partition.ts';
import { counted } from '../../std/counted.ts';
import type { Obstacle } from './wait-until.ts';

const STATES = [
  ['waiting', 'waiting for a worker'],
  ['running', 'running'],
  ['delayed', 'in a backoff that advanceTime can skip'],
  ['archiving', 'waiting for the dead-letter topic'],
] as const;

const HOLDS = {
  pause: '; the group is paused',
  rate: '; the group is at its rate limit, whose interval advanceTime can skip',
  concurrency: '; the group is at its limit on concurrency',
};

/** Once a group has started in a partition, it gets every later record. */
export function checkStarted(positions: readonly SharePosition[]): Obstacle {
  if (positions.length === 0) return 'the group reads no existing topic';
  const missing = positions.find(({ start }) => start === null);
  return missing && `${nameOf(missing)} ${missing.isOffline ? 'is offline' : 'has not been fetched'}`;
}

export function checkUnfinished(positions: readonly SharePosition[], lagMax: number): Obstacle {
  const lag = positions.reduce((sum, each) => sum + (each.lag ?? 0), 0);
  const states = STATES.flatMap(([name, text]) => {
    const count = positions.reduce((sum, { counts }) => sum + (counts?.[name] ?? 0), 0);
    return count === 0 ? [] : `${count} ${text}`;
  });
  if (lag <= lagMax) return checkStarted(positions);
  const hold = holdIn(positions);
  return `the lag is ${counted(lag, 'record')} (${states.join(', ')})${hold ? HOLDS[hold] : ''}`;
}
