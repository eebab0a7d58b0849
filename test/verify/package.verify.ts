/** Installs the last commit as docs/install.md says, with each package manager, and runs a cluster from it. */
import { type ChildProcess, execFile, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { ROOT } from '../support/build.ts';
import { ScriptCluster } from '../support/script-cluster.ts';

const LAST_RELEASE = '2412c208';
const TOOLS = execFileSync('package-tools', { encoding: 'utf8' }).trim();
const folder = mkdtempSync(join(tmpdir(), 'flotilla-package-'));
const clone = join(folder, 'flotilla.git');
const url = `git+file://${clone}`;
const ports = await ScriptCluster.create();
const gitPort = ports.port + 3;
/** For Yarn 4, which does not support file:// URLs. */
const servedUrl = `git://127.0.0.1:${gitPort}/flotilla.git`;
const commit = execFileSync('git', ['rev-parse', 'HEAD'], { cwd: ROOT, encoding: 'utf8' }).trim();

interface Manager {
  readonly program: string;
  /** The words before an installed command. */
  readonly runner: readonly string[];
  readonly gitUrl?: string;
  readonly gitFlags?: readonly string[];
  /** Files that a project needs for a git URL. */
  readonly gitFiles?: Readonly<Record<string, string>>;
}

const IN_PROCESS = `import { startBroker } from 'flotilla/testing';
  await using cluster = await startBroker({ topics: { orders: 1 } });
  console.log('leader ' + await cluster.leader('orders'));`;
/** Prints whether the codec that it registers is used, and whether an error has the class that it knows. */
const OWN_KAFKAJS = `import { Kafka } from 'flotilla/kafkajs';
  import { startBroker } from 'flotilla/testing';
  import { gzipSync } from 'node:zlib';
  import kafkajs from 'kafkajs';
  process.on('warning', ({ message }) => console.log(message));
  kafkajs.CompressionCodecs[1] = () => ({ compress: ({ buffer }) => (console.log('own codec'), gzipSync(buffer)) });
  await using cluster = await startBroker({ topics: { orders: 1 } });
  const producer = new Kafka({ brokers: cluster.brokers, logLevel: 0 }).producer();
  await producer.connect();
  await producer.send({ topic: 'orders', compression: 1, messages: [{ value: 'first' }] });
  await producer.send({}).catch((error) => console.log('own error: ' + (error instanceof kafkajs.KafkaJSError)));
  await producer.disconnect();`;
const WITHOUT_KAFKAJS = `import { Kafka } from 'flotilla/kafkajs';
  process.on('warning', ({ message }) => console.log(message));
  new Kafka({ brokers: [], logLevel: 0 }).producer();
  console.log('created');`;
const NPX = ['exec', '--no', '--'];
const MANAGERS: Readonly<Record<string, Manager>> = {
  'npm 11': { program: 'npm11/bin/npm-cli.js', runner: NPX },
  'npm 12': { program: 'npm/bin/npm-cli.js', runner: NPX, gitFlags: ['--allow-git=root'] },
  pnpm: { program: '.bin/pnpm', runner: [], gitFlags: [`--allow-build=flotilla@${url}#${commit}`] },
  'yarn 1': { program: 'yarn/bin/yarn.js', runner: ['--silent'] },
  'yarn 4': {
    program: '@yarnpkg/cli-dist/bin/yarn.js',
    runner: [],
    gitUrl: servedUrl,
    gitFiles: { '.yarnrc.yml': `approvedGitRepositories: ["${servedUrl}"]` },
  },
  bun: { program: '.bin/bun', runner: ['run'], gitFlags: ['--trust'] },
};

let gitServer: ChildProcess | undefined;
let tarball: string;
let env: NodeJS.ProcessEnv;

async function run(cwd: string, program: string, ...args: readonly string[]): Promise<string> {
  const running = promisify(execFile)(program, args, { cwd, env });
  running.child.stdin!.end(args.includes('produce') ? 'first\n' : undefined);
  const { stdout } = await running.catch((error: Error & { stdout: string }) => {
    throw new Error(error.message + error.stdout);
  });
  return stdout;
}

function createProject(files: Readonly<Record<string, string>> = {}): string {
  const project = mkdtempSync(join(folder, 'my project-'));
  for (const [name, text] of Object.entries({
    'package.json': '{ "private": true, "scripts": { "broker": "node broker.mjs" } }',
    ...files,
  }))
    writeFileSync(join(project, name), text);
  return project;
}

beforeAll(async () => {
  mkdirSync(join(folder, 'bin'));
  symlinkSync(process.execPath, join(folder, 'bin/node'));
  // Without what `npm run` has added, which a user would not have.
  const path = process.env.PATH!.split(delimiter).filter((entry) => !entry.includes('node_modules'));
  env = {
    ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^(npm_|FLOTILLA_|NODE_ENV)/.test(name))),
    PATH: [join(folder, 'bin'), ...path].join(delimiter),
    XDG_DATA_HOME: join(folder, 'home'),
    FLOTILLA_PORT: `${ports.port}`,
    YARN_ENABLE_TELEMETRY: '0',
    DO_NOT_TRACK: '1',
  };
  await run(folder, 'git', 'clone', '--depth=1', `file://${ROOT}`, clone);
  // Yarn 1 needs a branch, and a checkout in CI has none.
  await run(clone, 'git', 'checkout', '-B', 'main');
  const daemon = join((await run(folder, 'git', '--exec-path')).trim(), 'git-daemon');
  gitServer = spawn(daemon, ['--listen=127.0.0.1', `--port=${gitPort}`, `--base-path=${folder}`, '--export-all']);
  tarball = join(clone, (await run(clone, 'npm', 'run', 'package', '--silent')).trim());
}, 400_000);
afterAll(async () => {
  gitServer?.kill();
  await ports.close();
  rmSync(folder, { recursive: true, force: true });
});

