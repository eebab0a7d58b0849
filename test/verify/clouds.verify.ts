/** Google Cloud Storage and Azure on their emulators: the stores alone, then brokers from the packed package. */
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { type AddressInfo, connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { createServer } from 'node:tls';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { OPTIONAL_PACKAGES } from '../../src/node/cloud/optional-package.ts';
import { openObjectStore } from '../../src/node/open-object-store.ts';
import type { ObjectStore } from '../../src/std/object-store.ts';
import { itKeepsTheObjectStoreContract } from '../contracts/object-store-contract.ts';
import { FakeCloudBucket } from '../fakes/fake-cloud-bucket.ts';
import { FakeRestCatalog } from '../fakes/fake-rest-catalog.ts';
import { BROKER_TLS } from '../fixtures/peer-certificates.ts';
import { ROOT } from '../support/build.ts';
import { until } from '../support/until.ts';
import { EMULATOR_SECRET, type Emulator, startAzurite, startFakeGcs } from './clouds/emulators.ts';
import { InstalledCluster } from './clouds/installed-cluster.ts';

const RECORDS = 20_000;
const LINES = Array.from({ length: RECORDS }, (_, i) => `${i}:${randomBytes(500).toString('hex')}\n`).join('');
const EXPORTED = '--config iceberg.enable=true --config iceberg.commit.interval.ms=500';
const TIERED = '--config remote.storage.enable=true --config local.retention.ms=1 --config segment.ms=1000';

const folder = mkdtempSync(join(tmpdir(), 'flotilla-clouds-'));
const [bare, complete] = [join(folder, 'bare'), join(folder, 'complete')];

beforeAll(async () => {
  const npm = (...args: string[]) => promisify(execFile)('npm', args, { cwd: ROOT });
  await npm('pack', '--pack-destination', folder);
  const packed = join(folder, readdirSync(folder)[0]!);
  for (const prefix of [bare, complete]) await npm('install', '--global', '--prefix', prefix, packed);
  await npm('install', '--global', '--prefix', complete, ...Object.values(OPTIONAL_PACKAGES).join(' ').split(' '));
}, 600_000);
afterAll(() => rmSync(folder, { recursive: true }));

function localBytes({ folder }: InstalledCluster): number {
  return readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((path) => path.includes('topics/events-0'))
    .reduce((sum, path) => sum + (statSync(join(folder, path), { throwIfNoEntry: false })?.size ?? 0), 0);
}

async function expectRecords(cluster: InstalledCluster): Promise<void> {
  const read = await cluster.flotilla(`consume events --from earliest --limit ${RECORDS} --key-separator :`);
  expect(read === LINES).toBe(true);
}

async function expectExported(cluster: InstalledCluster): Promise<void> {
  const status = (): Promise<string> => cluster.flotilla('lake status events --json').catch(() => '[]');
  await until(async () => JSON.parse(await status())[0]?.rows === RECORDS);
  const partitions = JSON.parse(await cluster.flotilla('lake verify events --json'));
  expect(partitions).toMatchObject([{ rows: RECORDS, missing: 0, duplicates: 0 }]);
}

/** Azure's library sends bearer tokens only over TLS. */
async function withTls(endpoint: string): Promise<string> {
  const port = Number(new URL(endpoint).port);
  const server = createServer(BROKER_TLS, (socket) => pipeline(socket, connect(port, '127.0.0.1'), socket, () => {}));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

describe.each([
  ['Google Cloud Storage', startFakeGcs],
  ['Azure storage', startAzurite],
] as const)('%s', (cloud, startEmulator) => {
  let emulator: Emulator;
  beforeAll(async () => {
    emulator = await startEmulator();
  });
  afterAll(() => emulator.stop());

  async function newBucket(name = `bucket-${randomBytes(4).toString('hex')}`): Promise<string> {
    await emulator.makeBucket(name);
    return emulator.urlOf(name);
  }

  async function open(url: string): Promise<ObjectStore> {
    return (await openObjectStore(url, emulator.settings, { environment: {} })).store;
  }

  itKeepsTheObjectStoreContract(async () => ({ store: await open(await newBucket()), settle: (promise) => promise }));

  test('one of three creators of 100 MB wins', async () => {
    const store = await open(await newBucket());
    const contents = [1, 2, 3].map((byte) => Buffer.alloc(100e6, byte));
    const outcomes = await Promise.all(contents.map((content) => store.create('large', [content])));
    expect([...outcomes].sort()).toEqual(['created', 'exists', 'exists']);
    expect(contents[outcomes.indexOf('created')]!.equals((await store.read('large'))!)).toBe(true);
  });

  test('a missing bucket is an error', async () => {
    const store = await open(emulator.urlOf('absent'));
    const calls = [store.read('a'), store.sizeOf('a'), store.list(''), store.remove(['a'])];
    await Promise.all(calls.map((call) => expect(call).rejects.toThrow('404')));
  });

  test('three brokers tier, export, back up and restore a topic, and stop while the store is frozen', async () => {
    const url = await newBucket();
    const properties = {
      ...emulator.settings,
      'remote.storage.url': `${url}/backup`,
      'iceberg.warehouse': `${url}/tables`,
      'remote.log.manager.task.interval.ms': '500',
      'log.retention.check.interval.ms': '500',
    };
    const cluster = await new InstalledCluster(complete).start(3, properties);
    await cluster.flotilla(`topics create events --partitions 1 ${EXPORTED} ${TIERED}`);
    await cluster.flotilla('topics create plain --partitions 1');
    await cluster.flotilla('produce plain --key-separator :', 'only:backup\n');
    await cluster.flotilla('produce events --key-separator :', LINES);
    await expectExported(cluster);
    await until(() => localBytes(cluster) < LINES.length / 10);
    expect(localBytes(cluster)).toBeGreaterThan(0);
    await expectRecords(cluster);
    await cluster.flotilla('backup now');
    await cluster.flotilla('backup verify --deep');
    await cluster.stop('SIGKILL');

    const restored = await new InstalledCluster(complete).start(3, properties);
    await restored.flotilla(`restore --from ${url}/backup`);
    await expectRecords(restored);
    expect(await restored.flotilla('consume plain --from earliest --limit 1 --key-separator :')).toBe('only:backup\n');
    const configs = await restored.flotilla('configs describe --broker 1 --all');
    expect(configs).toContain('adls.connection-string');
    expect(configs + cluster.log + restored.log).not.toContain(EMULATOR_SECRET);

    emulator.process.kill('SIGSTOP');
    onTestFinished(() => void emulator.process.kill('SIGCONT'));
    await restored.flotilla('produce plain', 'more\n');
    await expect(restored.flotilla('backup now --wait 2')).rejects.toMatchObject({ code: 1 });
    expect(await restored.stop('SIGTERM')).toEqual([0, 0, 0]);
  });

  test('a broker exports with the credentials of a catalog', async () => {
    const url = await newBucket('vended');
    const catalog = await FakeRestCatalog.start(`${url}/tables`);
    onTestFinished(() => catalog.stop());
    catalog.extras = { 'storage-credentials': [{ prefix: url, config: await emulator.vend('vended') }] };
    const cluster = await new InstalledCluster(complete).start(1, { 'iceberg.catalog.uri': catalog.uri });
    await cluster.flotilla(`topics create events --partitions 1 ${EXPORTED}`);
    await cluster.flotilla('produce events', LINES);
    await expectExported(cluster);
  });

  test('a broker uses its default identity, from a mock of the metadata service', async () => {
    const [bucket, identity] = [await FakeCloudBucket.start(), await FakeCloudBucket.start()];
    onTestFinished(async () => void (await Promise.all([bucket.close(), identity.close()])));
    identity.onRequest = () => ({
      status: 200,
      headers: { 'metadata-flavor': 'Google', 'content-type': 'application/json' },
      body: JSON.stringify({
        access_token: 'machine',
        expires_in: 3600,
        expires_on: Math.floor(Date.now() / 1000) + 3600,
      }),
    });
    const endpoint = await withTls(bucket.endpoint);
    writeFileSync(join(folder, 'ca.pem'), BROKER_TLS.ca);
    const cluster = await new InstalledCluster(complete).start(
      1,
      {
        'remote.storage.url': emulator.urlOf('lake'),
        'gcs.service.host': endpoint,
        'adls.connection-string': `${endpoint}/acme`,
      },
      {
        NODE_EXTRA_CA_CERTS: join(folder, 'ca.pem'),
        METADATA_SERVER_DETECTION: 'assume-present',
        GCE_METADATA_HOST: new URL(identity.endpoint).host,
        AZURE_TOKEN_CREDENTIALS: 'ManagedIdentityCredential',
        AZURE_POD_IDENTITY_AUTHORITY_HOST: identity.endpoint,
        IDENTITY_ENDPOINT: identity.endpoint,
        IDENTITY_HEADER: 'test',
      },
    );
    await cluster.flotilla('topics create events');
    await cluster.flotilla('backup now --wait 30');
    expect(new Set(bucket.requests.map(({ token }) => token))).toEqual(new Set(['machine']));
  });

  test('a broker without the packages says what to install, and does not start', async () => {
    const endpoint = `https://127.0.0.1:${emulator.port}`;
    const properties = {
      'remote.storage.url': emulator.urlOf('lake'),
      'gcs.service.host': endpoint,
      'adls.connection-string': endpoint,
    };
    const cluster = await new InstalledCluster(bare).start(1, properties);
    expect(await cluster.stop('SIGKILL')).toEqual([2]);
    expect(cluster.log).toContain(`npm install ${OPTIONAL_PACKAGES[cloud]}`);
    expect(cluster.log).not.toContain('stack');
  });
});
