/** Checks the files in `deploy/` with the tools that consume them. */
import { execFileSync } from 'node:child_process';
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest';
import { BrokerProcess, FROM_SOURCES, withFewThreads } from '../support/broker-process.ts';
import { build } from '../support/build.ts';
import { kubernetesProperties } from '../support/kubernetes-properties.ts';
import { manual } from '../support/manual.ts';
import { until } from '../support/until.ts';
import { Kubelet } from './kubelet.ts';
import { Kubernetes } from './kubernetes.ts';
import { Ledger } from './runbooks/ledger.ts';
import { SOON, shellEnvironment } from './runbooks/machine.ts';
import { startScript } from './runbooks/shell.ts';
import { claimSubnet } from './runbooks/site.ts';

const DEPLOY = fileURLToPath(new URL('../../deploy/', import.meta.url));

let folder: string;
const brokers: BrokerProcess[] = [];

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'flotilla-deployment-'));
});
afterEach(async () => {
  await Promise.all(brokers.splice(0).map((broker) => broker.end('SIGKILL')));
  rmSync(folder, { recursive: true });
});

function startBroker(name: string, properties: string, environment: NodeJS.ProcessEnv = {}): BrokerProcess {
  const file = join(folder, `${name}.properties`);
  writeFileSync(file, properties);
  const broker = new BrokerProcess(file, withFewThreads(FROM_SOURCES, environment));
  brokers.push(broker);
  return broker;
}

function singleBroker(host: string): string[] {
  return [
    'node.id=1',
    `log.dirs=${join(folder, 'data')}`,
    `listeners=PLAINTEXT://${host}:9092`,
    `raft.listener=${host}:9192`,
    `http.listener=${host}:9292`,
    `controller.quorum.voters=1@${host}:9192`,
  ];
}

test('systemd understands the unit', () => {
  const unit = readFileSync(join(DEPLOY, 'flotilla.service'), 'utf8');
  const path = join(folder, 'flotilla.service');
  // The command need not be installed here.
  writeFileSync(path, unit.replace('ExecStart=flotilla-broker ', 'ExecStart=/bin/cat '));
  expect(execFileSync('systemd-analyze', ['verify', path], { encoding: 'utf8', stdio: 'pipe' })).toBe('');
});

test('the Containerfile has no lint', () => {
  expect(execFileSync('dockerfile-utils', ['lint', join(DEPLOY, 'Containerfile')], { encoding: 'utf8' })).toBe('');
});

test('Kubernetes starts all brokers before one is ready, and updates one after the other', async () => {
  const kubernetes = new Kubernetes();
  try {
    await kubernetes.start();
    kubernetes.kubectl('apply', '--validate=strict', '--warnings-as-errors', '-f', join(DEPLOY, 'kubernetes.yaml'));
    await until(() => kubernetes.pods().size === 3);
    const before = kubernetes.pods();
    expect([...before.keys()]).toEqual(['flotilla-0', 'flotilla-1', 'flotilla-2']);

    const disruptions = () =>
      kubernetes.kubectl('get', 'pdb', 'flotilla', '-o', 'jsonpath={.status.disruptionsAllowed}');
    expect(disruptions()).toBe('0');
    for (const pod of before.keys()) kubernetes.becomeReady(pod);
    await until(() => disruptions() === '1');

    kubernetes.kubectl('set', 'image', 'statefulset/flotilla', 'broker=flotilla:next');
    const replaced = () => [...kubernetes.pods()].filter(([pod, id]) => before.get(pod) !== id).map(([pod]) => pod);
    for (const [done, next] of ['flotilla-2', 'flotilla-1', 'flotilla-0'].entries()) {
      await until(() => replaced().length === done + 1);
      expect(replaced()).toContain(next);
      expect(disruptions()).toBe('0');
      kubernetes.becomeReady(next);
    }
    expect(kubernetes.kubectl('rollout', 'status', 'statefulset/flotilla', '--timeout=30s')).toContain('complete');
  } finally {
    await kubernetes.stop();
  }
});

