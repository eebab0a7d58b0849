/** Karapace 3 stores schemas in the compacted topic `_schemas`. */
import { createSocket } from 'node:dgram';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { callRest } from './call-rest.ts';
import { freePorts } from './free-ports.ts';
import { KillableCluster, PATIENTLY } from './killable-cluster.ts';
import { RunningProgram } from './running-program.ts';

const cluster = new KillableCluster();

function startRegistry(port: number, statsdPort: number): RunningProgram {
  const file = join(cluster.directory, `karapace-${port}.json`);
  const settings = {
    karapace_registry: true,
    bootstrap_uri: cluster.bootstrap,
    replication_factor: 3,
    advertised_hostname: '127.0.0.1',
    port,
    registry_port: port,
    statsd_port: statsdPort,
    log_level: 'INFO',
  };
  writeFileSync(file, JSON.stringify(settings));
  return new RunningProgram('karapace', [file], { cwd: cluster.directory });
}

function schemaOf(version: number): object {
  const fields = Array.from({ length: version }, (_, index) => ({ name: `field${index}`, type: 'int', default: 0 }));
  return { type: 'record', name: 'Order', fields };
}

test('a new registry finds all schemas after compaction and a crash of all brokers', async () => {
  const [port, statsdPort] = (await freePorts(2)) as [number, number];
  const statsd = createSocket('udp4').bind(statsdPort, '127.0.0.1');
  onTestFinished(() => void statsd.close());
  const url = `http://127.0.0.1:${port}`;
  const register = (subject: string, version: number) =>
    callRest(`${url}/subjects/${subject}/versions`, 'POST', { schema: JSON.stringify(schemaOf(version)) });

  const first = startRegistry(port, statsdPort);
  expect(await register('orders', 1)).toEqual({ id: 1 });
  await register('dropped', 1);
  for (const query of ['', '?permanent=true']) await callRest(`${url}/subjects/dropped${query}`, 'DELETE');
  for (const compatibility of ['NONE', 'FORWARD', 'FULL']) await callRest(`${url}/config`, 'PUT', { compatibility });
  await cluster.crash([1], () => register('orders', 2));
  const configs = async () => (await cluster.read('_schemas')).filter(([, key]) => key!.includes('CONFIG'));
  await expect.poll(configs, PATIENTLY).toHaveLength(1);
  await first.kill();
  await cluster.crash([1, 2, 3]);

  startRegistry(port, statsdPort);
  expect(await register('orders', 3)).toEqual({ id: 3 });
  expect(await callRest(`${url}/subjects`)).toEqual(['orders']);
  expect(await callRest(`${url}/config`)).toEqual({ compatibilityLevel: 'FULL' });
  for (const version of [1, 2, 3]) {
    const { schema } = await callRest<{ schema: string }>(`${url}/subjects/orders/versions/${version}`);
    expect(JSON.parse(schema)).toEqual(schemaOf(version));
  }
});
