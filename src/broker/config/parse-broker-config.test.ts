import { describe, expect, test } from 'vitest';
import { BrokerConfigError } from './broker-property.ts';
import { parseBrokerConfig } from './parse-broker-config.ts';
import { REPLICATION_FACTORS, replicationFactor } from './replication-factor.ts';

const MINIMAL = `
node.id=1
controller.quorum.voters=1@127.0.0.1:9192
log.dirs=/var/lib/flotilla
`;

function refusal(lines: string): string {
  try {
    parseBrokerConfig(`${MINIMAL}\n${lines}`);
  } catch (error) {
    if (error instanceof BrokerConfigError) return error.message;
    throw error;
  }
  throw new Error('The configuration was accepted');
}

describe('parseBrokerConfig()', () => {
  test('accepts an internal and an external listener', () => {
    const { config } = parseBrokerConfig(
      `${MINIMAL}listeners=INTERNAL://0.0.0.0:9092,external://0.0.0.0:9094
advertised.listeners=EXTERNAL://localhost:9094,INTERNAL://broker-1:9092
listener.security.protocol.map=INTERNAL:PLAINTEXT,EXTERNAL:PLAINTEXT
`,
    );
    expect(config.listeners.map(({ name, port }) => `${name}:${port}`)).toEqual(['INTERNAL:9092', 'EXTERNAL:9094']);
    expect(config.advertised.map(({ name, host }) => `${name}:${host}`)).toEqual([
      'INTERNAL:broker-1',
      'EXTERNAL:localhost',
    ]);
  });

  test('fills in defaults for optional properties', () => {
    const { config, warnings } = parseBrokerConfig(MINIMAL);
    expect(warnings).toEqual([]);
    expect(config['node.id']).toBe(1);
    expect(config['message.max.bytes']).toBe(1_048_588);
    expect(config['log.retention.ms']).toBeUndefined();
    expect(config.advertised).toEqual([{ name: 'PLAINTEXT', host: '127.0.0.1', port: 9092 }]);
    expect(config['controller.quorum.voters']).toEqual([{ brokerId: 1, host: '127.0.0.1', port: 9192 }]);
    expect(Object.isFrozen(config)).toBe(true);
  });

  test('handles escapes, continuations and duplicates as Java does', () => {
    const { config } = parseBrokerConfig(
      `\uFEFFnode.id : 7\ncontroller.quorum.voters=1@a\\:1:9192,\\\n   2@b:9192, 3@c:9192\nlog.dirs=/a\nlog.dirs=/b\n`.replace(
        'a\\:1:',
        'a\\:',
      ),
    );
    expect(config['node.id']).toBe(7);
    expect(config['log.dirs']).toBe('/b');
    expect(config['controller.quorum.voters'].map((voter) => voter.host)).toEqual(['a', 'b', 'c']);
  });

  test('says which property is missing', () => {
    expect(() => parseBrokerConfig('node.id=1')).toThrow(
      /Property controller.quorum.voters is not set. Allowed: 1, 3 or 5 comma-separated/,
    );
  });

  test.each([
    ['node.id=one', /Property node.id=one is not allowed: "one" is not an integer. Allowed: an integer from 0/],
    ['num.partitions=0', /num.partitions=0 is not allowed: It is too small. Allowed: an integer from 1 to 10000$/],
    ['log.retention.ms=99999999999999999999', /log.retention.ms=9{20} is not allowed/],
    ['delete.topic.enable=yes', /enable=yes is not allowed: The value is not recognized. Allowed: true or false$/],
    [
      'listeners=127.0.0.1:9092',
      /listeners=127.0.0.1:9092 is not allowed: "127.0.0.1:9092" is not NAME:\/\/host:port. Allowed: comma-separated NAME/,
    ],
    ['listeners=SSL://127.0.0.1:9092', /ssl.keystore.location is misconfigured: Listener SSL uses TLS, so it needs/],
    [
      'listeners=SSL://a:1\nssl.keystore.key=-----BEGIN PRIVATE KEY-----',
      /ssl.keystore.certificate.chain is misconfigured/,
    ],
    [
      'listeners=SSL://a:1\nssl.keystore.location=/k\nssl.client.auth=required',
      /ssl.client.auth is misconfigured: .* has no trust store/,
    ],
    ['listeners=PLAINTEXT://a:1,PLAINTEXT://a:1', /Listener PLAINTEXT is listed twice/],
    ['listeners=INTERNAL://a:1', /listener\.security\.protocol\.map needs INTERNAL:PLAINTEXT/],
    ['listeners=A://a:1\nlistener.security.protocol.map=A:TLS', /Unknown security protocol TLS/],
    ['listeners=PLAINTEXT://a:1\nadvertised.listeners=PLAINTEXT://a:1,B://b:2', /There is no listener B/],
    ['listeners=PLAINTEXT://a:70000', /Port 70000 is above 65535/],
    ['listeners=PLAINTEXT://127.0.0.1:9192', /raft.listener.* is not allowed: listeners has the same address/],
    ['listeners=PLAINTEXT://0.0.0.0:9092', /advertised.listeners must give the address/],
    ['advertised.listeners=PLAINTEXT://:9092', /An advertised address needs a host/],
    ['raft.advertised.listener=0.0.0.0:9192', /An advertised address needs a host that other brokers can connect to/],
    [
      'node.id=2\nraft.network.trusted=true\nraft.listener=0.0.0.0:9192',
      /raft.advertised.listener must give the address/,
    ],
    ['node.id=2\nraft.network.trusted=true\nraft.listener=[::]:9192', /raft.advertised.listener must give the address/],
    ['raft.listener=10.0.0.1:9192', /Brokers do not authenticate each other/],
    ['raft.listener=127.0.0.1:9193', /controller.quorum.voters.*It lists port 9192 for this broker/],
    ['controller.quorum.voters=1@a:1,1@b:2,3@c:3', /Voter 1 is listed twice/],
    ['controller.quorum.voters=1@a:1,2@a:1,3@c:3', /Address a:1 is listed twice/],
    ['controller.quorum.voters=1@a:1,2@b:2', /2 voters are listed, but a metadata quorum needs 1, 3 or 5/],
    ['controller.quorum.voters=a:1', /"a:1" is not id@host:port. Allowed: .* id@host:port/],
    ['controller.quorum.voters=1@:9192', /needs a host and a port/],
    ['log.dirs=/a,/b', /supports only one data directory/],
    ['log.dirs=', /log.dirs= is not allowed: It is empty/],
    ['log.cleanup.policy=shrink', /Unknown policy "shrink"/],
    ['compression.type=brotli', /Allowed: producer or/],
    ['socket.request.max.bytes=2000', /message.max.bytes=1048588 is not allowed: It is above socket.request.max.bytes/],
    ['raft.liveness.timeout.ms=200', /A single lost heartbeat could trigger an election/],
    ['wal.segment.bytes=100000000', /wal.max.bytes=268435456 is not allowed/],
    ['iceberg.catalog.scope=all', /iceberg.catalog.scope=all is not allowed: No catalog is configured/],
    ['iceberg.catalog.uri=lake:8181', /iceberg.catalog.uri=lake:8181 is not allowed: It is not a valid server URL/],
  ])('rejects %s, naming the property, the value and what is allowed', (line, message) => {
    expect(refusal(line)).toMatch(message);
    expect(refusal(line)).toMatch(/Allowed: /);
  });

  test.each([
    [
      'iceberg.catalog.uri=https://lake\niceberg.catalog.credential=hush',
      /separated by a colon.*CLIENT_ID:CLIENT_SECRET/,
    ],
    ['iceberg.catalog.token=hush', /No catalog is configured/],
    ['iceberg.catalog.uri=http://a\niceberg.catalog.token=hush\niceberg.catalog.credential=a:hush', /Another way/],
    [
      'iceberg.catalog.uri=https://me:hush@lake',
      /iceberg.catalog.uri=https:\/\/…@lake .* It must not contain a user name or password/,
    ],
    ['s3.secret-access-key=hush\uFFFD', /It contains bytes that are not valid UTF-8/],
  ])('does not reveal the secret in %j', (lines, message) => {
    expect(refusal(lines)).toMatch(message);
    expect(refusal(lines)).not.toContain('hush');
  });

  test('accepts a non-loopback Raft listener if the network is trusted', () => {
    const { config } = parseBrokerConfig(
      `${MINIMAL}raft.listener=0.0.0.0:9192\nraft.advertised.listener=10.0.0.1:9192\nraft.network.trusted=true\n`,
    );
    expect(config.raftAdvertised).toEqual({ host: '10.0.0.1', port: 9192 });
  });

  test('takes the address of a voter that listens on all interfaces from the list of voters', () => {
    const { config } = parseBrokerConfig(
      'node.id=2\nlog.dirs=/a\ncontroller.quorum.voters=1@a:9192,2@b:9192,3@c:9192\nraft.listener=:9192\nraft.network.trusted=true',
    );
    expect(config.raftAdvertised).toEqual({ host: 'b', port: 9192 });
  });

  test('unset replication factors follow the number of brokers, up to three', () => {
    const factors = (voters: string, registered: number, more = '') => {
      const { config } = parseBrokerConfig(`node.id=9\nlog.dirs=/a\ncontroller.quorum.voters=${voters}\n${more}`);
      return REPLICATION_FACTORS.map((name) => replicationFactor(config, name, registered));
    };
    expect(factors('1@a:1', 0)).toEqual([1, 1, 1]);
    expect(factors('1@a:1', 2)).toEqual([2, 2, 2]);
    expect(factors('1@a:1,2@a:2,3@a:3', 1)).toEqual([3, 3, 3]);
    expect(factors('1@a:1,2@a:2,3@a:3,4@a:4,5@a:5', 7)).toEqual([3, 3, 3]);
    expect(factors('1@a:1', 5, 'default.replication.factor=2')).toEqual([2, 3, 3]);
  });

  const TLS = 'listeners=SSL://127.0.0.1:9092\nssl.keystore.location=/k.pem\n';

  test.each([
    [
      'ssl.engine.factory.class=a.B',
      /not supported, and ignoring it could leave the broker unprotected. Allowed: keys and cert/,
    ],
    ['principal.builder.class=a.B', /Allowed: ssl.principal.mapping.rules/],
    ['ssl.clent.auth=required', /Allowed: ssl.client.auth \(the closest known property\); or remove the property/],
    ['listener.name.ssl.ssl.clent.auth=required', /listener.name.ssl.ssl.clent.auth is not supported/],
    ['listener.name.ssll.ssl.client.auth=none', /refers to an unknown listener. Allowed: http, raft, ssl$/],
    ['org.authorizer.acl.file=/a', /is not supported/],
  ])('fails on the unsupported security setting %s', (line, message) => {
    expect(refusal(TLS + line)).toMatch(message);
    // Without a secured listener the setting protects nothing, in Kafka either, so it is only a warning.
    expect(parseBrokerConfig(`${MINIMAL}${line}\n`).warnings.length).toBeGreaterThan(0);
  });

  test('accepts harmless Kafka properties, and invalid values of unused ones', () => {
    const kafka = 'inter.broker.listener.name=SSL\nssl.secure.random.implementation=x\nsasl.login.class=a.B\n';
    expect(parseBrokerConfig(MINIMAL + TLS + kafka).warnings).toEqual([
      'Property inter.broker.listener.name is ignored: inter-broker traffic uses raft.listener',
      'Property ssl.secure.random.implementation is ignored: it is specific to Java',
      'Property sasl.login.class is ignored: brokers do not act as Kafka clients',
    ]);
    const { config, warnings } = parseBrokerConfig(`${MINIMAL}ssl.enabled.protocols=TLSv1.1\n`);
    expect(config['ssl.enabled.protocols']).toEqual(['TLSv1.2', 'TLSv1.3']);
    expect(warnings).toEqual([expect.stringContaining('TLSv1.1 is not supported')]);
    expect(refusal(`${TLS}ssl.enabled.protocols=TLSv1.1`)).toMatch(/TLSv1.1 is not supported/);
  });

  test.each([
    ['listeners=PLAINTEXT://10.0.0.1:9092', /is open: anyone who can reach it can read and change all data/],
    [TLS.replace('127.0.0.1', '10.0.0.1'), /encrypted, but gives unauthenticated clients full access/],
    [
      `${TLS.replace('127.0.0.1', '10.0.0.1')}ssl.client.auth=required\nssl.truststore.location=/t`,
      /gives every authenticated user full access/,
    ],
    ['http.listener=0.0.0.0:9292', /exposes topic and group names/],
    ['http.listener=[::]:9292', /^http.listener on \[::\]:9292 exposes/],
  ])('warns about %s unless the network is trusted', (lines, warning) => {
    expect(parseBrokerConfig(`${MINIMAL}${lines}\n`).warnings).toEqual([expect.stringMatching(warning)]);
    const trusted = 'network.trusted=true\n';
    expect(parseBrokerConfig(`${MINIMAL}${lines}\n${trusted}`).warnings).toEqual([]);
  });

  test.each([
    ['', /sasl.enabled.mechanisms is misconfigured: Listener SASL_SSL uses SASL, but no mechanism/],
    ['sasl.enabled.mechanisms=GSSAPI,PLAIN', /GSSAPI is not supported/],
    [
      'sasl.enabled.mechanisms=PLAIN',
      /listener.name.sasl_ssl.plain.sasl.jaas.config is misconfigured: PLAIN is enabled, but has no users/,
    ],
    [
      'sasl.enabled.mechanisms=PLAIN\nsasl.jaas.config=a.PlainLoginModule required username="s3cret" password="s3cret";',
      /It has no user_NAME="PASSWORD"/,
    ],
    [
      'sasl.enabled.mechanisms=SCRAM-SHA-512\nsasl.bootstrap.credentials=SCRAM-SHA-512=[name=admin,pasword=s3cret]',
      /Unknown user option pasword/,
    ],
  ])('fails if no client could authenticate with %j', (lines, message) => {
    const sasl = TLS.replace('SSL:', 'SASL_SSL:') + lines;
    expect(refusal(sasl)).toMatch(message);
    expect(refusal(sasl)).not.toContain('s3cret');
  });

  test('resolves references without revealing their values', () => {
    const from = (place: string) => `\${${place}}`;
    const elsewhere = {
      readFile: (path: string) => {
        if (path === '/s/token') return '0123456789abcdef\n';
        if (path === '/s.properties') return 'key=hush\n';
        throw Object.assign(new Error('no'), { code: 'ENOENT' });
      },
      environment: { ID: '7' },
    };
    const parse = (lines: string) => parseBrokerConfig(`${MINIMAL}${lines}`, elsewhere).config;
    const config = parse(
      `node.id=${from('env:ID')}\nhttp.token=${from('directory:/s:token')}\nssl.key.password=${from('file:/s.properties:key')}`,
    );
    expect(config['node.id']).toBe(7);
    expect([config['http.token']?.reveal(), config['ssl.key.password']?.reveal()]).toEqual([
      '0123456789abcdef',
      'hush',
    ]);
    expect(JSON.stringify({ ...config, fileValues: undefined })).not.toMatch(/hush|0123456789/);
    expect(() => parse(`num.partitions=${from('file:/s.properties:key')}`)).toThrow(
      /^Property num.partitions=\$\{file:\/s.properties:key\} is not allowed: "\$\{file:[^ ]+ is not an integer/,
    );
    expect(() => parse(`log.dirs=${from('directory:/s:x')}`)).toThrow(
      /\/s\/x cannot be read: ENOENT. Allowed: \$\{file:PATH/,
    );
    expect(() => parse(`log.dirs=${from('env:NO')}`)).toThrow(/\$\{env:NO\} is not set/);
  });

  test('names the closest known property for an unknown one, and ignores it', () => {
    const { warnings } = parseBrokerConfig(`${MINIMAL}log.retension.ms=1\ncompletely.different.thing=1\n`);
    expect(warnings.slice(0, 2)).toEqual([
      'Unknown property log.retension.ms is ignored; did you mean log.retention.ms?',
      'Unknown property completely.different.thing is ignored',
    ]);
  });

  test('warns about replication factors above the number of voters', () => {
    expect(parseBrokerConfig(`${MINIMAL}offsets.topic.replication.factor=3\n`).warnings).toEqual([
      'Consumer groups need offsets.topic.replication.factor=3 brokers, but controller.quorum.voters lists only 1; they are unavailable until more brokers join',
    ]);
  });

  test('accepts a byte-order mark, UTF-16, CRLF and uppercase values', () => {
    const text = `\uFEFF${MINIMAL}log.level=INFO \n`.replaceAll('\n', '\r\n');
    const littleEndian = Buffer.from(text, 'utf16le');
    for (const file of [Buffer.from(text), littleEndian, Buffer.from(littleEndian).swap16()]) {
      const { config } = parseBrokerConfig(file);
      expect([config['node.id'], config['log.dirs'], config['log.level']]).toEqual([1, '/var/lib/flotilla', 'info']);
    }
  });

  test('explains encoding errors', () => {
    expect(() => parseBrokerConfig(Buffer.from(MINIMAL, 'utf16le'))).toThrow('it is UTF-16. Save it as UTF-8');
    const latin = (line: string) => Buffer.from(`${MINIMAL}${line}\n`, 'latin1');
    expect(() => parseBrokerConfig(latin('log.dirs=/daten/müll'))).toThrow(
      /log.dirs=.* contains bytes that are not valid UTF-8/,
    );
    expect(parseBrokerConfig(latin('# für alle')).config['node.id']).toBe(1);
  });

  test('warns about a duplicate property and uses the last value', () => {
    const secrets = 's3.secret-access-key=one\ns3.secret-access-key=two\n';
    const { config, warnings } = parseBrokerConfig(`${MINIMAL}node.id=2\nlog.dirs=/var/lib/flotilla\n${secrets}`);
    expect(config['node.id']).toBe(2);
    expect(warnings.filter((warning) => warning.includes('more than once'))).toEqual([
      'Property node.id is set more than once; using the last value: 2',
      'Property s3.secret-access-key is set more than once; using the last value',
    ]);
  });
});

test('accepts common Kafka tuning properties, and warns about those without effect', () => {
  const { config, warnings } = parseBrokerConfig(
    'node.id=1\ncontroller.quorum.voters=1@127.0.0.1:9192\nlog.dirs=/d\ncompression.type=lz4\ncompression.lz4.level=12\nlog.cleanup.policy=compact,delete\n' +
      'message.max.bytes=400000000\nsocket.request.max.bytes=300000000\nqueued.max.request.bytes=-1',
  );
  expect(config['queued.max.request.bytes']).toBe(300_000_000);
  expect(warnings).toEqual([
    expect.stringMatching(/^Property compression.lz4.level=12 has no effect/),
    expect.stringMatching(/^Property message.max.bytes=400000000 has no effect. Batches are limited to 67108864/),
  ]);
});

test("starts with Kafka's controller listener, but warns that it admits clients", () => {
  const { config, warnings } = parseBrokerConfig(
    `${MINIMAL}listeners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093\nlistener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT`,
  );
  expect(config.listeners).toHaveLength(2);
  expect(warnings.join()).toContain('Listener CONTROLLER on 127.0.0.1:9093 serves clients without authentication');
});

test('a plaintext listener is open, even if ssl.client.auth is required for the others', () => {
  const tls = 'ssl.client.auth=required\nssl.keystore.location=/broker.pem\nssl.truststore.location=/ca.pem';
  const { warnings } = parseBrokerConfig(`${MINIMAL}listeners=SSL://broker:9092,PLAINTEXT://broker:9093\n${tls}`);
  expect(warnings.join()).toContain('Listener PLAINTEXT on broker:9093 (PLAINTEXT) is open');
});