test.each([1, 2])('the Kubernetes steps add, replace and lose volumes (brokers.per.host=%i)', async (count) => {
  build();
  const kubernetes = new Kubernetes();
  onTestFinished(() => kubernetes.stop());
  await kubernetes.start();
  const kubelet = new Kubelet(kubernetes, await claimSubnet());
  onTestFinished(() => kubelet.stop());
  const addresses = [0, 1, 2].map((index) => `${kubelet.addressOf(index)}:9092`);
  const environment = { ...shellEnvironment(addresses), KUBECONFIG: kubernetes.accessFile };
  const run = (script: string): Promise<string> =>
    startScript(kubelet.execFunction + script, folder, environment).ends();
  const manifest = readFileSync(join(DEPLOY, 'kubernetes.yaml'), 'utf8')
    .replace('path: /readyz', count === 1 ? '$&' : '$&/host')
    .replace(/^( *)node\.id=.*\n/m, (line, indent) =>
      count === 1 ? line : `${line}${indent}broker.host=pod-\${env:POD_INDEX}\n${indent}brokers.per.host=${count}\n`,
    );
  cpSync(DEPLOY, join(folder, 'deploy'), { recursive: true });
  writeFileSync(join(folder, 'deploy/kubernetes.yaml'), manifest);
  await run(manual('deployment.md#in-kubernetes', 'kubectl apply', 'rollout status'));
  const orders = new Ledger('orders', addresses, run);
  await orders.create();

  await orders.during(async () => {
    writeFileSync(join(folder, 'deploy/kubernetes.yaml'), manifest.replaceAll(/#(wal|registry)# /g, ''));
    await run(manual('deployment.md#a-wal-volume-in-kubernetes', '--cascade=orphan', 'kubectl apply'));
    await kubelet.restartContainer('flotilla-1');
    await run(manual('deployment.md#a-wal-volume-in-kubernetes', 'for pod in'));
  });
  expect(kubelet.readyAfterDeletions).toEqual([2, 2, 2]);
  expect(kubelet.output.match(/"wal-moved"/g)).toHaveLength(3 * count);
  expect(await (await fetch(`http://${kubelet.addressOf(0)}:8081/subjects`)).json()).toEqual([]);

  const whileIdle = async (pods: string[], command: string, before?: (pod: string) => void): Promise<void> => {
    const named = `PODS='${pods.join(' ')}'\n`;
    await run(named + manual('recovery.md#storage-commands-in-kubernetes', 'patch', 'delete', 'exec'));
    for (const pod of pods) {
      before?.(pod);
      await run(command.replace('sudo -u flotilla', `kubectl exec ${pod} --`));
    }
    await run(named + manual('recovery.md#storage-commands-in-kubernetes', 'undo', 'delete', 'patch'));
  };
  await orders.during(async () => {
    const setAside = manual('recovery.md#replace-a-data-directory', 'set-aside').replace(/\S+$/, addresses[0]!);
    await whileIdle(['flotilla-1'], setAside);
    await run(manual('deployment.md#in-kubernetes', 'rollout status'));
    expect(kubelet.readyAfterDeletions).toEqual([2, 2, 2, 2, 2]);
    const salvage = manual('recovery.md#lost-wal-volumes', '--execute');
    await whileIdle([...kubernetes.pods().keys()], salvage, (pod) => kubelet.loseVolume(`wal-${pod}`));
    await expect.poll(() => run('flotilla recover'), SOON).not.toContain('waits for');
    await run(manual('recovery.md#lost-wal-volumes', 'recover --execute'));
    await run(manual('deployment.md#in-kubernetes', 'rollout status'));
  });

  await orders.during(async () => {
    await run(manual('deployment.md#in-kubernetes', 'kubectl scale'));
    await run(manual('deployment.md#in-kubernetes', 'rollout status'));
    expect(await run('flotilla rebalance')).toContain('Broker 3 holds');
  });
});

test('the brokers of the manifest wait for each other and become ready together', async () => {
  // Each pod has an address of its own.
  const addressOf = (index: number | string) => `127.0.92.${Number(index) + 1}`;
  const start = (index: number) => {
    const properties = kubernetesProperties()
      .replace('/var/lib/flotilla', folder)
      .replace('/data', `/data-${index}`)
      .replaceAll('0.0.0.0', addressOf(index))
      .replaceAll(/\$\{env:POD_NAME\}\.flotilla(\.\$\{env:POD_NAMESPACE\}\.svc)?/g, addressOf(index))
      .replaceAll(/flotilla-(\d)\.flotilla/g, (_, other: string) => addressOf(other));
    startBroker(`${index}`, properties, { POD_INDEX: `${index}` });
  };
  const ask = async (index: number, path: string): Promise<string> => {
    const answer = await fetch(`http://${addressOf(index)}:9292${path}`).catch(() => undefined);
    return answer === undefined ? '' : `${answer.status} ${await answer.text()}`;
  };
  start(0);
  await until(async () => (await ask(0, '/healthz')) === '200 ok\n');
  expect(await ask(0, '/readyz')).toMatch(/^503 /);
  start(1);
  start(2);
  for (const index of [0, 1, 2]) await until(async () => (await ask(index, '/readyz')) === '200 ready\n');
});

test('logrotate moves the audit log away, and the broker begins a new one', async () => {
  const log = join(folder, 'audit.log');
  const broker = startBroker('audited', [...singleBroker('127.0.92.9'), `audit.log.file=${log}`].join('\n'));
  await broker.serves();
  writeFileSync(log, 'an old line\n');
  const rules = readFileSync(join(DEPLOY, 'logrotate.conf'), 'utf8')
    .replaceAll('/var/log/flotilla', folder)
    // There is no such user here, and no systemd that knows the unit.
    .replace(/^ *su .*\n/m, '')
    .replace('systemctl reload flotilla', `kill -HUP ${broker.pid}`);
  const path = join(folder, 'logrotate.conf');
  writeFileSync(path, rules, { mode: 0o600 });
  execFileSync('logrotate', ['--force', '--state', join(folder, 'state'), path]);
  await until(() => readdirSync(folder).filter((name) => name.startsWith('audit.log')).length === 2);
  expect(readFileSync(`${log}.1`, 'utf8')).toBe('an old line\n');
});
