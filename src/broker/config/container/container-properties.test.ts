import { describe, expect, test } from 'vitest';
import { parseBootstrapUsers } from '../../security/sasl/bootstrap-users.ts';
import { parsePlainUsers } from '../../security/sasl/plain-users.ts';
import { BROKER_PROPERTIES } from '../broker-properties.ts';
import { listenerProperty } from '../listener-properties.ts';
import { parseBrokerConfig } from '../parse-broker-config.ts';
import { containerProperties, variablesBesideFile } from './container-properties.ts';
import { parseMounts } from './mounts.ts';
import { propertiesOfVariables, variableOf } from './variables.ts';

const NODE = {
  KAFKA_NODE_ID: '1',
  KAFKA_PROCESS_ROLES: 'controller, broker',
  KAFKA_LISTENERS: 'CLIENT://:9092,CONTROLLER://:9093',
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: 'CLIENT:PLAINTEXT,CONTROLLER:PLAINTEXT',
  KAFKA_CONTROLLER_LISTENER_NAMES: 'CONTROLLER',
  KAFKA_CONTROLLER_QUORUM_VOTERS: '1@kafka:9093',
};
const secured = (protocol: string) => ({
  ...NODE,
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: `CLIENT:${protocol},CONTROLLER:PLAINTEXT`,
  KAFKA_RAFT_NETWORK_TRUSTED: 'true',
});
const TLS = { ...secured('SSL'), KAFKA_SSL_KEYSTORE_FILENAME: 'broker.jks' };
const SASL = { ...secured('SASL_PLAINTEXT'), KAFKA_SASL_ENABLED_MECHANISMS: 'PLAIN' };
const WITH_HOST = {
  KAFKA_LISTENERS: 'SSL_HOST://:9092,CONTROLLER://:9093',
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: 'SSL_HOST:PLAINTEXT,CONTROLLER:PLAINTEXT',
};
const MODULE = 'org.apache.kafka.common.security.plain.PlainLoginModule required';

const bitnami = (variables: Record<string, string>) =>
  Object.fromEntries(Object.entries(variables).map(([name, value]) => [name.replace('KAFKA_', 'KAFKA_CFG_'), value]));

const ANONYMOUS = `/var/lib/docker/volumes/${'0f'.repeat(32)}/_data /var/lib/flotilla`;

/** A path stands for a named volume. */
function mountLine(mount: string): string {
  const place = mount.includes(' ') ? mount : `/var/lib/docker/volumes/named/_data ${mount}`;
  return `2 1 8:1 ${place} rw,relatime master:1 - ext4 /dev/sda1 rw`;
}

function factsOf(
  environment: Record<string, string | undefined>,
  files: Record<string, string> = {},
  mountPoints: string[] = [],
) {
  const readFile = (path: string) => {
    if (path in files) return files[path]!;
    throw Object.assign(new Error('missing'), { code: 'ENOENT' });
  };
  return {
    environment,
    hostname: 'box',
    mounts: parseMounts(['/ /', ...mountPoints].map(mountLine).join('\n')),
    isEmptyDirectory: (path: string) => !Object.keys(files).some((file) => file.startsWith(path)),
    exists: (path: string) => path in files,
    readFile,
  };
}

function start(...container: Parameters<typeof factsOf>) {
  const facts = factsOf(...container);
  const { values, warnings } = containerProperties(facts);
  const parsed = parseBrokerConfig(values, facts);
  return { config: parsed.config, warnings: [...warnings, ...parsed.warnings] };
}

const usersOf = ({ config }: ReturnType<typeof start>) =>
  Object.fromEntries(
    parsePlainUsers(listenerProperty(config, 'sasl.jaas.config', { listener: 'CLIENT', mechanism: 'PLAIN' })!.reveal()),
  );

