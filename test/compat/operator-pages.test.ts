/** Runs the commands in the manual's operator pages as written. */
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { parseEndpoints, withClient } from '../../src/cli/connection-options.ts';
import { commitOffsets } from '../../src/client/admin/group-positions.ts';
import { InspectedCluster } from '../support/inspected-cluster.ts';
import { startMailer } from '../support/queue-workers.ts';
import { runFlotilla } from '../support/run-flotilla.ts';
import { until } from '../support/until.ts';

const DOCS = fileURLToPath(new URL('../../docs', import.meta.url));
const ALERTS = readdirSync(join(DOCS, 'alerts')).filter((name) => name.startsWith('Flotilla'));
const PAGES = ['brokers.md', 'deployment.md', 'doctor.md', 'upgrades.md', ...ALERTS.map((name) => `alerts/${name}`)];
const VALUES: Readonly<Record<string, string>> = {
  TOPIC: 'orders',
  PARTITION: '0',
  GROUP: 'billing',
  NAME: 'alice',
  N: '4',
  'BROKER,...': '1,2,4',
  '…': '2000000',
};
/** They need processes, tables, a package or a second cluster, so the tests of those run them. */
const RUN_ELSEWHERE = /^(upgrade|check|broker|restore|lake status|local start|resolve-trace)\b/;

function commandsOfPages(): string[] {
  const text = PAGES.map((page) => readFileSync(join(DOCS, page), 'utf8')).join('\n');
  return [...text.matchAll(/(?:`|^\$ )flotilla ([^`\n]+)/gm)]
    .map(([, command]) => command!.replace(/BROKER,\.\.\.|…|\b[A-Z]+\b/g, (word) => VALUES[word] ?? word))
    .filter((command) => !RUN_ELSEWHERE.test(command));
}

test('each command in the pages for operators does what they say', async () => {
  const bucket = mkdtempSync(join(tmpdir(), 'flotilla-pages-'));
  const cluster = await InspectedCluster.start(4, {
    'remote.storage.url': `file://${bucket}`,
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS',
  });
  onTestFinished(async () => {
    await cluster.close();
    rmSync(bucket, { recursive: true });
  });
  const untried = new Set(commandsOfPages());
  const flotilla = async (command: string): Promise<string> => {
    untried.delete(command);
    return (await runFlotilla(cluster, ...command.split(' '))).output;
  };
  expect(await flotilla('topics create orders')).toContain('Created orders');
  await withClient({ bootstrapServer: parseEndpoints(cluster.bootstrap.join()), timeout: 30 }, (client) =>
    commitOffsets(client, 'billing', [{ topic: 'orders', partition: 0, offset: 0 }]),
  );
  const steps: readonly (readonly [command: string, says: RegExp])[] = [
    ['topics alter orders --partitions 4', /orders/],
    ['topics alter orders max.message.bytes=2000000', /orders/],
    ['topics alter orders min.insync.replicas=2', /orders/],
    ['topics alter orders retention.bytes=2000000', /orders/],
    ['topics confirm-retention', /nothing to confirm/],
    ['topics describe orders', /max.message.bytes.+2000000.+min.insync.replicas.+2.+retention.bytes.+2000000/s],
    ['acls add --user alice --producer --topic orders', /alice/],
    ['groups reset billing --topic orders --to latest', /orders.*--execute/s],
    ['groups reset billing --topic orders --to latest --execute', /orders/],
    ['groups describe billing', /orders +3 +0 +0 +0/],
    ['groups delete billing', /billing/],
    ['backup now', /point/i],
    ['backup status', /point/i],
    ['recover', /Nothing to recover/],
    ['cluster raise', /the highest that the brokers support/],
    ['cluster throttle 50', /Brokers 1, 2, 3 and 4: at most 50 MB\/s each/],
    ['partitions move orders 0 --to 1,2,4', /is on brokers 1, 2, 4/],
    ['drain 4', /Broker 4 is drained/],
    ['cluster status', /^ +4 +\S+ +- +0 +0 +0$/m],
    ['undrain 4', /Broker 4 can hold partitions again/],
    ['rebalance', /Broker 4 holds [56] replicas/],
    ['cluster throttle off', /no limit/],
  ];
  for (const [command, says] of steps) expect(await flotilla(command), command).toMatch(says);

  const worker = await startMailer({ brokers: cluster.bootstrap }, { topic: 'orders', group: 'billing' });
  await worker.stop();
  expect(await flotilla('jobs list billing --state running')).toContain('has no running jobs');
  expect(await flotilla('jobs retry billing --all')).toContain('nothing to retry');
  expect(await flotilla('groups resume billing')).toContain('was not paused');
  expect(await flotilla('groups pause billing')).toMatch(/paused/i);

  await expect(flotilla('cluster unregister 4')).rejects.toThrow('Broker 4 is running');
  await cluster.stopBroker(4);
  await until(async () => (await flotilla('doctor')).includes('If it is gone for good: flotilla decommission 4'));
  expect(await flotilla('decommission 4')).toContain('Broker 4 was removed from the cluster');
  await expect(flotilla('decommission 3 --timeout 2')).rejects.toThrow('no other broker can take them');
  expect([...untried]).toEqual([]);
  expect(cluster.failures).toEqual([]);
});

test('doctor.md lists every finding code', () => {
  const findings = readdirSync(join(DOCS, '../src/broker/findings')).filter((name) => name.endsWith('-findings.ts'));
  const files = ['client/operations/diagnose-cluster.ts', ...findings.map((name) => `broker/findings/${name}`)];
  const sources = files.map((file) => readFileSync(join(DOCS, '../src', file), 'utf8')).join('\n');
  const codes = sources.match(/(?<=^ +code: .*')[a-z-]+(?=')/gm)!;
  const page = readFileSync(join(DOCS, 'doctor.md'), 'utf8');
  expect(codes.filter((code) => !page.includes(`\`${code}\``))).toEqual([]);
});
