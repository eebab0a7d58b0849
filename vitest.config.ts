import { availableParallelism } from 'node:os';
import { defineConfig } from 'vitest/config';
import { V8_OPTIONS } from './test/simulation/v8-options.ts';

/** The blocks of test ports (test/support) suffice for this many files at a time. */
const WORKERS_MAX = 8;

/** A test file belongs to the first project that matches it. */
export const PROJECTS = {
  /** The main job: kafkajs and metrics on real brokers, kills, a power loss, and seeds with every workload. */
  smoke: ['test/compat/first-cluster', 'test/chaos/chaos', 'test/simulation/cluster/every-workload'],
  /** What users install, and what earlier releases have promised. */
  package: ['test/package*', 'test/{interfaces,stored-data}/**/*'],
  /** Real processes, threads, sockets and disks. */
  cluster: [
    'test/{compat,differential}/**/*',
    'test/chaos/cascade',
    'test/chaos/faults/*',
    'src/{kafkajs,queue,raft/grpc,testing}/**/*',
    'src/**/node/**/*',
  ],
  /** Whole brokers or subsystems under faults, in simulated time. */
  simulation: [
    'test/simulation/**/*',
    'test/scenarios/random-cluster',
    'src/wal/{wal-damage,wal-model,damaged-frame}',
    'src/modules/backup/points/backup',
    'src/modules/lake/export/{lake,table-exporter}',
    'src/raft/identity/formation',
  ],
  unit: ['{src,test,scripts}/**/*'],
};

const patterns = Object.values(PROJECTS).map((stems) => stems.map((stem) => `${stem}.test.ts`));

export default defineConfig({
  test: {
    projects: Object.keys(PROJECTS).map((name, at) => ({
      extends: true,
      test: {
        name,
        include: patterns[at]!,
        exclude: ['**/node_modules/**', ...patterns.slice(0, at).flat()],
        execArgv: name === 'unit' || name === 'simulation' ? V8_OPTIONS : [],
        setupFiles: name === 'simulation' ? ['test/support/refuse-timeouts.ts'] : [],
      },
    })),
    setupFiles: ['test/support/seed-properties.ts', 'test/support/watchdog.ts', 'test/support/end-kafkajs-loop.ts'],
    env: {
      // No broker of a test asks the machine for its role.
      AWS_EC2_METADATA_DISABLED: 'true',
      // Tests start hundreds of processes, and each would spend 0.2 s on certificates that it does not need.
      NODE_EXTRA_CA_CERTS: '',
      UNTIL_TIMEOUT_MS: '30000',
    },
    // Test files share their modules, so none may call vi.mock. test/support/replace-once.ts serves in its place.
    isolate: false,
    pool: 'forks',
    maxWorkers: Math.min(availableParallelism(), WORKERS_MAX),
    testTimeout: 180_000,
    // Some start brokers.
    hookTimeout: 180_000,
    // The default of a second is too short for real brokers on a busy machine.
    expect: { poll: { timeout: 30_000 } },
  },
});
