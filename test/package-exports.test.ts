/** Tests the packed tarball as a project that installs it would use it. */
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ROOT, ScriptCluster } from './support/script-cluster.ts';

const run = promisify(execFile);
let project: string;
let installed: string;
let cluster: ScriptCluster;

beforeAll(async () => {
  cluster = await ScriptCluster.create();
  await cluster.command('start', '--no-console', '--nodes', '1');
  project = mkdtempSync(join(tmpdir(), 'flotilla-user-'));
  installed = join(project, 'node_modules', 'flotilla');
  // cluster.sh has built the package. A second build would replace files that other tests are running.
  const source = join(project, 'source');
  mkdirSync(source);
  const { scripts: _, ...manifest } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
  writeFileSync(join(source, 'package.json'), JSON.stringify(manifest));
  await run('cp', ['-R', 'dist', 'deploy', 'monitoring', 'cluster.sh', 'README.md', 'LICENSE', source], { cwd: ROOT });
  const { stdout } = await run('npm', ['pack', '--silent'], { cwd: source });
  mkdirSync(installed, { recursive: true });
  await run('tar', ['-xzf', join(source, stdout.trim()), '-C', installed, '--strip-components=1']);
  for (const name of ['kafkajs', '@types']) {
    symlinkSync(join(ROOT, 'node_modules', name), join(project, 'node_modules', name));
  }
});
afterAll(async () => {
  await cluster.close();
  rmSync(project, { recursive: true, force: true });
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

  it('has types for ES modules and for CommonJS', async () => {
    const program = `import { Kafka } from 'kafkajs';
      import { createSocketFactory } from 'flotilla/kafkajs';
      new Kafka({ brokers: [], socketFactory: createSocketFactory({ silenceMs: 500 }) });
      // @ts-expect-error
      createSocketFactory({ silenceMs: '500' });`;
    const files = ['typed.mts', 'typed.cts'];
    for (const file of files) writeFileSync(join(project, file), program);
    const options = ['--noEmit', '--strict', '--skipLibCheck', '--module', 'node16', '--types', 'node'];
    const checked = run(join(ROOT, 'node_modules/.bin/tsc'), [...options, ...files], { cwd: project });
    expect((await checked.catch((error: { stdout: string }) => error)).stdout).toBe('');
  });

  it('keeps every file importable by its path, and by the short forms that require() knows', () => {
    const { resolve } = createRequire(join(project, 'app.cjs'));
    const files = readdirSync(installed, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map((entry) => relative(installed, join(entry.parentPath, entry.name)));
    expect(files).toContain('dist/scripts/bench/impatient-sockets.js');
    for (const file of files) {
      const forms = [file, file.replace(/\.(js|json)$/, ''), ...(file.endsWith('/index.js') ? [dirname(file)] : [])];
      // An absolute path is resolved as if there were no `exports`.
      for (const form of forms) expect(resolve(`flotilla/${form}`)).toBe(resolve(join(installed, form)));
    }
  });
});
