/** Tests the packed tarball as a project that installs it would use it. */
import { execFile, spawnSync } from 'node:child_process';
import {
  closeSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { promisify } from 'node:util';
import { build } from 'esbuild';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { buildCommit } from '../scripts/build-commit.ts';
import { ROOT } from './support/build.ts';
import { ScriptCluster } from './support/script-cluster.ts';
import { startBroker } from './support/testing-package.ts';

const run = promisify(execFile);
const { scripts, ...manifest } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
const { packages } = JSON.parse(readFileSync(join(ROOT, 'package-lock.json'), 'utf8'));
/** The package itself, whose path is empty, and what is installed with it. */
const PRODUCTION = Object.keys(packages).filter((path) => !packages[path].dev);
/** What `bundleDependencies` puts into the tarball. */
const SHIPPED = PRODUCTION.filter((path) => packages[path].inBundle);
let project: string;
let installed: string;
let tarball: string;
let cluster: ScriptCluster;
/** Has no PATH, so neither a shell nor any other program can be found. */
let env: NodeJS.ProcessEnv;

const read = (file: string): string => readFileSync(join(installed, file), 'utf8');
const flotilla = (...args: string[]) =>
  run(process.execPath, [join(installed, manifest.bin.flotilla), ...args], { env, cwd: project });

function filesIn(folder: string): string[] {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => relative(folder, join(entry.parentPath, entry.name)));
}

const ownFiles = (): string[] => filesIn(installed).filter((file) => !file.startsWith('node_modules'));

beforeAll(async () => {
  cluster = await ScriptCluster.create();
  await cluster.command('help');
  project = mkdtempSync(join(tmpdir(), 'flotilla user-'));
  installed = join(project, 'node_modules', 'flotilla');
  // cluster.sh has built the package. A second build would replace files that other tests are running.
  const source = join(project, 'source');
  mkdirSync(source);
  writeFileSync(join(source, 'package.json'), JSON.stringify(manifest));
  const shipped = new Set<string>(manifest.files.flatMap((pattern: string) => /^[^!/]+/.exec(pattern) ?? []));
  await run('cp', ['-R', ...shipped, 'README.md', 'LICENSE', source], { cwd: ROOT });
  for (const path of SHIPPED) cpSync(join(ROOT, path), join(source, path), { recursive: true });
  tarball = join(source, (await run('npm', ['pack', '--silent'], { cwd: source })).stdout.trim());
  mkdirSync(installed, { recursive: true });
  await run('tar', ['-xzf', tarball, '-C', installed, '--strip-components=1']);
  for (const name of ['kafkajs', '@types']) {
    symlinkSync(join(ROOT, 'node_modules', name), join(project, 'node_modules', name));
  }
  env = { PATH: project, XDG_DATA_HOME: join(project, 'home'), FLOTILLA_PORT: `${cluster.port}` };
  await flotilla('local', 'start', '--no-console', '--nodes', '1');
});
afterAll(async () => {
  await flotilla('local', 'wipe');
  await cluster.close();
  rmSync(project, { recursive: true, force: true });
});

