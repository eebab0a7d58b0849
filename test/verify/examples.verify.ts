/** Runs examples/web-service with the command of its `npm start`, while brokers are killed. */
import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ROOT } from '../support/build.ts';
import { KillableCluster, PATIENTLY } from './killable-cluster.ts';
import { linkPackage } from './link-package.ts';
import { RunningProgram } from './running-program.ts';

const PARTITIONS = 12;
const CALLERS = 100;
const ORDERS_PER_STEP = 2_000;
const cluster = new KillableCluster();

async function startService(): Promise<{ service: RunningProgram; url: string }> {
  const cwd = join(cluster.directory, 'web-service');
  for (const file of ['package.json', 'server.js']) cpSync(join(ROOT, 'examples/web-service', file), join(cwd, file));
  linkPackage(cwd);
  const { scripts } = JSON.parse(readFileSync(join(cwd, 'package.json'), 'utf8'));
  // Under NODE_ENV=test, kafkajs has other retry settings.
  const env = { ...process.env, NODE_ENV: 'production', BROKERS: cluster.bootstrap, PORT: '0' };
  const service = new RunningProgram('sh', ['-c', `exec ${scripts.start}`], { cwd, env });
  return { service, url: (await service.nextLine()).replace('Listening on ', '') };
}

test('100 concurrent requests succeed and are each stored once, while each broker is killed in turn', async () => {
  await cluster.createTopics(PARTITIONS, 'orders');
  const { service, url } = await startService();
  const accepted = new Map<string, number>();
  const errors: string[] = [];
  let isOrdering = true;
  const callers = Array.from({ length: CALLERS }, async (_, customer) => {
    for (let number = 0; isOrdering; number++) {
      const body = `${customer}.${number}`;
      const response = await fetch(`${url}/orders/${customer}`, { method: 'POST', body });
      const text = await response.text();
      if (response.status === 201) accepted.set(body, JSON.parse(text).offset);
      else errors.push(text);
    }
  });
  const untilMoreAccepted = (): Promise<void> =>
    expect.poll(() => accepted.size, PATIENTLY).toBeGreaterThan(accepted.size + ORDERS_PER_STEP);

  await untilMoreAccepted();
  for (const broker of [1, 2, 3]) {
    await cluster.crash([broker], untilMoreAccepted);
    await untilMoreAccepted();
  }
  isOrdering = false;
  await Promise.all(callers);
  await service.kill('SIGTERM');

  const records = await cluster.read('orders', PARTITIONS);
  const stored = new Map(records.map(([offset, , value]) => [value, offset]));
  expect({
    errors: [...new Set(errors)],
    lost: [...accepted.keys()].filter((order) => !stored.has(order)).length,
    storedTwice: records.length - stored.size,
    atAnotherOffset: [...accepted].filter(([order, offset]) => stored.get(order) !== offset).length,
  }).toEqual({ errors: [], lost: 0, storedTwice: 0, atAnotherOffset: 0 });
  console.log(`${accepted.size} orders were accepted, and each was stored once`);
});
