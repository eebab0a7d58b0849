/** `certs`: keys and certificates for trying TLS on several machines without a real CA. */
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { join, resolve } from 'node:path';
import { ClusterError } from './cluster-error.ts';
import { portablePath } from './portable-path.ts';
import { TestAuthority } from './test-authority.ts';

const HOST_NAME = /^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$/i;
const USER_NAME = /^\w[\w.@-]*$/;

export interface CertsOptions {
  /** For each broker, its host names and addresses, separated by commas. */
  readonly brokers: readonly string[];
  readonly clients: readonly string[];
  readonly directory: string;
}

/** Writes the files and returns the instructions to print. */
export async function makeCerts(options: CertsOptions): Promise<string> {
  const directory = resolve(options.directory);
  const brokers = options.brokers.map((names) => names.split(','));
  refuseNames(brokers.flat(), options.clients);
  if (existsSync(join(directory, 'ca.pem'))) {
    throw new ClusterError(`${directory} already contains a CA. Choose another directory with --out`);
  }
  const authority = await TestAuthority.create();
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  const write = (name: string, text: string): void => writeFileSync(join(directory, name), text, { mode: 0o600 });
  for (const [index, hosts] of brokers.entries()) {
    write(`broker-${index + 1}.pem`, await authority.keyStoreOf(`broker-${index + 1}`, hosts));
  }
  for (const client of options.clients) write(`client-${client}.pem`, await authority.keyStoreOf(client));
  writeFileSync(join(directory, 'ca.pem'), authority.certificate);
  return instructions(directory, brokers[0]![0]!, options.clients[0]!);
}

function refuseNames(hosts: readonly string[], clients: readonly string[]): void {
  const host = hosts.find((name) => isIP(name) === 0 && (!HOST_NAME.test(name) || /^[\d.]+$/.test(name)));
  if (host !== undefined) {
    const advice = host.includes(':')
      ? 'Leave ports out'
      : 'A name has no wildcard, and takes its xn-- form if it is not ASCII';
    throw new ClusterError(`"${host}" is neither a host name nor an IP address. ${advice}`);
  }
  const client = clients.find((name) => !USER_NAME.test(name));
  if (client !== undefined) throw new ClusterError(`--client "${client}": use letters, digits and _ . @ -`);
}

function instructions(directory: string, host: string, client: string): string {
  const file = (name: string): string => portablePath(join(directory, name));
  const ca = file('ca.pem');
  const keys = file(`client-${client}.pem`);
  const server = `${isIP(host) === 6 ? `[${host}]` : host}:9092`;
  return `Certificates of a new test CA are in ${directory}. Its key is not kept.

Broker 1, and the others with their own files and hosts:
  listeners=SSL://:9092
  advertised.listeners=SSL://${server}
  ssl.keystore.location=${file('broker-1.pem')}
  ssl.truststore.location=${ca}
  ssl.client.auth=required
  ssl.principal.mapping.rules=RULE:^CN=([^,]+),.*$/$1/
  raft.tls.mode=required

Java and flotilla --command-config, as User:${client}:
  security.protocol=SSL
  ssl.keystore.type=PEM
  ssl.keystore.location=${keys}
  ssl.truststore.type=PEM
  ssl.truststore.location=${ca}

librdkafka and kcat -F:
  security.protocol=SSL
  ssl.ca.location=${ca}
  ssl.certificate.location=${keys}
  ssl.key.location=${keys}

kafkajs:
  const keys = readFileSync('${keys}');
  new Kafka({ brokers: ['${server}'], ssl: { ca: readFileSync('${ca}'), key: keys, cert: keys } })
`;
}
