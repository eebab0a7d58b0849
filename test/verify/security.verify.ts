/** SASL over TLS with kcat, franz-go, sarama, Kafka's tools, and kafka-python 2.0.2, which sends unframed tokens. */
import { execFile, spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { issueCertificate } from '../../src/local/issue-certificate.ts';
import { InspectedCluster } from '../support/inspected-cluster.ts';
import { DrivenClient } from './clients/driven-client.ts';

const DAY_MS = 86_400_000;
const MECHANISMS = ['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512'];
const PASSWORD = 'adm, = ø';
const directory = mkdtempSync(join(tmpdir(), 'flotilla-security-'));
const caFile = join(directory, 'ca.pem');
const run = promisify(execFile);

let cluster: InspectedCluster;
beforeAll(async () => {
  const span = { validFromMs: Date.now() - DAY_MS, validToMs: Date.now() + DAY_MS };
  const ca = await issueCertificate({ subject: [['CN', 'CA']], ...span });
  const broker = await issueCertificate({ subject: [['CN', 'broker']], hosts: ['localhost'], issuer: ca, ...span });
  writeFileSync(caFile, ca.certificate);
  writeFileSync(join(directory, 'broker.pem'), broker.key + broker.certificate);
  cluster = await InspectedCluster.start(3, {
    'listener.security.protocol.map': 'EXTERNAL:SASL_SSL',
    'listener.name.external.ssl.keystore.location': join(directory, 'broker.pem'),
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:admin',
    'sasl.enabled.mechanisms': MECHANISMS.join(),
    'sasl.jaas.config': `org.apache.kafka.common.security.plain.PlainLoginModule required user_admin="${PASSWORD}";`,
    'sasl.bootstrap.credentials': MECHANISMS.slice(1)
      .map((mechanism) => `${mechanism}=[name=admin,password="${PASSWORD}"]`)
      .join(),
  });
});
afterAll(async () => {
  await cluster?.close();
  rmSync(directory, { recursive: true, force: true });
  expect(cluster?.failures).toEqual([]);
});

function kcat(mechanism: string, password: string, ...args: string[]): string[] {
  const settings = {
    'security.protocol': 'sasl_ssl',
    'ssl.ca.location': caFile,
    'sasl.mechanism': mechanism,
    'sasl.username': 'admin',
    'sasl.password': password,
  };
  return [
    '-b',
    cluster.externalBootstrap.join(),
    ...Object.entries(settings).flatMap(([name, value]) => ['-X', `${name}=${value}`]),
    ...args,
  ];
}

test.each(MECHANISMS)('kcat writes and reads with %s', async (mechanism) => {
  const topic = `kcat-${mechanism}`;
  const producer = spawn('kcat', kcat(mechanism, PASSWORD, '-P', '-t', topic), {
    stdio: ['pipe', 'inherit', 'inherit'],
  });
  producer.stdin.end('one\ntwo\n');
  expect(await new Promise((resolve) => producer.once('close', resolve))).toBe(0);
  const { stdout } = await run('kcat', kcat(mechanism, PASSWORD, '-C', '-t', topic, '-e', '-q'));
  expect(stdout).toBe('one\ntwo\n');
});

test('kcat is told that its password is wrong', async () => {
  const refused = run('kcat', kcat('SCRAM-SHA-512', 'wrong', '-L', '-m', '5'));
  await expect(refused).rejects.toMatchObject({ stderr: expect.stringContaining('Authentication failed') });
});

test.each(MECHANISMS)('kafka-python 2.0.2 writes and reads with %s', async (mechanism) => {
  const args = [cluster.externalBootstrap.join(), caFile, mechanism, 'admin', PASSWORD, `old-${mechanism}`];
  expect((await run('kafka-python', args)).stdout).toBe('from an old client\n');
});

test.each(['franz-go', 'sarama'].flatMap((library) => MECHANISMS.map((mechanism) => [library, mechanism])))(
  '%s commits a transaction and reads it with %s',
  async (library, mechanism) => {
    const topic = `${library}-${mechanism}`;
    const login = { LOGIN_MECHANISM: mechanism, LOGIN_USER: 'admin', LOGIN_PASSWORD: PASSWORD, LOGIN_CA: caFile };
    const client = new DrivenClient(library, cluster.externalBootstrap.join(), login);
    await run('kcat', kcat(mechanism, PASSWORD, '-L', '-t', topic));
    await client.run(`open p ${topic} 60000`, 'begin p', `send p ${topic} 0 one`, `send p ${topic} 0 end`, 'commit p');
    expect(await client.run(`read ${topic} 0`)).toEqual(['one']);
  },
);

/** A file of client properties, which Java reads as Latin-1. */
function propertiesOf(user: string, password: string): string {
  const path = join(directory, `${user}.properties`);
  writeFileSync(
    path,
    `security.protocol=SASL_SSL
ssl.truststore.type=PEM
ssl.truststore.location=${caFile}
sasl.mechanism=SCRAM-SHA-512
sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="${user}" password="${password}";
`,
    'latin1',
  );
  return path;
}

test("Kafka's tools create a user, who may write and read then, and delete it", async () => {
  const bootstrap = ['--bootstrap-server', cluster.externalBootstrap.join()];
  const configs = async (...args: string[]) => {
    const admin = [...bootstrap, '--command-config', propertiesOf('admin', PASSWORD), '--entity-type', 'users'];
    return (await run('kafka-class', ['org.apache.kafka.tools.ConfigCommand', ...admin, ...args])).stdout;
  };
  const alice = ['--entity-name', 'alice'];
  await configs('--alter', '--add-config', 'SCRAM-SHA-512=[iterations=8192,password=alices]', ...alice);
  expect(await configs('--describe')).toContain("'alice' are SCRAM-SHA-512=iterations=8192");
  const acls = (...args: string[]) => {
    const admin = [...bootstrap, '--command-config', propertiesOf('admin', PASSWORD)];
    return run('kafka-class', ['org.apache.kafka.tools.AclCommand', ...admin, ...args]);
  };
  const allow = ['--add', '--allow-principal', 'User:alice', '--topic', 'java'];
  await acls(...allow, '--producer');
  await acls(...allow, '--consumer', '--group', '*');
  expect((await acls('--list', '--topic', 'java')).stdout).toContain('principal=User:alice, host=*, operation=WRITE');
  await configs('--alter', '--add-config', 'producer_byte_rate=1048576', ...alice);
  expect(await configs('--describe', ...alice)).toContain('producer_byte_rate=1048576');
  const own = propertiesOf('alice', 'alices');
  const tool = (name: string, ...args: string[]) => [`org.apache.kafka.tools.${name}`, ...bootstrap, ...args];
  const producer = spawn('kafka-class', tool('ConsoleProducer', '--topic', 'java', '--command-config', own));
  producer.stdin.end('one\n');
  expect(await new Promise((resolve) => producer.once('close', resolve))).toBe(0);
  const reading = ['--topic', 'java', '--from-beginning', '--max-messages', '1', '--command-config', own];
  expect((await run('kafka-class', tool('consumer.ConsoleConsumer', ...reading))).stdout).toBe('one\n');
  await configs('--alter', '--delete-config', 'SCRAM-SHA-512', ...alice);
  await expect(run('kafka-class', tool('TopicCommand', '--list', '--command-config', own))).rejects.toMatchObject({
    stdout: expect.stringContaining('Authentication failed'),
  });
});