describe("Bitnami's variables", () => {
  test("give the same broker as Apache's", () => {
    expect(start(bitnami(NODE))).toEqual(start(NODE));
  });

  test('are named as they were written, if they have no effect', () => {
    const { warnings } = start(bitnami({ ...NODE, KAFKA_CONFLUENT_LICENSE_TOPIC_REPLICATION_FACTOR: '1' }));
    expect(warnings).toContain('These settings have no effect: KAFKA_CFG_CONFLUENT_LICENSE_TOPIC_REPLICATION_FACTOR');
  });

  test('bring its mounted file in, which is a leftover beside other variables', () => {
    const files = { '/bitnami/kafka/config/server.properties': 'num.partitions=3' };
    expect([bitnami(NODE), NODE].map((each) => start(each, files).config['num.partitions'])).toEqual([3, 1]);
  });

  test('name the users of every mechanism', () => {
    const users = { KAFKA_CLIENT_USERS: 'a.b@c, d', KAFKA_CLIENT_PASSWORDS: 'x"y];z' };
    const started = start({ ...bitnami(secured('SASL_PLAINTEXT')), ...users });
    expect(usersOf(started)).toEqual({ 'a.b@c': 'x"y]', d: 'z' });
    const first = parseBootstrapUsers(started.config['sasl.bootstrap.credentials']!.reveal());
    expect(first.map(({ mechanism, password }) => `${mechanism.name} ${password}`)).toEqual(
      ['256 x"y]', '256 z', '512 x"y]', '512 z'].map((each) => `SCRAM-SHA-${each}`),
    );
  });

  test('demand client certificates by default, as that image does', () => {
    const stores = { KAFKA_SSL_KEYSTORE_LOCATION: '/keys.jks', KAFKA_SSL_TRUSTSTORE_LOCATION: '/trust.jks' };
    expect(start(bitnami({ ...secured('SSL'), ...stores })).config['ssl.client.auth']).toBe('required');
  });
});

describe('variables', () => {
  test('every property has a variable', () => {
    const names = [...Object.keys(BROKER_PROPERTIES), 'listener.name.sasl_ssl.scram-sha-256.sasl.jaas.config'];
    const environment = Object.fromEntries(names.map((name) => [variableOf(name), 'x']));
    expect([...propertiesOfVariables(environment).keys()]).toEqual(names);
  });

  test('a value may continue on the next line, or keep its line breaks', () => {
    const values = propertiesOfVariables({ KAFKA_A: 'one \\\n  two\n', KAFKA_B: 'one\r\ntwo\\nthree' });
    expect([...values.values()]).toEqual(['one two', 'one\ntwo\nthree']);
  });

  test('those without effect get one line, which suggests a name for a typo', () => {
    const { warnings } = start({
      ...NODE,
      CLUSTER_ID: 'x',
      KAFKA_HEAP_OPTS: '-Xmx1g',
      KAFKA_NUM_PARTITION: '3',
      KAFKA_TRANSACTION_STATE_LOG_MIN_ISR: '1',
      KAFKA_PORT: 'tcp://10.0.0.1:9092',
      KAFKA_SERVICE_HOST: '10.0.0.1',
    });
    expect(warnings.filter((warning) => !warning.includes('anyone who can reach'))).toEqual([
      'These settings have no effect: CLUSTER_ID (the cluster generates its own id), KAFKA_HEAP_OPTS, KAFKA_NUM_PARTITION (did you mean KAFKA_NUM_PARTITIONS?), KAFKA_TRANSACTION_STATE_LOG_MIN_ISR',
    ]);
  });

  test("they override Apache's mounted file", () => {
    const files = { '/mnt/shared/config/server.properties': 'num.partitions=5\nlog.retention.hours=2' };
    const { config } = start({ ...NODE, KAFKA_NUM_PARTITIONS: '7' }, files);
    expect(config).toMatchObject({ 'num.partitions': 7, 'log.retention.hours': 2 });
  });

  test("beside Flotilla's own file, those that it does not refer to are reported", () => {
    const facts = factsOf({
      KAFKA_SUPER_USERS: 'User:a',
      KAFKA_NODE_ID: '1',
      KAFKA_OTHER: '',
      KAFKA_OPTS: '-Djava.security.auth.login.config=/jaas.conf',
      KAFKA_SSL_KEYSTORE_FILENAME: 'a.jks',
      KAFKA_CFG_NODE_ID: '1',
    });
    expect(variablesBesideFile(facts, 'FILE', `node.id=\${env:KAFKA_NODE_ID}`)).toEqual([
      'These variables have no effect, because FILE exists: KAFKA_SUPER_USERS, KAFKA_OPTS, KAFKA_SSL_KEYSTORE_FILENAME, KAFKA_CFG_NODE_ID',
    ]);
  });

  test('beside a file without security, those that would protect the broker stop it', () => {
    expect(() => variablesBesideFile(factsOf(SASL), 'FILE', 'node.id=1')).toThrow('leave the broker unprotected');
    expect(variablesBesideFile(factsOf(SASL), 'FILE', 'listeners=SSL://:9092')).toHaveLength(1);
  });

  test.each([
    [{ KAFKA_CFG_NUM_PARTITIONS: '3' }, 'KAFKA_CFG_NUM_PARTITIONS'],
    [{ KAFKA_SSL_KEYSTORE_FILENAME: 'a.jks' }, 'KAFKA_SSL_KEYSTORE_FILENAME (no listener uses TLS)'],
    [
      { ...WITH_HOST, KAFKA_LISTENER_NAME_SSL_HOST_NETWORK_TRUSTED: 'true' },
      'mean KAFKA_LISTENER_NAME_SSL__HOST_NETWORK_TRUSTED?',
    ],
    [
      { ...SASL, KAFKA_OPTS: '-javaagent:a.jar -Djava.security.auth.login.config=/jaas.conf' },
      'KAFKA_OPTS (except for its JAAS file), Own in /jaas.conf, ScramLoginModule in /jaas.conf (KAFKA_SASL_BOOTSTRAP',
    ],
  ])('none is dropped silently (%#)', (variables, expected) => {
    const files = {
      '/jaas.conf': `KafkaServer { a.Own required; ${MODULE} user_a="a"; b.ScramLoginModule required; };`,
    };
    const { config, warnings } = start({ ...NODE, ...variables }, files);
    expect(warnings.find((warning) => warning.includes('have no effect'))).toContain(expected);
    expect(config['num.partitions']).toBe(1);
  });

  test('an empty rack is none', () => {
    expect(start({ ...NODE, KAFKA_BROKER_RACK: '' }).config['broker.rack']).toBeUndefined();
  });
});

