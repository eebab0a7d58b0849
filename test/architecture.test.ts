/** Enforces the import rules of docs/architecture.md, and which files may access the machine. */

import { readdirSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import * as testingLibraries from '../src/testing/thread/testing-libraries.ts';
import { ROOT } from './support/build.ts';
import { importsOf, isTest, type SourceFile, sourcesIn } from './support/source-tree.ts';

/** Folder → the folders of src/ that it may import, besides itself. */
const MAY_IMPORT: Record<string, readonly string[]> = {
  std: [],
  node: ['std'],
  'kafka-protocol': ['std'],
  'admin-api': ['std', 'kafka-protocol'],
  wal: ['std'],
  raft: ['std', 'wal'],
  broker: ['std', 'admin-api', 'kafka-protocol', 'raft'],
  client: ['std', 'admin-api', 'kafka-protocol', 'schemas'],
  schemas: ['std'],
  parquet: ['std'],
  iceberg: ['std', 'kafka-protocol'],
  modules: ['std', 'admin-api', 'kafka-protocol', 'raft', 'broker', 'schemas', 'parquet', 'iceberg'],
  server: ['std', 'admin-api', 'node', 'kafka-protocol', 'wal', 'raft', 'broker', 'modules', 'iceberg'],
  'offline-commands': ['std', 'node', 'kafka-protocol', 'wal', 'raft', 'broker', 'server'],
  console: ['std', 'admin-api', 'kafka-protocol', 'client'],
  kafkajs: ['std', 'kafka-protocol', 'client'],
  queue: ['std', 'node', 'kafka-protocol', 'client'],
  cli: ['std', 'admin-api', 'node', 'kafka-protocol', 'schemas', 'client', 'offline-commands'],
  testing: ['std', 'node', 'kafka-protocol', 'raft', 'broker', 'modules', 'server', 'client', 'cli'],
  local: ['std', 'admin-api', 'node', 'kafka-protocol', 'raft', 'broker', 'client', 'cli'],
  host: ['std', 'node', 'raft', 'broker'],
  bin: [
    'std',
    'node',
    'kafka-protocol',
    'raft',
    'broker',
    'server',
    'cli',
    'console',
    'local',
    'host',
    'offline-commands',
  ],
};
/** Module → the modules that it may import. One that is not listed imports no other. */
const MODULE_MAY_IMPORT: Record<string, readonly string[]> = {
  ...Object.fromEntries(readdirSync(join(ROOT, 'src/modules')).map((name) => [name, []])),
  transactions: ['groups'],
  queues: ['groups'],
  tier: ['bucket'],
  backup: ['bucket', 'tier', 'transactions', 'groups'],
};
/** Folder of src/broker → the others that it may import. `.` stands for the files directly in src/broker. */
const BROKER_MAY_IMPORT: Record<string, readonly string[]> = {
  calls: [],
  security: [],
  limits: ['security'],
  config: ['security'],
  network: ['config', 'limits', 'security'],
  partition: ['calls', 'config', 'limits'],
  cluster: ['calls', 'config', 'limits', 'partition', 'security'],
  coordinator: ['cluster', 'config', 'limits', 'partition', 'security'],
  events: ['cluster'],
  replicas: ['cluster', 'config', 'coordinator', 'http', 'limits', 'partition'],
  salvage: ['cluster', 'partition'],
  recovery: ['calls', 'cluster', 'coordinator', 'partition', 'salvage'],
  handlers: ['cluster', 'config', 'coordinator', 'limits', 'network', 'partition', 'security'],
  gateway: ['calls', 'cluster', 'config', 'coordinator', 'handlers', 'limits', 'network', 'partition', 'security'],
  metrics: ['cluster', 'gateway', 'handlers', 'limits', 'network', 'partition', 'security'],
  findings: ['cluster', 'config', 'metrics', 'partition'],
  '.': ['cluster', 'config', 'coordinator', 'handlers', 'http', 'limits', 'network', 'replicas', 'security'],
  http: ['cluster', 'config', 'limits', 'security'],
  bandwidth: ['calls', 'findings', 'metrics'],
};
/** The same for src/client, where `.` is the protocol client. */
const CLIENT_MAY_IMPORT: Record<string, readonly string[]> = {
  '.': [],
  admin: ['.'],
  consumer: ['.', 'admin'],
  schemas: ['.', 'consumer'],
  operations: ['.', 'admin', 'consumer'],
  mirror: ['.', 'admin', 'consumer'],
};
/** Implementations of the machine's interfaces, wrappers of libraries that access it, and browser code. */
const TOUCHES_THE_MACHINE = [
  /^src\/node\//,
  /^src\/local\//,
  /^src\/offline-commands\//,
  /^src\/host\/node\//,
  /^src\/raft\/grpc\//,
  /^src\/bin\/(main|ask-readiness)\.ts$/,
  /^src\/server\/node\/read-config\.ts$/,
  /^src\/console\/web\//,
  /^src\/kafkajs\//,
  /^src\/queue\/queue\.ts$/,
  /^src\/testing\//,
];
const MACHINE = [
  /\bDate\.now\b/,
  /\bnew Date\(\)/,
  /\bperformance\.now\b/,
  /\bprocess\.hrtime\b/,
  /\bMath\.random\b/,
  /\b(setTimeout|setInterval|setImmediate)\(/,
  /\brandom(UUID|Bytes|Int)\(/,
  /from 'node:(fs|fs\/promises|net|tls|dns|timers|timers\/promises|http|https|worker_threads)'/,
];

type Rules = Readonly<Record<string, readonly string[]>>;

/** Checks the imports between the folders of `parent`. A file without a rule is a violation, too. */
function brokenRules(files: readonly SourceFile[], parent: string, rules: Rules): string[] {
  const folderOf = (path: string): string => /^([^/]+)\//.exec(path.slice(parent.length))?.[1] ?? '.';
  return files
    .filter((file) => file.path.startsWith(parent) && !isTest(file))
    .flatMap((file) => {
      const folder = folderOf(file.path);
      const allowed = rules[folder];
      if (allowed === undefined) return [`${file.path} has no rule in test/architecture.test.ts`];
      return importsOf(file)
        .filter((target) => target.startsWith(parent) && ![folder, ...allowed].includes(folderOf(target)))
        .map((target) => `${file.path} imports ${target}`);
    });
}

function inCircles(rules: Rules): string[] {
  return Object.keys(rules).filter((name) => {
    const reached = new Set(rules[name]);
    for (const next of reached) for (const further of rules[next] ?? []) reached.add(further);
    return reached.has(name);
  });
}

describe('source tree', () => {
  const files = sourcesIn('src');

  it('has files', () => expect(files.length).toBeGreaterThan(50));

  it('has only imports that point down', () => {
    const violations = brokenRules(files, 'src/', MAY_IMPORT);
    const transportUsesNode = /^src\/raft\/grpc\/\S+ imports src\/node\//;
    expect(violations.filter((violation) => !transportUsesNode.test(violation))).toEqual([]);
  });

  it('keeps the folders of the broker apart', () => {
    expect(brokenRules(files, 'src/broker/', BROKER_MAY_IMPORT)).toEqual([]);
  });

  it('keeps the protocol client independent of what is built on it', () => {
    expect(brokenRules(files, 'src/client/', CLIENT_MAY_IMPORT)).toEqual([]);
  });

  it("keeps the operators' operations out of the libraries that run in applications", () => {
    const targets = files
      .filter((file) => /^src\/(queue|kafkajs)\//.test(file.path) && !isTest(file))
      .flatMap(importsOf);
    expect(targets.filter((target) => target.startsWith('src/client/operations/'))).toEqual([]);
  });

  it('keeps the modules apart', () => {
    expect(brokenRules(files, 'src/modules/', MODULE_MAY_IMPORT)).toEqual([]);
  });

  it.each(['src/modules/lake/export/', 'src/modules/backup/points/', 'src/modules/bucket/'])(
    'keeps %s independent of the broker',
    (folder) => {
      const targets = files.filter((file) => file.path.startsWith(folder) && !isTest(file)).flatMap(importsOf);
      expect(targets).not.toEqual([]);
      expect(
        targets.filter(
          (target) => /^src\/(broker|raft|modules(?!\/bucket))\//.test(target) && !target.startsWith(folder),
        ),
      ).toEqual([]);
    },
  );

  it('imports nothing from tests and scripts', () => {
    const targets = files.filter((file) => !isTest(file)).flatMap(importsOf);
    expect(targets.filter((target) => !target.startsWith('src/'))).toEqual([]);
  });

  it('allows no import cycle between folders', () => {
    expect([MAY_IMPORT, BROKER_MAY_IMPORT, CLIENT_MAY_IMPORT, MODULE_MAY_IMPORT].flatMap(inCircles)).toEqual([]);
  });

  it('gives test brokers all that the broker imports from their lazy libraries', () => {
    const imports = /^import \{([^}]+)\} from '(?:pako|prom-client|re2js)'/gm;
    const names = files
      .filter((file) => !isTest(file) && !file.path.startsWith('src/schemas/'))
      .flatMap(({ text }) => [...text.matchAll(imports)].flatMap(([, list]) => list!.match(/\w+/g)!));
    const lazy = createRequire(import.meta.url)('../src/testing/thread/lazy-libraries.cjs');
    for (const offered of [lazy, testingLibraries]) expect(new Set(Object.keys(offered))).toEqual(new Set(names));
  });

  it('has no import cycle between files, even for types', () => {
    const imports = Object.fromEntries(files.map((file) => [file.path, importsOf(file)]));
    expect(inCircles(imports)).toEqual([]);
  });

  it('keeps the Raft core pure: it imports its own files, std, and types of the WAL only', () => {
    const violations = files
      .filter((file) => file.path.startsWith('src/raft/core/') && !isTest(file))
      .flatMap((file) =>
        importsOf(file)
          .filter((target) => !/^src\/(raft\/core|std)\//.test(target) && target !== 'src/wal/replica-storage.ts')
          .map((target) => `${file.path} imports ${target}`),
      );
    expect(violations).toEqual([]);
  });

  it("keeps the scheduler's core pure: it imports its own files, ranges, blocks, kinds of jobs and assertions, and awaits nothing", () => {
    const core = files.filter((file) => file.path.startsWith('src/modules/queues/scheduler/core/') && !isTest(file));
    const allowed =
      /\/queues\/scheduler\/core\/|\/job-kinds\.ts|\/shares\/(delay-block|offset-ranges)\.ts$|\/std\/(assert|offset-range)\.ts$/;
    expect(core.length).toBeGreaterThan(0);
    expect(core.flatMap(importsOf).filter((target) => !allowed.test(target))).toEqual([]);
    expect(core.filter(({ text }) => /\b(async|await|Promise)\b/.test(text)).map(({ path }) => path)).toEqual([]);
  });

  it('lets the command line write only through terminal.ts, which escapes control characters', () => {
    const writing = files.filter(
      (file) =>
        /^src\/(cli\/|bin\/(flotilla|run-program)\.ts)/.test(file.path) &&
        !isTest(file) &&
        file.path !== 'src/cli/terminal.ts',
    );
    const raw = /.*(process\.std(out|err)\.write|console\.(log|error))\((?!.*printableLines).*/g;
    expect(writing.flatMap(({ path, text }) => text.match(raw)?.map((code) => `${path} ${code}`) ?? [])).toEqual([]);
  });

  it('serves calls between brokers only through their declarations', () => {
    const serving = files.filter((file) => !isTest(file) && /\b(raft|driver)\s*\.serve\(/.test(file.text));
    expect(serving.map(({ path }) => path)).toEqual(['src/broker/calls/peer-service.ts']);
  });

  it('has no compound assignment of an awaited value, which would read the field before the wait', () => {
    const stale = /\.#?\w+ [-+*]= .*\bawait\b.*/g;
    expect(files.flatMap(({ path, text }) => text.match(stale)?.map((code) => `${path} ${code}`) ?? [])).toEqual([]);
  });

  it('touches clock, timers, randomness, files and sockets only where their interfaces are implemented', () => {
    const violations = files
      .filter((file) => !isTest(file) && !TOUCHES_THE_MACHINE.some((pattern) => pattern.test(file.path)))
      .flatMap((file) =>
        file.text.split('\n').flatMap((line, i) => {
          const code = line.replace(/^\s*(\*|\/\/|\/\*).*/, '');
          return MACHINE.some((pattern) => pattern.test(code)) ? [`${file.path}:${i + 1} ${code.trim()}`] : [];
        }),
      );
    expect(violations).toEqual([]);
  });
});
