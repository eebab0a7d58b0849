import { join } from 'node:path';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { build, ROOT } from '../../support/build.ts';
import { until } from '../../support/until.ts';
import { ComposeSite, type Service, servicesOf } from './compose-site.ts';

const READY = { test: ['CMD', 'flotilla-broker', '--ready', 'container'] };

beforeAll(() => build());

function siteOf(services: Record<string, Service>): ComposeSite {
  const site = new ComposeSite(services);
  onTestFinished(() => site.close());
  return site;
}

const produce = (site: ComposeSite, server: string, line: string) =>
  site.exec('host', ['flotilla', 'produce', 'orders', '-b', server], `${line}\n`);
const consume = (site: ComposeSite, server: string) =>
  site.exec('host', ['flotilla', 'consume', 'orders', '--key-separator', '=', '-b', server]);

test('the compose file forms a cluster that serves both listeners and the console, and keeps its records', async () => {
  const site = siteOf(servicesOf(join(ROOT, 'deploy/compose.yaml')));
  const brokers = ['flotilla-1', 'flotilla-2', 'flotilla-3'];
  const untilHealthy = async () => {
    for (const name of brokers) await until(() => site.isHealthy(name), 60_000, 500);
  };
  site.start('flotilla-1');
  const reason = () => site.exec('flotilla-1', READY.test.slice(1)).catch(({ stdout }) => stdout);
  await until(async () => (await reason()).includes('waiting for the other voters'), 30_000, 500);
  expect(await site.isHealthy('flotilla-1')).toBe(false);
  for (const name of ['flotilla-2', 'flotilla-3', 'console']) site.start(name);
  await untilHealthy();
  expect(site.output.get('flotilla-1')).not.toMatch(/no effect|anyone who can reach/);
  await site.exec('host', ['flotilla', 'topics', 'create', 'orders', '-b', 'localhost:9092']);
  await produce(site, 'localhost:9093', 'outside');
  await produce(site, 'flotilla-3:19092', 'inside');
  const page = "fetch('http://localhost:8092').then((response) => console.log(response.status))";
  expect(await site.exec('host', ['node', '-e', page])).toBe('200\n');

  await Promise.all(brokers.map((name) => site.end(name, 'SIGKILL')));
  for (const name of brokers) site.start(name);
  await untilHealthy();
  for (const server of ['localhost:9094', 'flotilla-1:19092'])
    expect(await consume(site, server)).toBe('=outside\n=inside\n');
  expect(await site.end('flotilla-2', 'SIGTERM')).toBe(0);
});

test('the image starts a broker for development without any variable', async () => {
  const site = siteOf({ broker: { ports: [{ target: 9092, published: '9092' }], healthcheck: READY } });
  site.start('broker');
  await until(() => site.isHealthy('broker'), 60_000, 500);
  await site.exec('host', ['flotilla', 'topics', 'create', 'orders', '-b', 'localhost:9092']);
  await produce(site, 'localhost:9092', 'first');
  expect(await consume(site, 'localhost:9092')).toBe('=first\n');
  expect(await site.exec('broker', ['flotilla', 'check', 'container'])).toContain('/var/lib/flotilla/development');
});
