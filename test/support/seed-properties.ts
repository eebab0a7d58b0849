/**
 * Property tests use a fixed seed, so that a failure appears with the change that caused it. For other cases:
 * FAST_CHECK_SEED=N npx vitest run.
 */
import * as fc from 'fast-check';

fc.configureGlobal({ seed: Number(process.env.FAST_CHECK_SEED ?? 1) });