describe('the contents of the package', () => {
  it('fit 9 MB packed and 70 MB installed, without benchmarks or the text of its source', () => {
    expect(statSync(tarball).size).toBeLessThanOrEqual(9e6);
    const folders = PRODUCTION.filter((path) => !SHIPPED.includes(path))
      .map((path) => (path === '' ? installed : join(ROOT, path)))
      .filter(existsSync);
    const sizes = folders.flatMap((folder) => filesIn(folder).map((file) => 512 * statSync(join(folder, file)).blocks));
    expect(sizes.reduce((sum, size) => sum + size)).toBeLessThanOrEqual(70e6);
    expect(ownFiles().filter((file) => /\.map$|\/(bench|soak)\//.test(file))).toEqual([]);
  });

  it('have no install script, and neither has any dependency that a package manager fetches', () => {
    expect(Object.keys(scripts).filter((name) => name.endsWith('install'))).toEqual([]);
    const fetched = PRODUCTION.filter((path) => !existsSync(join(installed, path)));
    expect(fetched).toContain('node_modules/pino');
    expect(fetched.filter((path) => packages[path].hasInstallScript)).toEqual([]);
  });

  it("accept the application's kafkajs in any version, which the demo does not load", () => {
    // Yarn installs no peers, so it is a dependency too. The check `package` tries the managers.
    expect([manifest.dependencies.kafkajs, manifest.peerDependencies.kafkajs]).toEqual(['*', '*']);
    expect(read('dist/src/local-demo.js')).not.toMatch(/from ?"kafkajs"/);
  });

  it('have commands for which a package manager can write a Windows shim', () => {
    for (const file of Object.values<string>(manifest.bin))
      expect(read(file).split('\n', 1)).toEqual(['#!/usr/bin/env node']);
  });

  it('include the manual, and every file that it links to outside the source code', () => {
    const pages = [
      'README.md',
      'CHANGELOG.md',
      'CONTRIBUTING.md',
      ...filesIn(join(ROOT, 'docs')).map((file) => join('docs', file)),
    ];
    const targets = pages
      .filter((page) => page.endsWith('.md'))
      .flatMap((page) =>
        (read(page).match(/(?<=\]\()(?![a-z]+:)[^)\s#]+/g) ?? []).map((link) => join(dirname(page), link)),
      );
    expect(targets).toContain('docs/tutorial.md');
    expect(targets.filter((target) => !target.startsWith('src/') && !existsSync(join(installed, target)))).toEqual([]);
  });

  it('include the licenses of bundled libraries', () => {
    const licenses = read('dist/src/licenses.md');
    for (const name of ['@grpc/grpc-js', 'sonic-boom', 'hono']) expect(licenses).toContain(`## ${name} `);
    expect(licenses).toContain('Copyright 2008 Google Inc.');
  });
});

describe('the bill of materials', () => {
  interface Component {
    readonly name: string;
    readonly version: string;
    readonly purl: string;
    readonly properties: readonly { readonly value: string }[];
  }
  const components = (): Component[] => JSON.parse(read('dist/src/bom.cdx.json')).components;
  const bundlesOf = ({ properties }: Component): string[] => properties.map(({ value }) => value);

  it('names the libraries of the broker and of the console, with their bundles', () => {
    const named = (name: string): Component => components().find((each) => each.name === name)!;
    for (const name of ['@grpc/grpc-js', '@bufbuild/protobuf', 'prom-client', 'pino', 'sonic-boom'])
      expect(bundlesOf(named(name))).toContain('main.cjs');
    expect(bundlesOf(named('preact'))).toEqual(['console-site']);
    expect(named('@grpc/grpc-js').purl).toBe(`pkg:npm/%40grpc/grpc-js@${manifest.dependencies['@grpc/grpc-js']}`);
  });

  it('has each dependency in exactly the declared version, unless it is loaded from node_modules', () => {
    const bundled = components().map(({ name, version }) => `${name}@${version}`);
    const others = Object.keys(manifest.dependencies).filter(
      (name) => !bundled.includes(`${name}@${manifest.dependencies[name]}`),
    );
    expect(others).toEqual(['@node-rs/crc32', 'kafkajs']);
  });

  it('has only libraries that are installed with the package, but for the exceptions in the manual', () => {
    const declared = PRODUCTION.map((path) => `${path.split('node_modules/').at(-1)}@${packages[path].version}`);
    const undeclared = components().filter(({ name, version }) => !declared.includes(`${name}@${version}`));
    const outsideAwsSdk = undeclared.filter((each) => bundlesOf(each).join() !== 'aws-sdk.cjs');
    expect(outsideAwsSdk.map(({ name }) => name)).toEqual(['valibot']);
  });

  it('has no library that is installed only as a peer, because Yarn would build a git URL without it', () => {
    expect(Object.keys(packages).filter((path) => packages[path].peer && !packages[path].optional)).toEqual([]);
  });
});

describe('flotilla resolve-trace', () => {
  /** Makes a program print its stack as a JSON line and exit, when it first calls this method. */
  const stopAt = (method: string): string => `${method} = () => {
    require('node:fs').writeSync(1, JSON.stringify({ stack: new Error('Here').stack }) + '\\n');
    process.exit();
  }`;
  const LISTEN = stopAt("require('node:net').Server.prototype.listen");
  const CONNECT = stopAt("require('node:net').Socket.prototype.connect");
  const OPEN_QUEUE = "require('flotilla/queue').openQueue({ brokers: [process.argv[1]], topic: 'a' })";

  /** The source from the first resolved position to the end of its line. */
  async function sourceOfStop(hook: string, ...args: string[]): Promise<string> {
    writeFileSync(join(project, 'hook.cjs'), hook);
    const { stdout: trace } = await run(process.execPath, ['-r', './hook.cjs', ...args], { env, cwd: project });
    expect(trace).toMatch(/dist\/src\/[a-z]+\.cjs:/);
    writeFileSync(join(project, 'trace.log'), trace);
    const { stack } = JSON.parse((await flotilla('resolve-trace', 'trace.log')).stdout);
    expect(stack).not.toContain('dist/src');
    const [, file, line, column] = /node_modules\/flotilla\/(.*):(\d+):(\d+)/.exec(stack)!;
    return readFileSync(join(ROOT, file!), 'utf8')
      .split('\n')
      [Number(line) - 1]!.slice(Number(column) - 1);
  }

  it("finds the line and the column of a broker's trace", async () => {
    const [kafka, raft, http] = [1, 101, 201].map((step) => `127.0.0.1:${cluster.port + step}`);
    const properties = `node.id=1
      log.dirs=traced
      log.level=error
      listeners=PLAINTEXT://${kafka}
      raft.listener=${raft}
      http.listener=${http}
      controller.quorum.voters=1@${raft}`;
    writeFileSync(join(project, 'traced.properties'), properties);
    const broker = join(installed, manifest.bin['flotilla-broker']);
    expect(await sourceOfStop(LISTEN, broker, 'traced.properties')).toMatch(/^listen\(/);
  });

  it('does so for the command line and for a library', async () => {
    const command = join(installed, manifest.bin.flotilla);
    expect(await sourceOfStop(CONNECT, command, 'topics', 'list')).toMatch(/^\w*connect\w*\(/i);
    expect(await sourceOfStop(CONNECT, '-e', OPEN_QUEUE, cluster.bootstrap[0]!)).toMatch(/^\w*connect\w*\(/i);
  });

  it('has a map for every bundle', () => {
    const bundles = ownFiles().filter((file) => /^dist.*\.cjs$/.test(file));
    expect(bundles).toContain('dist/src/encoder-thread.cjs');
    expect(bundles.filter((file) => !existsSync(join(installed, `${file}.map.gz`)))).toEqual([]);
  });

  it("reads paths of Windows in JSON, and leaves other programs' positions alone", async () => {
    const others = 'at /app/dist/src/orders.js:1:2\nat /app/main.cjs:30:4\n';
    writeFileSync(join(project, 'mixed.log'), `${others}${JSON.stringify('C:\\dist\\src\\main.cjs:30:4')}\r\n`);
    const { stdout } = await flotilla('resolve-trace', 'mixed.log');
    expect(stdout.slice(0, others.length)).toBe(others);
    expect(JSON.parse(stdout.slice(others.length))).toMatch(/^C:\\(src|node_modules)\/.*:\d+:\d+$/);
  });
});

describe('the installed commands', () => {
  it('keep the local cluster outside node_modules, where cluster.sh finds it too', async () => {
    expect(existsSync(join(project, 'home/flotilla/broker-1/data'))).toBe(true);
    const { stdout } = await run(join(installed, 'cluster.sh'), ['status', '--json'], {
      env: { ...env, PATH: process.env.PATH },
    });
    expect(JSON.parse(stdout)).toMatchObject([{ id: 1, alive: true }]);
  });

  it.skipIf(buildCommit(ROOT) === '')(
    'carry a commit, by which an upgrade tells builds of one version apart',
    async () => {
      const { stderr } = await flotilla('--version');
      expect(stderr).toMatch(/^commit [0-9a-f]{12}(-dirty)?\n$/);
      const upgrade = async (): Promise<string> =>
        (await flotilla('upgrade', '-b', `127.0.0.1:${cluster.port}`)).stdout;
      expect(await upgrade()).toContain('All brokers run');

      for (const file of filesIn(installed).filter((each) => /^dist.*\.cjs$/.test(each))) {
        writeFileSync(join(installed, file), read(file).replaceAll(stderr.slice('commit '.length, -1), '0123456789ab'));
      }
      const broker = await run(process.execPath, [join(installed, manifest.bin['flotilla-broker']), '--version']);
      expect(broker.stderr).toBe('commit 0123456789ab\n');
      expect(await upgrade()).toContain(`Broker 1 is ready with version ${manifest.version}\n`);
      expect(await upgrade()).toContain('All brokers run');
    },
  );

  it('name log.dirs and the fix when the data directory cannot be created', async () => {
    writeFileSync(join(project, 'file'), 'node.id=1\nlog.dirs=file/data\ncontroller.quorum.voters=1@127.0.0.1:9192');
    const stderr = expect.stringMatching(/\(log.dirs\) cannot be written: a part of the path is a file. Create it/);
    expect(await flotilla('check', 'file')).toMatchObject({ stderr });
    await expect(flotilla('broker', 'file')).rejects.toMatchObject({ code: 2, stderr });
  });

  it('report a full disk under their output in one line', async ({ skip }) => {
    skip(!existsSync('/dev/full'), 'It needs /dev/full');
    await flotilla('topics', 'create', 'saved');
    await cluster.flotilla(['produce', 'saved'], 'first\n');
    const full = openSync('/dev/full', 'w');
    const args = [join(installed, manifest.bin.flotilla), 'consume', 'saved', '--from', 'earliest'];
    const outcome = spawnSync(process.execPath, args, {
      env,
      stdio: ['ignore', full, 'pipe'],
      encoding: 'utf8',
      timeout: 30_000,
    });
    closeSync(full);
    expect(outcome.stderr).toMatch(/^flotilla: The output is incomplete: its disk is full.*\n$/);
    expect(outcome.status).toBe(1);
  });
});

describe('the packed package', () => {
  it.each([
    ['app.mjs', "import { Kafka } from 'kafkajs'; import { createSocketFactory } from 'flotilla/kafkajs';"],
    ['app.cjs', "const { Kafka } = require('kafkajs'), { createSocketFactory } = require('flotilla/kafkajs');"],
  ])('gives %s a socket factory that sends and lets the process exit', async (file, imports) => {
    const program = `${imports}
      const kafka = new Kafka({ brokers: [process.argv[2]], logLevel: 0, socketFactory: createSocketFactory() });
      const producer = kafka.producer();
      producer.connect()
        .then(() => producer.send({ topic: '${file}', messages: [{ value: 'first' }] }))
        .then(([{ baseOffset }]) => console.log(baseOffset))
        .then(() => producer.disconnect());`;
    writeFileSync(join(project, file), program);
    const { stdout } = await run(process.execPath, [file, cluster.bootstrap[0]!], { cwd: project });
    expect(stdout).toBe('0\n');
  });

  describe('with flotilla/kafkajs/register', () => {
    const REGISTER = 'flotilla/kafkajs/register';
    let application: string;

    // The application has a copy of its own, under an alias and behind a link as pnpm makes them.
    beforeAll(() => {
      application = join(project, 'application');
      const copy = join(application, 'node_modules/.pnpm/kafkajs@2/node_modules/aliased');
      cpSync(join(ROOT, 'node_modules/kafkajs'), copy, { recursive: true });
      symlinkSync(copy, join(application, 'node_modules/aliased'));
    });

    const ESM = "import net from 'node:net'; import { Kafka } from 'kafkajs'; import other from 'aliased';";
    const CJS = "const net = require('node:net'), { Kafka } = require('kafkajs'), other = require('aliased');";
    it.concurrent.each([
      ['--import', 'a.mjs', ESM],
      ['--import', 'b.cjs', CJS],
      ['--require', 'c.mjs', ESM],
      ['--require', 'd.cjs', CJS],
    ])(
      '%s takes the clients of %s past a silent seed, and leaves their own factory alone',
      async (flag, file, imports) => {
        const program = `${imports}
        const silent = net.createServer((socket) => socket.unref()).unref().listen(0, '127.0.0.1', async () => {
          const config = { brokers: ['127.0.0.1:' + silent.address().port, process.argv[2]], logLevel: 0 };
          const socketFactory = ({ host, port, onConnect }) => (console.log('own'), net.connect(port, host, onConnect));
          const own = new Kafka({ brokers: [process.argv[2]], logLevel: 0, socketFactory });
          const admins = [new Kafka(config), new other.Kafka(config), own].map((kafka) => kafka.admin());
          await Promise.all(admins.map((admin) => admin.connect().then(() => admin.disconnect())));
          console.log('connected');
        });`;
        writeFileSync(join(application, file), program);
        const args = [flag, REGISTER, file, cluster.bootstrap[0]!];
        const { stdout, stderr } = await run(process.execPath, args, { cwd: application, timeout: 25_000 });
        expect(stdout).toBe('own\nconnected\n');
        expect(stderr).not.toContain('kafkajs was loaded before');
      },
    );

    /** Prints how many requests ten concurrent sends take. */
    const countRequests = (imports: string) => `${imports}
      const kafka = new Kafka({ brokers: [process.argv.at(-1)], logLevel: 0 }), producer = kafka.producer({ idempotent: true });
      kafka.consumer({ groupId: 'unused' });
      const send = () => producer.send({ topic: 'counted', messages: [{ key: 'a', value: 'b' }] });
      let count = 0;
      producer.connect().then(send).then(async () => {
        producer.on(producer.events.REQUEST, ({ payload }) => (count += payload.apiName === 'Produce'));
        await Promise.all(Array.from({ length: 10 }, send));
        await producer.disconnect();
        console.log(String(count));
      });`;
    const node = (...args: string[]) =>
      run(process.execPath, [...args, cluster.bootstrap[0]!], { cwd: application, timeout: 60_000 });

    it.each([
      [[REGISTER], 'aliased', 1],
      [[REGISTER], 'flotilla/kafkajs', 1],
      [['flotilla/kafkajs', REGISTER], 'kafkajs', 1],
      [['flotilla/kafkajs'], 'kafkajs', 10],
    ])('after %j, ten sends with the Kafka of %s take %i requests', async (preloads, source, requests) => {
      const program = countRequests(`const { Kafka } = require('${source}');`);
      const { stdout, stderr } = await node(...preloads.flatMap((name) => ['-r', name]), '-e', program);
      expect(stdout).toBe(`${requests}\n`);
      expect(stderr).not.toContain('flotilla/kafkajs');
    });

    it('is not needed in a minified bundle that uses the Kafka of flotilla/kafkajs', async () => {
      const stdin = { contents: countRequests("import { Kafka } from 'flotilla/kafkajs';"), resolveDir: project };
      const outfile = join(application, 'bundle.cjs');
      await build({ stdin, outfile, bundle: true, minify: true, platform: 'node' });
      expect(await node(outfile)).toEqual({ stdout: '1\n', stderr: '' });
    });

    it.each([
      ['inside', []],
      ['outside', ['kafkajs']],
    ])('is not needed in an ES module bundle either, with kafkajs %s it', async (place, external) => {
      const imports = `import { Kafka } from 'flotilla/kafkajs'; import { logLevel } from 'kafkajs';
        if ('require' in globalThis || logLevel.NOTHING !== 0) process.exit(1);`;
      const stdin = { contents: countRequests(imports), resolveDir: project };
      const outfile = join(application, `${place}.mjs`);
      await build({ stdin, outfile, bundle: true, platform: 'node', format: 'esm', external });
      expect(await node(outfile)).toEqual({ stdout: '1\n', stderr: '' });
      const launched = run(process.execPath, ['--import', outfile, '/dev/null', cluster.bootstrap[0]!], { cwd: '/' });
      expect(await launched).toEqual({ stdout: '1\n', stderr: '' });
    });

    it('leaves an untested version unrepaired, and warns once', async () => {
      installCopy(join(application, 'node_modules/untested'), 'kafkajs', '2.3.0');
      const { stdout, stderr } = await node(
        '-r',
        REGISTER,
        '-e',
        countRequests("const { Kafka } = require('untested');"),
      );
      expect(stdout).toBe('10\n');
      expect(stderr.match(/kafkajs 2.3.0 gets Flotilla's socket factory/g)).toHaveLength(1);
    });

    function installCopy(folder: string, name: string, version = '2.2.4'): void {
      cpSync(join(ROOT, 'node_modules/kafkajs'), folder, { recursive: true });
      writeFileSync(join(folder, 'package.json'), JSON.stringify({ name, version }));
    }

    it('gives a fork the socket factory and one warning, whatever its version', async () => {
      installCopy(join(application, 'node_modules/@acme/kafka'), '@acme/kafka');
      const imports = `const { Kafka } = require('@acme/kafka');
        require.cache[require.resolve('@acme/kafka/src/network/socketFactory')] && console.log('plain sockets');`;
      const { stdout, stderr } = await node('-r', REGISTER, '-e', countRequests(imports));
      expect(stdout).toBe('10\n');
      expect(stderr.match(/@acme\/kafka 2.2.4 gets Flotilla's socket factory/g)).toHaveLength(1);
    });

    it('does not repair a fork that is installed as kafkajs, with the Kafka of flotilla/kafkajs either', async () => {
      const cwd = join(project, 'forked');
      installCopy(join(cwd, 'node_modules/kafkajs'), '@acme/kafka');
      for (const file of ['package.json', 'dist/src/kafkajs.cjs'])
        cpSync(join(installed, file), join(cwd, 'node_modules/flotilla', file));
      const args = ['-e', countRequests("const { Kafka } = require('flotilla/kafkajs');"), cluster.bootstrap[0]!];
      const { stdout, stderr } = await run(process.execPath, args, { cwd, timeout: 60_000 });
      expect(stdout).toBe('10\n');
      expect(stderr.match(/@acme\/kafka 2.2.4 gets Flotilla's socket factory/g)).toHaveLength(1);
    });

    it.each([
      ['kafkajs', '2.2.3'],
      ['@acme/kafka', '2.2.4'],
    ])('warns once if the Kafka of flotilla/kafkajs ignores a loaded %s %s', async (name, version) => {
      installCopy(join(application, 'node_modules/second'), name, version);
      const program = (copy: string): string => `const { Kafka } = require('flotilla/kafkajs');
        require('${copy}');
        for (const clientId of ['a', 'b']) new Kafka({ clientId, brokers: [] });`;
      const { stderr } = await node('-e', program('second'));
      expect(stderr.match(/(?<=ignores the codecs and error classes of )\S+ \S+/g)).toEqual([`${name} ${version}`]);
      expect((await node('-e', program('kafkajs'))).stderr).toBe('');
    });

    it('leaves a package alone that only has files of the same names', async () => {
      const folder = join(application, 'node_modules/unrelated');
      const parts = ['cluster', 'network/socketFactory', 'producer', 'consumer'];
      mkdirSync(join(folder, 'src/network'), { recursive: true });
      writeFileSync(join(folder, 'package.json'), '{ "name": "unrelated", "main": "src/index.js" }');
      for (const part of parts) writeFileSync(join(folder, `src/${part}.js`), `module.exports = '${part}';`);
      writeFileSync(join(folder, 'src/index.js'), `module.exports = [${parts.map((part) => `require('./${part}')`)}];`);
      const output = await node('-r', REGISTER, '-p', "require('unrelated').join()");
      expect(output).toEqual({ stdout: `${parts}\n`, stderr: '' });
    });

    it('warns if kafkajs was loaded first', async () => {
      const { stderr } = await run(process.execPath, ['-r', 'aliased', '-r', REGISTER, '-e', '0'], {
        cwd: application,
      });
      expect(stderr).toContain('kafkajs was loaded before');
    });
  });

  it("passes the README's test and the example for node:test, without native modules or other programs", async () => {
    cpSync(join(installed, 'examples/testing/node-test'), join(project, 'example'), { recursive: true });
    const snippet = /```js\n(import assert.*?)```/s.exec(read('README.md'))![1]!;
    writeFileSync(join(project, 'example/orders.test.mjs'), snippet);
    const tested = run(process.execPath, ['--test'], { cwd: join(project, 'example'), env });
    expect((await tested.catch((error: { stdout: string }) => error)).stdout).toMatch(/ pass 2$/m);
  });

  it('passes the example of a queue, whose worker prints failures and lets the process exit', async () => {
    cpSync(join(installed, 'examples/queue'), join(project, 'mailer'), { recursive: true });
    const { stdout, stderr } = await run(process.execPath, ['mailer/mailer.test.js'], {
      cwd: project,
      env,
      timeout: 60_000,
    });
    expect(stdout).toMatch(/ pass 2$/m);
    expect(stderr).toContain(
      'Attempt 3 at offset 1 of emails-0 failed, and the job is given up: Error: The mailbox is full',
    );
  });

  it("passes the example that waits for a job's result", async () => {
    cpSync(join(installed, 'examples/queue-result'), join(project, 'results'), { recursive: true });
    const tested = run(process.execPath, ['results/results.test.js'], { cwd: project, env, timeout: 60_000 });
    expect((await tested.catch((error: { stdout: string }) => error)).stdout).toMatch(/ pass 3$/m);
  });

  it.each([
    ['without', ''],
    ['with', "import { createRequire } from 'node:module'; const require = createRequire(import.meta.url);"],
  ])('has a worker that runs from an ES module bundle %s a banner, and reads zstd there', async (_, js) => {
    const broker = await startBroker();
    onTestFinished(broker.stop);
    const address = broker.brokers[0]!;
    await flotilla('-b', address, 'topics', 'create', 'packed', '--config', 'compression.type=zstd');
    await broker.produce('packed', [{ value: 'first' }]);
    const contents = `import { startWorker } from 'flotilla/queue';
      const options = { brokers: [process.argv[2]], topic: 'packed', group: 'packed' };
      const worker = await startWorker(options, ({ value }) => void (console.log(String(value)), worker.stop()));`;
    const outfile = join(project, 'bundled.mjs');
    const stdin = { contents, resolveDir: project };
    await build({ stdin, outfile, bundle: true, platform: 'node', format: 'esm', banner: { js } });
    const { stdout } = await run(process.execPath, [outfile, address], { env, timeout: 60_000 });
    expect(stdout).toBe('first\n');
    const { positions } = JSON.parse((await flotilla('-b', address, 'groups', 'describe', 'packed', '--json')).stdout);
    expect(positions[0].counts).toMatchObject({ accepted: 1, retried: 0 });
  });

  it('has types for ES modules and for CommonJS', async () => {
    const program = `import { Kafka } from 'kafkajs';
      import { createSocketFactory, Kafka as Repaired } from 'flotilla/kafkajs';
      import { startCluster } from 'flotilla/testing';
      import { AddJobError, openQueue, startWorker } from 'flotilla/queue';
      startWorker({ brokers: [], topic: 'a', group: 'b', ssl: true }, ({ value }) => value?.readInt8());
      // @ts-expect-error
      startWorker({ brokers: [], topic: 'a' }, () => {});
      async function work() {
        await using worker = await startWorker({ brokers: [], topic: 'a', group: 'b' }, () => {});
        process.once('SIGTERM', worker.stop);
        await using queue = await openQueue({ brokers: [], topic: 'a' });
        (await queue.add({ value: 'a', delayMs: 1 })).offset;
        await queue.add([{ value: null }]).catch((error) => error instanceof AddJobError && error.mayBeStored);
      }
      startCluster().then(({ brokers }) => new Kafka({ brokers }));
      // @ts-expect-error
      startCluster().then((cluster) => cluster.advanceTime('8 days'));
      new Repaired({ brokers: [] }) satisfies Kafka;
      new Kafka({ brokers: [], socketFactory: createSocketFactory({ silenceMs: 500 }) });
      // @ts-expect-error
      createSocketFactory({ silenceMs: '500' });`;
    const files = ['typed.mts', 'typed.cts'];
    for (const file of files) writeFileSync(join(project, file), program);
    const options = ['--noEmit', '--strict', '--skipLibCheck', '--module', 'node16', '--types', 'node'];
    const checked = run(join(ROOT, 'node_modules/.bin/tsc'), [...options, ...files], { cwd: project });
    expect((await checked.catch((error: { stdout: string }) => error)).stdout).toBe('');
  });

  it('exports its manifest, and none of the files under dist', () => {
    const { resolve } = createRequire(join(project, 'app.cjs'));
    expect(resolve('flotilla/package.json')).toBe(resolve(join(installed, 'package.json')));
    expect(() => resolve('flotilla/dist/src/queue.cjs')).toThrow('is not defined by "exports"');
  });
});
