import { expect, test } from 'vitest';
import { InspectedCluster } from '../support/inspected-cluster.ts';
import { runFlotilla } from '../support/run-flotilla.ts';
import { until } from '../support/until.ts';

test('flotilla doctor reports offline brokers and the consequences', async () => {
  const cluster = await InspectedCluster.start(3);
  const doctor = (...args: string[]) => runFlotilla(cluster, 'doctor', '--timeout', '3', ...args);
  const codes = async (): Promise<string[]> =>
    JSON.parse((await doctor('--json')).output).problems.map(({ code }: { code: string }) => code);
  await runFlotilla(cluster, 'topics', 'create', 'orders', '--partitions', '3');
  await until(async () => (await codes()).length === 0);
  expect(await doctor()).toEqual({ output: '3 brokers, no problems found\n', code: 0 });

  await cluster.stopBroker(3);
  await until(async () => (await codes()).filter((code) => code === 'next-failure-stops-writes').length === 2);
  const { output, code } = await doctor();
  expect(code).toBe(1);
  expect(output).toMatch(/^warning {2}Broker 3 \(127\.0\.0\.1:\d+\) is offline$/m);
  expect(output.match(/.*will reject writes/g)).toEqual(['warning  Partitions led by 2 brokers will reject writes']);
  // The last three brokers cannot be decommissioned.
  expect(output).toMatch(/^ {2}do {8}Start it\. If its disk is lost, start a broker with node.id=3 /m);

  await cluster.stopBroker(2);
  await until(async () => (await codes()).includes('no-leader'));
  expect((await doctor()).output).toContain('3 partitions without a leader: orders-0, orders-1, orders-2');
  expect(cluster.failures).toEqual([]);
  await cluster.close();
});
