import { defineConfig } from 'vitest/config';

export default defineConfig({
  test: {
    include: ['src/**/*.test.ts', 'test/**/*.test.ts', 'scripts/**/*.test.ts'],
    setupFiles: ['test/support/seed-properties.ts'],
    env: {
      // No broker of a test asks the machine for its role.
      AWS_EC2_METADATA_DISABLED: 'true',
      // Tests start hundreds of processes, and each would spend 0.2 s on certificates that it does not need.
      NODE_EXTRA_CA_CERTS: '',
    },
    // Test files share their modules, so none may call vi.mock. test/support/replace-once.ts serves in its place.
    isolate: false,
    pool: 'forks',
    maxWorkers: 2,
    testTimeout: 180_000,
    // Some start brokers.
    hookTimeout: 180_000,
  },
});
