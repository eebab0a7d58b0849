import { assert } from '../../std/assert.ts';

/** Checks the first byte of commands and states. */
export function assertKnownLevel(level: number, knownLevel: number): void {
  assert(
    level >= 1 && level <= knownLevel,
    `The metadata of this cluster is at feature level ${level}, but this version supports levels up to ${knownLevel}: start a newer version`,
  );
}
