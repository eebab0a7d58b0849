/** Builds the image and runs it with Docker, or with the engine at DOCKER_HOST. Ports 8092 and 9092 to 9094 must be free. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { build, builtFile, ROOT } from '../support/build.ts';

const SOON = { timeout: 90_000, interval: 500 };
/** A sandbox may allow fewer open files. */
const OVERRIDE = `services: { ${[1, 2, 3].map((id) => `flotilla-${id}: { ulimits: !reset null }`)} }`;
const NODE = {
  NODE_ID: 1,
  PROCESS_ROLES: 'broker,controller',
  LISTENERS: 'CLIENT://:9092,CONTROLLER://:9093',
  LISTENER_SECURITY_PROTOCOL_MAP: 'CLIENT:PLAINTEXT,CONTROLLER:PLAINTEXT',
  CONTROLLER_LISTENER_NAMES: 'CONTROLLER',
  CONTROLLER_QUORUM_VOTERS: '1@localhost:9093',
};
const SASL = { ...NODE, LISTENER_SECURITY_PROTOCOL_MAP: 'CLIENT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT' };

async function run(program: string, words: readonly string[], input = '') {
  const running = promisify(execFile)(program, words, { cwd: ROOT, maxBuffer: 2 ** 26 });
  running.child.stdin!.end(input);
  return (await running).stdout;
}

const docker = (...words: string[]) => run('docker', words);
const flotilla = (line: string, input?: string) => run('node', [builtFile('flotilla.cjs'), ...line.split(' ')], input);
const variables = (prefix: string, values: object) =>
  Object.entries(values).flatMap(([name, value]) => ['-e', `${prefix}${name}=${value}`]);

/** Waits for the lines that Testcontainers waits for. */
async function start(options: readonly string[], ...command: string[]) {
  const id = (await docker('run', '-d', ...options, 'flotilla', ...command)).trim();
  onTestFinished(async () => void (await docker('rm', '-f', '-v', id)));
  await expect
    .poll(() => docker('logs', id), SOON)
    .toMatch(/Transitioning from RECOVERY to RUNNING.*Kafka Server started/);
  return { id, shell: (script: string) => docker('exec', id, 'bash', '-ec', script) };
}

function listAs(password: string) {
  const module = `org.apache.kafka.common.security.scram.ScramLoginModule required username="app" password="${password}";`;
  const lines = `security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\nsasl.jaas.config=${module}`;
  return `echo '${lines}' > /tmp/client; kafka-topics.sh --bootstrap-server localhost:9092 --command-config /tmp/client --list`;
}

beforeAll(async () => {
  build();
  await docker('build', '-t', 'flotilla', '-f', 'deploy/Containerfile', '.');
}, 1_200_000);

test('the compose file forms a cluster that serves both listeners and the console, and keeps its records', async () => {
  const compose = (line: string) =>
    run(
      'docker-compose',
      ['-p', 'flotilla-verify', '-f', 'deploy/compose.yaml', '-f', '-', ...line.split(' ')],
      OVERRIDE,
    );
  onTestFinished(async () => void (await compose('down -v -t 1')));
  const brokers = ['flotilla-1', 'flotilla-2', 'flotilla-3'];
  const exec = (name: string, line: string, input?: string) =>
    run('docker', ['exec', '-i', `flotilla-verify-${name}-1`, ...line.split(' ')], input);
  const ask = (name: string) => exec(name, 'flotilla-broker --ready container');
  // Some engines run no health checks by themselves.
  const up = async (names: readonly string[]) => compose(`up -d --no-build --no-deps ${names.join(' ')}`);
  const untilHealthy = () => Promise.all(brokers.map((name) => vi.waitFor(() => ask(name), SOON)));

  await up(['flotilla-1']);
  await expect
    .poll(() => ask('flotilla-1').catch(({ stdout }) => stdout), SOON)
    .toContain('waiting for the other voters');
  await up(brokers);
  await untilHealthy();
  await up(['console']);
  expect(await compose('logs flotilla-1')).not.toMatch(/no effect|anyone who can reach/);
  await flotilla('topics create orders -b localhost:9092');
  await flotilla('produce orders -b localhost:9093', 'outside\n');
  await exec('console', 'flotilla produce orders -b flotilla-3:19092', 'inside\n');
  await expect.poll(async () => (await fetch('http://localhost:8092')).status, SOON).toBe(200);

  await compose(`kill ${brokers.join(' ')}`);
  await up(brokers);
  await untilHealthy();
  expect(await flotilla('consume orders --key-separator = -b localhost:9094')).toBe('=outside\n=inside\n');
  await compose('stop flotilla-2');
  expect(await docker('inspect', '-f', '{{.State.ExitCode}}', 'flotilla-verify-flotilla-2-1')).toBe('0\n');
}, 400_000);

