/** Starts the vendors' own servers, with static keys and local storage. They end with the current test. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, vi } from 'vitest';
import { accepts } from '../../support/accepts.ts';
import { claimPorts } from '../../support/claim-ports.ts';
import { pairsOf } from '../../support/cluster-layout.ts';
import { startReferenceCatalog } from '../iceberg-programs.ts';
import { RunningProgram } from '../running-program.ts';
import { startVersitygw, VERSITYGW_KEYS } from '../versitygw.ts';

export type BrokerProperties = Readonly<Record<string, string>>;

const { accessKeyId, secretAccessKey } = VERSITYGW_KEYS;
const REGION = 'us-east-1';
export const AWS_KEYS = { AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey, AWS_REGION: REGION };
const env = { ...process.env, ...AWS_KEYS };

export const REAL_CATALOGS: Readonly<Record<string, (folder: string) => Promise<BrokerProperties>>> = {
  Nessie: startNessie,
  'Unity Catalog': startUnity,
  SeaweedFS: startSeaweed,
  'the reference catalog with format version 3 as its default': startReference,
};

async function startNessie(cwd: string): Promise<BrokerProperties> {
  const bucket = await startVersitygw();
  onTestFinished(() => bucket.stop());
  bucket.makeBucket('lake');
  const [port, managementPort] = await portsFor(2);
  const s3 = 'nessie.catalog.service.s3.default-options';
  const settings = pairsOf({
    'quarkus.http.host': '127.0.0.1',
    'quarkus.http.port': port!,
    'quarkus.management.host': '127.0.0.1',
    'quarkus.management.port': managementPort!,
    'quarkus.otel.sdk.disabled': true,
    'nessie.catalog.warehouses.analytics.location': 's3://lake/tables',
    [`${s3}.endpoint`]: bucket.endpoint,
    [`${s3}.region`]: REGION,
    [`${s3}.path-style-access`]: true,
    [`${s3}.access-key`]: 'urn:nessie-secret:quarkus:keys',
    'keys.name': accessKeyId,
    'keys.secret': secretAccessKey,
  });
  new RunningProgram(
    'nessie-server',
    settings.map((pair) => `-D${pair}`),
    { cwd, env },
  );
  await listening(port!);
  return {
    'iceberg.catalog.uri': `http://127.0.0.1:${port}/iceberg`,
    'iceberg.catalog.warehouse': 'analytics',
    ...bucketProperties(bucket.endpoint),
  };
}

async function startUnity(cwd: string): Promise<BrokerProperties> {
  const [port] = await portsFor(3);
  const tables = `file://${cwd}/tables`;
  mkdirSync(join(cwd, 'etc/conf'), { recursive: true });
  const settings = { 'server.env': 'test', 'server.external-local-roots': tables, 'storage-root.tables': tables };
  writeFileSync(join(cwd, 'etc/conf/server.properties'), pairsOf(settings).join('\n'));
  const logging = ['appender.c.type=Console', 'appender.c.name=c', 'appender.c.target=SYSTEM_ERR', 'rootLogger=warn,c'];
  writeFileSync(join(cwd, 'etc/conf/server.log4j2.properties'), logging.join('\n'));
  new RunningProgram('unity-server', ['--port', `${port}`], { cwd, env });
  await listening(port!);
  const api = `http://127.0.0.1:${port}/api/2.1/unity-catalog`;
  const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body: '{"name":"analytics"}' };
  const created = await fetch(`${api}/catalogs`, request);
  expect(created.status, await created.text()).toBe(200);
  return { 'iceberg.catalog.uri': `${api}/iceberg`, 'iceberg.catalog.warehouse': 'analytics' };
}

async function startSeaweed(cwd: string): Promise<BrokerProperties> {
  const names = ['s3', 'master', 'filer', 'volume'].flatMap((server) => [`${server}.port`, `${server}.port.grpc`]);
  const [port, ...others] = await portsFor(1 + names.length);
  const [s3, , master, masterGrpc] = others;
  const flags = names.map((name, i) => `-${name}=${others[i]}`);
  flags.push(`-s3.port.iceberg=${port}`, '-master.telemetry=false', '-master.volumeSizeLimitMB=64', '-volume.max=64');
  new RunningProgram('weed', ['server', '-s3', '-ip=127.0.0.1', `-dir=${cwd}`, ...flags], { cwd, env });
  await Promise.all([listening(port!), listening(s3!)]);
  const input = 's3tables.bucket -create -name analytics -account admin\n';
  execFileSync('weed', ['shell', `-master=127.0.0.1:${master}.${masterGrpc}`], { cwd, input, timeout: 60_000 });
  return {
    'iceberg.catalog.uri': `http://127.0.0.1:${port}`,
    'iceberg.catalog.prefix': 'analytics',
    'iceberg.catalog.rest.sigv4-enabled': 'true',
    'iceberg.catalog.rest.signing-name': 's3',
    ...bucketProperties(`http://127.0.0.1:${s3}`),
  };
}

async function startReference(folder: string): Promise<BrokerProperties> {
  const properties = ['table-default.format-version=3'];
  const catalog = await startReferenceCatalog(`file://${folder}/tables`, { properties, env });
  onTestFinished(() => catalog.stop());
  return { 'iceberg.catalog.uri': catalog.uri };
}

function bucketProperties(endpoint: string): BrokerProperties {
  return {
    's3.endpoint': endpoint,
    's3.region': REGION,
    's3.access-key-id': accessKeyId,
    's3.secret-access-key': secretAccessKey,
  };
}

async function portsFor(count: number): Promise<readonly number[]> {
  const claim = await claimPorts(count);
  onTestFinished(() => void claim.release());
  return claim.ports;
}

async function listening(port: number): Promise<void> {
  await vi.waitUntil(() => accepts(port), { timeout: 300_000, interval: 250 });
}
