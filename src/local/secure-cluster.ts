/**
 * What `start --secure` adds to a cluster: a CA, a broker certificate, two users and their client properties. These are
 * created once and kept until the cluster is wiped.
 */
import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { KafkaClient } from '../client/kafka-client.ts';
import { expectNone } from '../client/request-error.ts';
import { OPERATION, PATTERN_TYPE, PERMISSION, RESOURCE_TYPE } from '../kafka-protocol/acl-codes.ts';
import { createAclsApi } from '../kafka-protocol/messages/create-acls.ts';
import { portablePath } from './portable-path.ts';
import { TestAuthority } from './test-authority.ts';

const ADMIN = 'admin';
const USER = 'alice';
const MECHANISM = 'SCRAM-SHA-512';
const PRIVATE = { mode: 0o600 };

type Passwords = Readonly<Record<typeof ADMIN | typeof USER, string>>;

export class SecureCluster {
  readonly #directory: string;

  constructor(clusterDirectory: string) {
    this.#directory = join(clusterDirectory, 'secure');
  }

  get directory(): string {
    return this.#directory;
  }

  get adminConfig(): string {
    return join(this.#directory, `${ADMIN}.properties`);
  }

  /** Does nothing if the files exist. `bootstrapServers` goes into the client properties. */
  async create(bootstrapServers: string): Promise<void> {
    if (existsSync(this.#file('passwords.json'))) return;
    mkdirSync(this.#directory, { recursive: true, mode: 0o700 });
    const authority = await TestAuthority.create();
    writeFileSync(this.#file('ca.pem'), authority.certificate);
    writeFileSync(
      this.#file('broker.pem'),
      await authority.keyStoreOf('broker', ['localhost', '127.0.0.1', '::1']),
      PRIVATE,
    );
    const passwords = { [ADMIN]: newPassword(), [USER]: newPassword() } as Passwords;
    for (const [user, password] of Object.entries(passwords)) this.#writeClientFiles(bootstrapServers, user, password);
    writeFileSync(this.#file('passwords.json'), `${JSON.stringify(passwords, null, 2)}\n`, PRIVATE);
  }

  /** These override the properties of a plaintext cluster. */
  brokerProperties(kafkaPort: number): Record<string, string> {
    const users = Object.entries(this.#passwords()).map(
      ([name, password]) => `${MECHANISM}=[name=${name},password=${password}]`,
    );
    return {
      listeners: `SASL_SSL://127.0.0.1:${kafkaPort}`,
      // Use a host name, because some clients do not check IP addresses in certificates.
      'advertised.listeners': `SASL_SSL://localhost:${kafkaPort}`,
      'ssl.keystore.location': this.#file('broker.pem'),
      'ssl.truststore.location': this.#file('ca.pem'),
      'sasl.enabled.mechanisms': MECHANISM,
      'sasl.bootstrap.credentials': users.join(','),
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': `User:${ADMIN}`,
      'raft.tls.mode': 'required',
      'schema.registry.security.protocol': 'SSL',
    };
  }

  get isUserAllowed(): boolean {
    return existsSync(this.#file('acls.created'));
  }

  /** Grants the user access to all topics, groups and transactional ids. Runs once, so later ACL changes are kept. */
  async allowUser(client: KafkaClient): Promise<void> {
    const rule = {
      principal: `User:${USER}`,
      host: '*',
      permissionType: PERMISSION.allow,
      resourceName: '*',
      resourcePatternType: PATTERN_TYPE.literal,
    };
    const onTopics = [OPERATION.create, OPERATION.read, OPERATION.write, OPERATION.describeConfigs];
    const onGroups = [OPERATION.read, OPERATION.describeConfigs, OPERATION.alterConfigs];
    const creations = [
      ...onTopics.map((operation) => ({ ...rule, resourceType: RESOURCE_TYPE.topic, operation })),
      ...onGroups.map((operation) => ({ ...rule, resourceType: RESOURCE_TYPE.group, operation })),
      { ...rule, resourceType: RESOURCE_TYPE.transactionalId, operation: OPERATION.write },
    ];
    const { results } = await client.ask({ api: createAclsApi, body: { creations } });
    for (const { errorCode, errorMessage } of results) expectNone(`ACLs of ${USER}`, errorCode, errorMessage);
    writeFileSync(this.#file('acls.created'), '');
  }

  /** Connection instructions for each client. A text may have several lines. */
  instructions(bootstrapServers: string): [client: string, text: string][] {
    const brokers = bootstrapServers.split(',').map((server) => `'${server}'`);
    const login = `{ mechanism: '${MECHANISM.toLowerCase()}', username: '${USER}', password: '${this.#passwords()[USER]}' }`;
    return [
      ['users', `${USER} can produce and consume, ${ADMIN} is a super user; passwords are in ${this.#directory}`],
      [
        'kafkajs',
        `new Kafka({ brokers: [${brokers.join(', ')}], sasl: ${login},\n  ssl: { ca: [readFileSync('${this.#file('ca.pem')}')] } })`,
      ],
      [
        'Java',
        `--command-config ${this.#file(`${USER}.properties`)}\n(or --producer.config, --consumer.config; in a program: properties.load(...) of that file)`,
      ],
      ['librdkafka', `the properties in ${this.#file(`${USER}.librdkafka.conf`)}`],
      ['kcat', `kcat -F ${this.#file(`${USER}.librdkafka.conf`)} -L`],
      ['flotilla', `export FLOTILLA_BOOTSTRAP_SERVER=${bootstrapServers} FLOTILLA_COMMAND_CONFIG=${this.adminConfig}`],
    ];
  }

  #writeClientFiles(bootstrapServers: string, user: string, password: string): void {
    const java = [
      `bootstrap.servers=${bootstrapServers}`,
      'security.protocol=SASL_SSL',
      `sasl.mechanism=${MECHANISM}`,
      `sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="${user}" password="${password}";`,
      'ssl.truststore.type=PEM',
      `ssl.truststore.location=${this.#file('ca.pem')}`,
    ];
    const librdkafka = [
      `bootstrap.servers=${bootstrapServers}`,
      'security.protocol=SASL_SSL',
      `sasl.mechanism=${MECHANISM}`,
      `sasl.username=${user}`,
      `sasl.password=${password}`,
      `ssl.ca.location=${this.#file('ca.pem')}`,
    ];
    writeFileSync(this.#file(`${user}.properties`), `${java.join('\n')}\n`, PRIVATE);
    writeFileSync(this.#file(`${user}.librdkafka.conf`), `${librdkafka.join('\n')}\n`, PRIVATE);
  }

  #passwords(): Passwords {
    return JSON.parse(readFileSync(this.#file('passwords.json'), 'utf8')) as Passwords;
  }

  #file(name: string): string {
    return portablePath(join(this.#directory, name));
  }
}

/** Stored with the user's properties. Without a token, /metrics would reveal topic and group names to anyone. */
export function secureProperties(): Record<string, string> {
  return { 'http.token': newPassword() };
}

/** Hex, so that it needs no escaping in a properties file or a shell. */
function newPassword(): string {
  return randomBytes(15).toString('hex');
}