describe('defaults', () => {
  test('without variables, one broker for development starts', () => {
    const { config, warnings } = start({});
    expect(config).toMatchObject({
      advertised: [{ host: 'localhost', port: 9092 }],
      listeners: [{ host: '', port: 9092 }],
      'raft.listener': { host: '127.0.0.1' },
      'log.dirs': '/var/lib/flotilla/development',
    });
    expect(warnings[0]).toContain('a single broker for development');
  });

  test('advertised listeners are bound, and the other ports avoid them', () => {
    const { config } = start({
      KAFKA_ADVERTISED_LISTENERS: 'PLAINTEXT://a:9292,OTHER://a:9192',
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: 'OTHER:PLAINTEXT',
    });
    expect(config.listeners).toMatchObject([{ port: 9292 }, { port: 9192 }]);
    expect([config['http.listener'].port, config['raft.listener'].port]).toEqual([9293, 9193]);
  });

  test("a listener without a host advertises the container's name", () => {
    expect(start(NODE).config.advertised).toEqual([{ name: 'CLIENT', host: 'box', port: 9092 }]);
  });

  test.each([
    [[], '/var/lib/flotilla'],
    [['/var/lib/kafka/data'], '/var/lib/kafka/data'],
    [['/var/lib/kafka'], '/var/lib/kafka/data'],
    [['/tmp', '/tmp/kafka-logs'], '/tmp/kafka-logs'],
    [['/bitnami'], '/bitnami/kafka/data'],
    [['/bitnami/kafka'], '/bitnami/kafka/data'],
  ])('with volumes at %j, the data is in %s', (mountPoints, directory) => {
    expect(start(NODE, {}, ['/var/lib/flotilla', ...mountPoints]).config['log.dirs']).toBe(directory);
  });

  test('a volume wins over log.dir and the anonymous one, unless the data is there already', () => {
    const directory = (...container: Parameters<typeof start>) => start(...container).config['log.dirs'];
    const withLogDir = { ...NODE, KAFKA_LOG_DIR: '/logs', KAFKA_LOG_DIRS: '' };
    expect(directory(withLogDir, {}, ['/var/lib/kafka/data'])).toBe('/var/lib/kafka/data');
    expect(directory(withLogDir, { '/logs/meta.properties': '' }, ['/var/lib/kafka/data'])).toBe('/logs');
    const files = { '/var/lib/flotilla/meta.properties': '' };
    expect(directory(NODE, files, [ANONYMOUS, '/bitnami'])).toBe('/var/lib/flotilla');
  });

  test('a first start does not leave a volume unused, and its data to end with the container', () => {
    const mounts = [ANONYMOUS, '/kafka'];
    for (const variables of [NODE, {}])
      expect(() => start(variables, {}, mounts)).toThrow('volume at /kafka is unused');
    const accepted: Parameters<typeof start>[] = [
      [{ ...NODE, KAFKA_LOG_DIRS: '/var/lib/flotilla' }, {}, mounts],
      [{ ...NODE, KAFKA_AUDIT_LOG_FILE: '/kafka/audit.log' }, {}, mounts],
      [NODE, { '/kafka/script.sh': '' }, mounts],
      [NODE, { '/var/lib/flotilla/meta.properties': '' }, mounts],
      [NODE, {}, ['/var/lib/flotilla', '/kafka']],
      [NODE, {}, [ANONYMOUS, '/etc/kafka/secrets', '/tmp']],
    ];
    for (const container of accepted) expect(start(...container).config['log.dirs']).toBe('/var/lib/flotilla');
  });

  test("Kafka's idle time of -1, and a lone bootstrap controller with the container's name, are accepted", () => {
    const { config } = start({
      ...NODE,
      KAFKA_CONNECTIONS_MAX_IDLE_MS: '-1',
      KAFKA_CONTROLLER_QUORUM_VOTERS: undefined,
      KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS: 'box:9093',
    });
    expect(config['connections.max.idle.ms']).toBe(Number.MAX_SAFE_INTEGER);
    expect(config['controller.quorum.voters']).toEqual([{ brokerId: 1, host: 'box', port: 9093 }]);
  });

  test('a broker that has lost its configuration does not start for development', () => {
    expect(() => start({}, { '/var/lib/flotilla/meta.properties': '' })).toThrow('the data of a configured broker');
    for (const variable of ['KAFKA_LOG_DIRS', 'KAFKA_LOG_DIR'])
      expect(() => start({ [variable]: '/data' }, { '/data/meta.properties': '' })).toThrow('a configured broker');
    expect(() => start({ KAFKA_NODE_ID: '2' })).toThrow('node 2 seems to be part of a cluster');
    expect(() => start({ ...NODE, KAFKA_CONTROLLER_QUORUM_VOTERS: undefined })).toThrow('voters is not set');
  });

  test("a configured broker says how to keep a development broker's data", () => {
    expect(start({ KAFKA_LOG_DIRS: '/data/' }).config['log.dirs']).toBe('/data/development');
    const files = { '/data/development/meta.properties': '' };
    expect(() => start({ ...NODE, KAFKA_LOG_DIRS: '/data' }, files)).toThrow('move the contents of /data/development');
    expect(() => start({ ...NODE, KAFKA_LOG_DIRS: '/var/lib/flotilla/development/' })).toThrow('is reserved');
  });
});

