import { describe, expect, it } from 'vitest';
import { importBundled } from '../import-bundled.ts';

const { STORIES } = await importBundled<typeof import('./stories.ts')>('test/simulation/stories/stories.ts');
const SEEDS = [1, 2];

describe('Scripted scenario', () => {
  for (const [name, story] of Object.entries(STORIES)) {
    it(`passes: ${name}`, async () => {
      for (const seed of SEEDS) await expect(story(seed), `seed ${seed}`).resolves.toBeUndefined();
    });
  }
});
