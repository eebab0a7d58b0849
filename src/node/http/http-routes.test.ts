import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { FakeProxy } from '../../../test/fakes/fake-proxy.ts';
import { FAKE_BUCKET, FAKE_KEYS, FakeS3 } from '../../../test/fakes/fake-s3.ts';
import { bareEnvironment } from '../../../test/support/bare-environment.ts';
import { issueCertificate } from '../../local/issue-certificate.ts';
import type { ObjectStore } from '../../std/object-store.ts';
import { openObjectStore } from '../open-object-store.ts';
import { NodeHttpClient } from './node-http-client.ts';

const VALID = { validFromMs: Date.now() - 60_000, validToMs: Date.now() + 3_600_000 };
const ca = await issueCertificate({ subject: [['CN', 'Company']], ...VALID });
const issued = await issueCertificate({ subject: [['CN', 's3']], hosts: ['127.0.0.1'], issuer: ca, ...VALID });

let folder: string;
let bundle: string;
let proxy: FakeProxy;
let servers: { http: FakeS3; https: FakeS3 };
beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'flotilla-proxy-'));
  bundle = join(folder, 'ca.pem');
  writeFileSync(bundle, ca.certificate);
  proxy = await FakeProxy.start();
  servers = { http: await FakeS3.start(), https: await FakeS3.start({ cert: issued.certificate, key: issued.key }) };
});
afterEach(async () => {
  vi.unstubAllEnvs();
  await Promise.all([proxy, servers.http, servers.https].map((each) => each.close()));
  rmSync(folder, { recursive: true });
});

async function open({ endpoint }: FakeS3, environment: Record<string, string>): Promise<ObjectStore> {
  bareEnvironment(folder, environment);
  const settings = {
    's3.endpoint': endpoint,
    's3.access-key-id': FAKE_KEYS.accessKeyId,
    's3.secret-access-key': FAKE_KEYS.secretAccessKey,
  };
  return (await openObjectStore(`s3://${FAKE_BUCKET}`, settings, { environment })).store;
}

/** Large enough to wait for "100 Continue"; the range has a connection of its own unless there is a proxy. */
async function writeAndRead(store: ObjectStore): Promise<void> {
  await store.put('a', [Buffer.alloc(2 ** 20, 'x')]);
  expect(Buffer.from((await store.read('a', { from: 1, to: 4 }, new Uint8Array(9)))!).toString()).toBe('xxx');
  expect((await store.list('')).objects).toHaveLength(1);
}

it.each([
  ['http', 'HTTP_PROXY', ['PUT', 'GET', 'GET']],
  ['https', 'https_proxy', ['CONNECT']],
] as const)('reaches a bucket by %s through %s', async (protocol, variable, methods) => {
  const server = servers[protocol];
  const address = proxy.url.replace('//', '//alice:p%40ss@');
  await writeAndRead(await open(server, { [variable]: address, AWS_CA_BUNDLE: bundle }));
  expect(proxy.requests).toEqual(methods.map((method) => `${method} ${new URL(server.endpoint).host}`));
  expect(proxy.authorization).toBe(`Basic ${btoa('alice:p@ss')}`);
  expect(server.connections).toBe(1);
});

it('connects directly to NO_PROXY hosts, trusting AWS_CA_BUNDLE', async () => {
  await writeAndRead(await open(servers.https, { ALL_PROXY: proxy.url, NO_PROXY: '127.0.0.1', AWS_CA_BUNDLE: bundle }));
  expect(proxy.requests).toEqual([]);
});

it('says at once what to do about an unknown CA, a bad bundle or a bad proxy', async () => {
  const refused = (message: RegExp) => ({ kind: 'refused', message: expect.stringMatching(message) });
  const store = await open(servers.https, {});
  await expect(store.sizeOf('a')).rejects.toMatchObject(refused(/NODE_EXTRA_CA_CERTS/));
  await expect(store.read('a', { from: 0, to: 1 }, new Uint8Array(1))).rejects.toMatchObject(refused(/NODE_EXTRA/));
  await expect(open(servers.https, { AWS_CA_BUNDLE: join(folder, 'none') })).rejects.toThrow(/AWS_CA_BUNDLE.*ENOENT/);
  const socks = await open(servers.http, { ALL_PROXY: 'socks5://alice:hidden@127.0.0.1:1' });
  await expect(socks.sizeOf('a')).rejects.toMatchObject(refused(/^(?!.*hidden).*not the address of an HTTP proxy/));
});

it('sends the requests of catalogs and identity providers through the proxy, and gives up on a frozen one', async () => {
  bareEnvironment(folder, { ALL_PROXY: proxy.url });
  const client = new NodeHttpClient();
  const get = (url: string, timeoutMs: number) => client.send({ method: 'GET', url, headers: {}, timeoutMs });
  expect((await get(servers.http.endpoint, 60_000)).status).toBe(404);
  expect(proxy.requests).toHaveLength(1);
  proxy.isFrozen = true;
  await expect(get(servers.https.endpoint, 200)).rejects.toThrow('timed out waiting for a response');
  client.close();
});
