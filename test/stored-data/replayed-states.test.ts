/** Apply must never change for entries that a release has written, or replicas of one group would differ. */
import { readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { HIGHEST_FEATURE_LEVEL } from '../../src/std/feature-level.ts';
import { replayedStates } from './replayed-states.ts';

const stored = (name: string): Buffer => readFileSync(new URL(name, import.meta.url));
const recorded = JSON.parse(`${stored('replayed-states.json')}`);
/** The states of the highest level are recorded when it is released. */
const isReleased = (name: string): boolean => name in recorded || !name.endsWith(`-${HIGHEST_FEATURE_LEVEL}.br`);
const released = readdirSync(new URL('.', import.meta.url)).filter((name) => name.endsWith('.br') && isReleased(name));

test.each(released)('%s replays to the states that record-states.ts has recorded', async (name) => {
  expect(await replayedStates(stored(name))).toEqual(recorded[name]);
});