test('without any variable it is a broker for development, which passes the usual health checks', async () => {
  const { shell } = await start([]);
  const checks = [
    'nc -z localhost 9092',
    'flotilla-broker --ready container',
    '/opt/kafka/bin/kafka-topics.sh --bootstrap-server localhost:9092 --create --topic orders',
    '/usr/bin/kafka-broker-api-versions --bootstrap-server=localhost:9092',
    '/opt/bitnami/kafka/bin/kafka-cluster.sh cluster-id --bootstrap-server localhost:9092',
    'flotilla check container',
  ];
  expect(await shell(checks.join('\n'))).toMatch(
    /Created topic orders.*Produce\(0\).*Cluster ID.*flotilla\/development/s,
  );
  expect(await docker('run', '--rm', 'flotilla', '--check', 'container')).toContain('is valid');
}, 200_000);

test("a start script edits Confluent's steps to add a user, and the broker stops gracefully", async () => {
  const script = [
    "sed -i '/KAFKA_ZOOKEEPER_CONNECT/d' /etc/confluent/docker/configure",
    `echo 'kafka-storage format --ignore-formatted -t "$(kafka-storage random-uuid)" -c /etc/kafka/kafka.properties --add-scram "SCRAM-SHA-512=[name=app,password=secret]"' >> /etc/confluent/docker/configure`,
    "echo '' > /etc/confluent/docker/ensure",
    '. /etc/confluent/docker/bash-config',
    'exec /etc/confluent/docker/run',
  ];
  const options = variables('KAFKA_', { ...SASL, SASL_ENABLED_MECHANISMS: 'SCRAM-SHA-512' });
  const { id, shell } = await start(options, 'sh', '-ec', script.join('\n'));
  await shell(listAs('secret'));
  await expect(shell(listAs('wrong'))).rejects.toThrow('SASL_AUTHENTICATION_FAILED');
  await docker('stop', '-t', '40', id);
  expect(await docker('inspect', '-f', '{{.State.ExitCode}}', id)).toBe('0\n');
}, 200_000);

test("Bitnami's variables, user and start script work", async () => {
  const users = variables('KAFKA_CLIENT_', { USERS: 'app', PASSWORDS: 'secret' });
  const options = [
    ...variables('KAFKA_CFG_', { ...SASL, NODE_ID: 0, CONTROLLER_QUORUM_VOTERS: '0@localhost:9093' }),
    ...users,
  ];
  const { shell } = await start(
    [...options, '--user', '1001:0', '-v', '/bitnami'],
    '/opt/bitnami/scripts/kafka/run.sh',
  );
  await shell(listAs('secret'));
  await shell('test -f /bitnami/kafka/data/meta.properties');
}, 200_000);

test("a new volume at Apache's default path is writable", async () => {
  const { shell } = await start(
    [...variables('KAFKA_', NODE), '-v', '/tmp/kraft-combined-logs'],
    '/etc/kafka/docker/run',
  );
  await shell('test -f /tmp/kraft-combined-logs/meta.properties');
}, 200_000);
