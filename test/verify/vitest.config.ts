import { defineConfig } from 'vitest/config';

/** The files of `npm run verify`, whose names keep them out of `npm test`. */
export default defineConfig({
  test: {
    include: ['test/verify/**/*.verify.ts'],
    // Keeps test brokers from querying the instance metadata service.
    env: { AWS_EC2_METADATA_DISABLED: 'true' },
    setupFiles: ['test/support/end-kafkajs-loop.ts'],
    pool: 'forks',
    maxWorkers: 1,
    testTimeout: 400_000,
    hookTimeout: 180_000,
  },
});