describe('security', () => {
  test('super users without an authorizer get a warning, because Kafka starts with them too', () => {
    const variables = { ...TLS, KAFKA_SUPER_USERS: 'User:a' };
    expect(start(variables).warnings.join()).toContain('so every user has full access, as on Kafka');
    const authorizer = 'org.apache.kafka.metadata.authorizer.StandardAuthorizer';
    expect(start({ ...variables, KAFKA_AUTHORIZER_CLASS_NAME: authorizer }).config['super.users']).toContain('User:a');
  });

  test('key stores and their passwords come from /etc/kafka/secrets', () => {
    const variables = { ...TLS, KAFKA_SSL_KEYSTORE_CREDENTIALS: 'password', KAFKA_SECURITY_PROTOCOL: 'SSL' };
    const { config } = start(variables, { '/etc/kafka/secrets/password': `se\\c\${ret}\n` });
    expect(config['ssl.keystore.location']).toBe('/etc/kafka/secrets/broker.jks');
    expect(config['ssl.keystore.password']!.reveal()).toBe(`se\\c\${ret}`);
  });

  test("PLAIN users come from the JAAS file, where a listener's own section wins", () => {
    const variables = { ...SASL, KAFKA_OPTS: '-Xmx1g -Djava.security.auth.login.config=/jaas.conf' };
    const shared = `// A comment.\nKafkaServer {\n  other.Module required a="b";\n  ${MODULE}\n  user_a="x;//}" /* user_b="y" */ user_c=z;\n};\nClient { ${MODULE} user_d="d"; };`;
    expect(usersOf(start(variables, { '/jaas.conf': shared }))).toEqual({ a: 'x;//}', c: 'z' });
    const files = { '/jaas.conf': `${shared}\nclient.KafkaServer { ${MODULE} user_e="e"; };` };
    expect(usersOf(start(variables, files))).toEqual({ e: 'e' });
    const own = { ...variables, KAFKA_LISTENER_NAME_CLIENT_PLAIN_SASL_JAAS_CONFIG: `${MODULE} \\\n user_f="f";` };
    expect(usersOf(start(own, files))).toEqual({ f: 'f' });
  });

  test('a placeholder is resolved as on Kafka, and never becomes the password', () => {
    const login = (placeholder: string) => `${MODULE} user_a="\${${placeholder}}";`;
    const files = { '/s.properties': 'a=filed', '/jaas.conf': `KafkaServer { ${login('a.password')} };` };
    const aliased = { ...SASL, KAFKA_LISTENER_NAME_CLIENT_PLAIN_SASL_JAAS_CONFIG: login('secrets:/s.properties:a') };
    const provided = (name: string) => ({ ...aliased, KAFKA_CONFIG_PROVIDERS_SECRETS_CLASS: `org.apache.${name}` });
    expect(usersOf(start(provided('FileConfigProvider'), files))).toEqual({ a: 'filed' });
    expect(() => start(provided('VaultConfigProvider'), files)).toThrow('VaultConfigProvider is not supported');
    expect(() => start(aliased, files)).toThrow('would become the secret');
    const options = (more: string) => ({ ...SASL, KAFKA_OPTS: `-Djava.security.auth.login.config=/jaas.conf ${more}` });
    expect(usersOf(start(options('-Da.password=x\\n$&'), files))).toEqual({ a: 'x\\n$&' });
    for (const more of ['', '-Da.password="two words"'])
      expect(() => start(options(more), files)).toThrow('would become the secret');
  });

  test.each([
    [{ ...TLS, KAFKA_SSL_CLIENT_AUTHH: 'required' }, 'could leave the broker unprotected'],
    [{ ...TLS, KAFKA_PRINCIPAL_BUILDER_CLASS: 'Own' }, 'could leave the broker unprotected'],
    [{ ...TLS, KAFKA_OPTS: '-Dcom.sun.net.ssl.checkRevocation=true' }, 'could weaken TLS'],
    [{ ...TLS, KAFKA_SSL_KEYSTORE_LOCATION: '/other.jks' }, 'give different values'],
    [{ ...TLS, KAFKA_SSL_KEY_CREDENTIALS: 'gone' }, '/etc/kafka/secrets/gone, which cannot be read: ENOENT'],
    [{ ...SASL, KAFKA_OPTS: '-Djava.security.auth.login.config=/gone' }, 'KAFKA_OPTS names /gone'],
    [{ ...NODE, KAFKA_AUTHORIZER_CLASS_NAME: 'Own' }, 'Custom authorizers are not supported'],
    [{ KAFKA_AUTORIZER_CLASS_NAME: 'x' }, 'could leave the broker unprotected'],
    [{ ...bitnami(NODE), KAFKA_NODE_ID: '2' }, 'KAFKA_CFG_NODE_ID and KAFKA_NODE_ID give different values'],
    [bitnami(SASL), 'there is no default user'],
    [{ ...bitnami(SASL), KAFKA_CLIENT_USERS: 'a', KAFKA_CLIENT_PASSWORDS_FILE: '/a' }, 'one password for each user'],
    [{ ...bitnami(secured('SSL')), KAFKA_TLS_CLIENT_AUTH: 'none' }, 'KAFKA_TLS_CLIENT_AUTH is not supported'],
    [{ ...bitnami(secured('SSL')), KAFKA_CERTIFICATE_PASSWORD: 'a' }, 'KAFKA_CFG_SSL_KEYSTORE_LOCATION'],
    [{ ...NODE, KAFKA_CFG_AUTHORIZER_CLASS_NAME: 'x' }, "Bitnami's image"],
    [{ ...NODE, KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP: 'CLIENT:SSL' }, "Bitnami's image"],
    [{ ...NODE, ...WITH_HOST, KAFKA_LISTENER_NAME_SSL_HOST_SSL_CLIENT_AUTH: 'required' }, 'SSL__HOST_SSL_CLIENT_AUTH'],
    [{ ...TLS, KAFKA_JVM_PERFORMANCE_OPTS: '-Djdk.tls.client.protocols=TLSv1.3' }, 'could weaken TLS'],
    [{ KAFKA_CREATE_TOPIC_POLICY_CLASS_NAME: 'Own' }, 'would admit the requests that it rejects'],
    [{ ...NODE, KAFKA_BROKER_ID: '2' }, 'broker.id=2 differs from node.id=1'],
    [{ ...NODE, KAFKA_PROCESS_ROLES: '"broker,controller"' }, 'without quotes'],
    [{ KAFKA_BROKER_ID: '1', KAFKA_ZOOKEEPER_CONNECT: 'zookeeper:2181' }, 'does not use ZooKeeper'],
    [{ ...NODE, KAFKA_PROCESS_ROLES: 'broker' }, 'no separate controllers'],
  ])('a setting that cannot be honored stops the broker (%#)', (variables, message) => {
    expect(() => start(variables)).toThrow(message);
  });
});
