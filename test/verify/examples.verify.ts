/** Runs the web service and two instances of the exactly-once example by their `npm start`, while brokers are killed. */
import { expect, test } from 'vitest';
import { type Example, installExample } from '../support/example.ts';
import { KillableCluster, PATIENTLY } from './killable-cluster.ts';
import { RunningProgram } from './running-program.ts';

const PARTITIONS = 12;
const CALLERS = 100;
const ORDERS_PER_STEP = 2_000;
const cluster = new KillableCluster();

function start({ cwd, args, env }: Example, variables: NodeJS.ProcessEnv): RunningProgram {
  return new RunningProgram('sh', args, { cwd, env: { ...env, ...variables } });
}

test('100 concurrent orders are each stored and billed once, while each broker is killed, and then all', async () => {
  await cluster.createTopics(PARTITIONS, 'orders', 'bills');
  const service = start(installExample('web-service', cluster.directory, cluster.bootstrap), { PORT: '0' });
  const url = (await service.nextLine()).replace('Listening on ', '');
  const billing = installExample('exactly-once', cluster.directory, cluster.bootstrap);
  const instances = ['1', '2'].map((INSTANCE) => start(billing, { INSTANCE }));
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
  const untilMoreAreBilled = async (): Promise<void> => {
    await expect.poll(() => accepted.size, PATIENTLY).toBeGreaterThan(accepted.size + ORDERS_PER_STEP);
    await cluster.untilGrown('bills', PARTITIONS);
  };

  await untilMoreAreBilled();
  for (const broker of [1, 2, 3]) {
    await cluster.crash([broker], untilMoreAreBilled);
    await untilMoreAreBilled();
  }
  expect(errors).toEqual([]);
  // An order may be rejected if the restart outlasts its retries.
  await cluster.crash([1, 2, 3]);
  await untilMoreAreBilled();
  isOrdering = false;
  await Promise.all(callers);
  await service.kill('SIGTERM');

  const records = await cluster.read('orders', PARTITIONS);
  const billCount = async (): Promise<number> => (await cluster.values('bills', PARTITIONS)).length;
  await expect.poll(billCount, PATIENTLY).toBeGreaterThanOrEqual(records.length);
  await Promise.all(instances.map((instance) => instance.kill('SIGTERM')));
  const bills = await cluster.values('bills', PARTITIONS);
  const [stored, billed] = [new Map(records.map(([offset, , value]) => [value, offset])), new Set(bills)];
  expect({
    lost: [...accepted.keys()].filter((order) => !stored.has(order)).length,
    storedTwice: records.length - stored.size,
    atAnotherOffset: [...accepted].filter(([order, offset]) => stored.get(order) !== offset).length,
    notBilled: [...stored.keys()].filter((order) => !billed.has(`Bill for ${order}`)).length,
    billedTwice: bills.length - billed.size,
  }).toEqual({ lost: 0, storedTwice: 0, atAnotherOffset: 0, notBilled: 0, billedTwice: 0 });
  console.log(`${accepted.size} orders were accepted and ${errors.length} rejected. Each was stored and billed once`);
});
