/** `npm run test:rest` runs the simulation at a low priority and raises its timeout, which a test's own would override. */
import { beforeEach, expect } from 'vitest';

const TIMEOUT_MIN_MS = 180_000;

beforeEach(({ task }) => {
  expect(task.timeout, 'A simulation test must not set a shorter timeout').toBeGreaterThanOrEqual(TIMEOUT_MIN_MS);
});