test('publint and attw find nothing', async () => {
  expect(await run(folder, join(TOOLS, '.bin/publint'), '--strict', tarball)).toContain('All good!');
  expect(await run(folder, join(TOOLS, '.bin/attw'), '--no-definitely-typed', tarball)).toContain('No problems found');
});

describe.each(Object.entries(MANAGERS))('%s', (name, { program, runner, gitUrl = url, gitFlags = [], gitFiles }) => {
  test.each(['tarball', 'git URL'])('installs a %s that runs a cluster', async (source) => {
    const isGit = source === 'git URL';
    const project = createProject(isGit ? gitFiles : {});
    const manager = (...args: readonly string[]) => run(project, join(TOOLS, program), ...args);
    const flotilla = (...args: readonly string[]) => manager(...runner, 'flotilla', ...args);
    await manager('add', ...(isGit ? [...gitFlags, `flotilla@${gitUrl}`] : [tarball]));
    writeFileSync(join(project, 'broker.mjs'), IN_PROCESS);
    expect(await manager('run', 'broker')).toContain('leader 1');
    const started = await flotilla('local', 'start');
    onTestFinished(async () => void (await flotilla('local', 'wipe')));
    expect(started).toContain(join(folder, 'home/flotilla'));
    expect((await fetch(/console +(http\S+)/.exec(started)![1]!)).status).toBe(200);
    await flotilla('local', 'kill', '1');
    await flotilla('topics', 'create', 'orders');
    await flotilla('produce', 'orders');
    expect(await flotilla('consume', 'orders', '--from', 'earliest', '--limit', '1')).toBe('first\n');
  });

  test.each(['before', 'after'])("builds on the application's kafkajs, which is added %s Flotilla", async (order) => {
    const project = createProject({ 'broker.mjs': WITHOUT_KAFKAJS });
    const manager = (...args: readonly string[]) => run(project, join(TOOLS, program), ...args);
    if (order === 'before') await manager('add', 'kafkajs@2.2.3');
    await manager('add', tarball);
    if (order === 'after') {
      expect(await manager('run', 'broker')).toMatch(/^created$(?!.*kafkajs)/ms);
      await manager('add', 'kafkajs@2.2.3');
    }
    writeFileSync(join(project, 'broker.mjs'), OWN_KAFKAJS);
    // Bun keeps the copy that it has installed for Flotilla.
    expect(await manager('run', 'broker')).toMatch(
      name === 'bun' && order === 'after'
        ? /ignores the codecs and error classes of kafkajs 2.2.3/
        : /kafkajs 2.2.3 gets .*own codec.*own error: true/s,
    );
  });
});

test.each(['testing/vitest', 'testing/jest', 'testing/node-test', 'testing/nestjs', 'queue-tracing', 'queue-nestjs'])(
  'the example %s passes',
  async (name) => {
    const project = createProject();
    cpSync(join(clone, 'examples', name), project, { recursive: true });
    await run(project, 'npm', 'install', '--save-dev', tarball);
    await run(project, 'npm', 'test');
  },
);

test.each(['testing/vitest', 'testing/jest', 'testing/node-test', 'testing/nestjs', 'queue'])(
  'the example %s of the last release passes unchanged',
  async (name) => {
    const project = createProject();
    await run(ROOT, 'git', 'archive', '--output', join(project, 'example.tar'), `${LAST_RELEASE}:examples/${name}`);
    await run(project, 'tar', '-xf', 'example.tar');
    await run(project, 'npm', 'install', '--save-dev', tarball);
    await run(project, 'npm', 'test');
  },
);

describe('an installed package', () => {
  let project: string;
  const command = (name: string): string => join(project, 'node_modules/.bin', name);
  beforeAll(async () => {
    project = createProject();
    await run(project, 'npm', 'install', '--strict-allow-scripts', tarball);
  });

  test('passes the demo', async () => {
    expect(await run(project, command('flotilla'), 'local', 'demo')).toMatch(
      /producer +[\d.]+ s.*consumer +[\d.]+ s.*Every acknowledged record came back/s,
    );
  });

  test.runIf(process.platform === 'linux').each(['flotilla-broker', 'flotilla broker'])(
    'runs %s with the allocator settings, under the pid that was started',
    async (typed) => {
      const [kafka, raft, http] = ports.bootstrap;
      const properties = [
        'node.id=1',
        'log.dirs=data',
        `listeners=PLAINTEXT://${kafka}`,
        `raft.listener=${raft}`,
        `http.listener=${http}`,
        `controller.quorum.voters=1@${raft}`,
      ];
      writeFileSync(join(project, 'properties'), properties.join('\n'));
      const [name, ...args] = typed.split(' ');
      const broker = spawn(command(name!), [...args, 'properties'], { cwd: project, env });
      onTestFinished(() => void broker.kill('SIGKILL'));
      await run(project, command('flotilla'), 'topics', 'list');
      expect(readFileSync(`/proc/${broker.pid}/environ`, 'utf8')).toContain('MALLOC_MMAP_THRESHOLD_=131072');
      expect(broker.stderr.read()).toBeNull();
      broker.kill('SIGTERM');
      expect(await once(broker, 'exit')).toEqual([0, null]);
    },
  );
});
