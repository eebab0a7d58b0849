import { defineConfig } from 'vitest/config';

export default defineConfig({
  test: {
    include: ['src/**/*.test.ts', 'test/**/*.test.ts', 'scripts/**/*.test.ts'],
    setupFiles: ['test/support/seed-properties.ts'],
    // No broker of a test asks the machine for its role.
    env: { AWS_EC2_METADATA_DISABLED: 'true' },
    // Test files share their modules, so none may call vi.mock. test/support/replace-once.ts serves in its place.
    isolate: false,
    pool: 'forks',
    maxWorkers: 2,
    testTimeout: 180_000,
    // Some start brokers.
    hookTimeout: 180_000,
  },
});
