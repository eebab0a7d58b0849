/** The `flotilla storage` commands on the files of a real host. `npm run verify -- runbooks` uses them in a cluster. */
import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { basename, join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { parseBrokerConfig } from '../../src/broker/config/parse-broker-config.ts';
import { copySegments } from '../../src/offline-commands/copy-segments.ts';
import { relocateWals } from '../../src/offline-commands/relocate-wal.ts';
import { type ClusterCheck, setAside } from '../../src/offline-commands/set-aside.ts';
import { withStoppedBrokers } from '../../src/offline-commands/stopped-brokers.ts';
import { volatileDirectories } from '../../src/offline-commands/volatile-directories.ts';
import { UNFINISHED_MOVE_FILE } from '../../src/server/unfinished-move.ts';
import { compileShim, shimEnvironment } from '../chaos/faults/compile.ts';
import { losePower } from '../chaos/faults/power-loss.ts';
import { ShimControl } from '../chaos/faults/shim-control.ts';
import { BUILT, withFewThreads } from '../support/broker-process.ts';
import { build, builtFile } from '../support/build.ts';
import { ProcessCluster } from '../support/process-cluster.ts';

let cluster: ProcessCluster;
let file: string;

const at = (path: string): string => cluster.fileOf(1, path);
const copy = (from: string, to: string): void => fs.cpSync(at(from), at(to), { recursive: true });
const segments = (folder: string): string[] => fs.readdirSync(at(folder)).filter((name) => name.endsWith('.wal'));
const configure = (line: string): void => fs.appendFileSync(file, `${line}\n`);
const quiet = (): void => {};
const moveWal = (from?: string) =>
  withStoppedBrokers(file, undefined, (all) => relocateWals(all, from && at(from), quiet));
const replace = (id?: number, check: ClusterCheck = async () => {}) =>
  withStoppedBrokers(file, id, (some) => setAside(some, check, quiet));
const checkStart = (id: number) => withStoppedBrokers(file, id, ([broker]) => broker!.directories.check());

beforeAll(async () => {
  build();
  cluster = await ProcessCluster.create({
    program: withFewThreads(BUILT),
    nodes: 1,
    brokersPerHost: 2,
    properties: () => ({ 'wal.dir': at('wal'), 'wal.segment.bytes': 2 ** 22, 'disk.reserve.bytes': 2 ** 20 }),
  });
  await cluster.start();
  file = cluster.broker(1).propertiesFile;
  copy('wal', 'older');
  fs.writeFileSync(at('records'), 'first\nsecond\n');
  await cluster.cli('topics', 'create', 'orders', '--partitions', '1');
  await cluster.cli('produce', 'orders', at('records'));
  await cluster.endAll('SIGTERM');
  copy('.', '../stopped');
});
beforeEach(async () => {
  await cluster.endAll('SIGKILL');
  fs.rmSync(at('.'), { recursive: true });
  copy('../stopped', '.');
});
afterAll(() => cluster.close());

test('a broker without its WAL names its paths and the safe ways out, and its host is not ready', async () => {
  fs.renameSync(at('wal/broker-1001'), at('unmounted'));
  const host = cluster.spawn(1);
  await host.until(async () => host.output.includes('broker-exited') && (await cluster.isReady(1)));
  expect(host.output).toContain(`log.dirs is ${at('data/broker-1001')} and wal.dir is ${at('wal/broker-1001')}`);
  expect(host.output).toMatch(/only while a majority.*set-aside \S+ --broker 1001.*recover --without-wal/);
  await host.until(async () => (await cluster.http(1, '/readyz/host'))?.body.startsWith('Broker 1001 is not') === true);
  await expect(replace(1)).rejects.toThrow('in use');
  fs.renameSync(at('unmounted'), at('wal/broker-1001'));
  host.signal('SIGHUP');
  await host.until(async () => (await cluster.http(1, '/readyz/host'))?.status === 200);
});

test('set-aside moves nothing while no cluster confirms that it has the data', async () => {
  await expect(cluster.cli('storage', 'set-aside', file, '--timeout', '0.1')).rejects.toThrow('Nothing was moved');
  expect(fs.readdirSync(at('data'))).toEqual(fs.readdirSync(at('../stopped/data')));
});

test("set-aside keeps every file, leaves the host's other broker alone, and resumes", async () => {
  const interrupt = (): never => expect.unreachable('interrupted');
  await expect(withStoppedBrokers(file, 1, (some) => setAside(some, async () => {}, interrupt))).rejects.toThrow(
    'interrupted',
  );
  await expect(checkStart(1)).rejects.toThrow('has no meta.properties');
  await replace(1);
  await checkStart(1);
  expect(segments('wal/.set-aside-1')).toEqual(segments('../stopped/wal'));
  for (const folder of ['.set-aside-1', 'broker-1001'])
    expect(fs.readdirSync(at(`data/${folder}`))).toContain('meta.properties');
});

test.each([
  ['log.dirs', 'data/broker-1001', 'belongs to broker 1001'],
  ['wal.dir', 'wal/broker-1001', 'belongs to broker 1001'],
  ['log.dirs', 'older', 'is not the data directory'],
  ['wal.dir', '../stopped', 'is not part of a WAL'],
])('set-aside rejects %s=%s', async (property, path, message) => {
  configure(`${property}=${at(path)}`);
  await expect(replace(1)).rejects.toThrow(message);
});

test('move-wal moves the WALs of all brokers, and none starts on half a WAL', async () => {
  await expect(moveWal('wal')).rejects.toThrow('Change or remove wal.dir first');
  configure(`wal.dir=${at('new')}`);
  await expect(moveWal('mistyped')).rejects.toThrow('holds no WAL');
  await expect(moveWal('wal/broker-1001')).rejects.toThrow('another data directory');
  const obstacle = at(`new/broker-1001/${segments('wal/broker-1001').at(-1)}.new`);
  copy('wal/broker-1001', 'new/broker-1001');
  fs.mkdirSync(obstacle);
  await expect(moveWal('wal')).rejects.toThrow('copyfile');
  await expect(checkStart(1001)).rejects.toThrow('was interrupted');
  await expect(moveWal('older')).rejects.toThrow('First finish');
  fs.rmdirSync(obstacle);
  await moveWal('wal');
  expect([...segments('wal'), ...segments('wal/broker-1001')]).toEqual([]);
  await cluster.spawn(1, { 'wal.dir': at('new') }).serves(2);
  expect(await cluster.cli('consume', 'orders')).toBe('first\nsecond\n');
});

test('move-wal says how to go on when the new volume fails, and finishes on its replacement', async () => {
  configure(`wal.dir=${at('new')}`);
  fs.mkdirSync(at('new'));
  for (const name of segments('wal')) fs.copyFileSync(at(`wal/${name}`), at(`new/${name}`));
  fs.mkdirSync(at(`new/${segments('wal').at(-1)}.new`));
  await expect(moveWal('wal')).rejects.toThrow('copyfile');
  configure(`wal.dir=${at('wal')}`);
  await expect(moveWal('wal')).rejects.toThrow('mount another one at its path');
  configure(`wal.dir=${at('new')}`);
  fs.rmSync(at('new'), { recursive: true });
  await moveWal('wal');
  await cluster.spawn(1, { 'wal.dir': at('new') }).serves(2);
  expect(await cluster.cli('consume', 'orders')).toBe('first\nsecond\n');
});

test('move-wal resumes after a power loss, although a killed broker had not synced its last write', async ({
  skip,
}) => {
  const shim = compileShim(at('.'));
  if ('missing' in shim) return skip(shim.missing);
  const control = new ShimControl(at('broker-1.control'));
  control.set('journal', 1);
  control.dieAt({ name: 'all is copied', when: 'before', operation: 'unlink', path: UNFINISHED_MOVE_FILE }, 1);
  control.close();
  const env = { ...process.env, ...shimEnvironment(shim.path, at('.'), cluster.directory) };
  const run = (...words: string[]) => spawnSync(process.execPath, [...words, file], { env });
  const write = `fs.writeSync(fs.openSync(process.argv[1], 'r+'), 'unsynced', 2 ** 21)`;
  expect(run('-e', write, at(`wal/${segments('wal')[0]}`)).status).toBe(0);
  configure(`wal.dir=${at('new')}`);
  expect(run(builtFile('flotilla.cjs'), 'storage', 'move-wal', '--from', at('wal')).signal).toBe('SIGKILL');
  losePower({ journal: at('broker-1.journal'), directory: at('data') });
  await moveWal('wal');
  await checkStart(1);
});

test.each([
  ['older', 'wal'],
  ['wal', 'older'],
])('move-wal from %s to %s keeps the newer of two WALs', async (from, to) => {
  const bytesIn = (folder: string) =>
    Buffer.concat(segments(folder).map((name) => fs.readFileSync(at(`${folder}/${name}`))));
  configure(`wal.dir=${at(to)}`);
  await moveWal(from);
  expect(bytesIn(to).equals(bytesIn('../stopped/wal'))).toBe(true);
  expect(bytesIn('older/.set-aside-1').equals(bytesIn('../stopped/older'))).toBe(true);
});

test('copy-segments completes a file only from an intact copy that agrees with it', async () => {
  const own = join(
    'data',
    fs.readdirSync(at('data'), { recursive: true, encoding: 'utf8' }).find((name) => name.endsWith('.log'))!,
  );
  const whole = fs.readFileSync(at(own));
  fs.mkdirSync(at('orders-0.99'));
  const copyWithFlip = (position: number): Promise<void> => {
    fs.writeFileSync(
      at(`orders-0.99/${basename(own)}`),
      whole.map((byte, index) => byte ^ Number(index === position)),
    );
    return withStoppedBrokers(file, undefined, (all) => copySegments(all, at('orders-0.99'), quiet));
  };
  fs.truncateSync(at(own), 30);
  await expect(copyWithFlip(15)).rejects.toThrow('different records');
  await expect(copyWithFlip(70)).rejects.toThrow('is corrupt');
  await copyWithFlip(-1);
  expect(fs.readFileSync(at(own))).toEqual(whole);
});

test('volatile storage is reported, except for a broker on loopback that keeps nothing', () => {
  const [tmpfs, overlay] = [0x0102_1994, 0x794c_7630];
  const found = (data: number, wal: number): string =>
    volatileDirectories(parseBrokerConfig(fs.readFileSync(file)).config, (path) =>
      path === at('wal') ? wal : data,
    ).join();
  expect([found(0, 0), found(overlay, overlay)]).toEqual(['', '']);
  expect(found(0, tmpfs)).toContain(`${at('wal')} is on tmpfs`);
  expect(found(0, 0x6969)).toContain(`${at('wal')} is on NFS`);
  configure('listeners=PLAINTEXT://broker.example.org:9092');
  expect(found(overlay, 0)).toContain(`${at('data')} is on a container's own layer`);
});
