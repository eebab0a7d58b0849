/** The connection options that all commands share, and the client built from them. */

import { type Command, InvalidArgumentError, Option } from 'commander';
import { CLOSED } from '../client/connection.ts';
import { addressOf, type Endpoint, KafkaClient, type KafkaClientOptions } from '../client/kafka-client.ts';
import { DEFAULT_PORT, parseEndpoint } from '../client/parse-endpoint.ts';
import { TOOL_CLIENT_ID } from '../kafka-protocol/tool-client-id.ts';
import { PACKAGE_ROOT } from '../node/built-program.ts';
import { localClusterPorts } from '../node/local-cluster.ts';
import { connectSocket } from '../node/net/node-network.ts';
import { nodeRandom } from '../node/node-random.ts';
import { nodeClock, nodeTimers } from '../node/node-time.ts';
import { type Profile, ProfileStore } from '../node/profile-store.ts';
import { type ClientSecurity, readBootstrapServers, readClientProperties } from './client-properties.ts';
import { positiveNumber } from './option-values.ts';
import { printError, progress } from './terminal.ts';

export interface ConnectionOptions {
  readonly bootstrapServer: readonly Endpoint[];
  readonly timeout: number;
  /** See `client-properties.ts`. Undefined means plaintext without authentication. */
  readonly commandConfig?: string | undefined;
  /** The profile that the servers come from. */
  readonly profile?: string | undefined;
  /** Suppresses the notices about unresponsive brokers on standard error. */
  readonly isQuiet?: boolean;
}

export const CONNECTION_HEADING = 'Connection:';

const DEFAULT_SERVER = `127.0.0.1:${DEFAULT_PORT}`;

let localBrokers: readonly Endpoint[] | undefined;

function findLocalBrokers(): readonly Endpoint[] {
  return localClusterPorts(process.env, [PACKAGE_ROOT, '.']).map((port) => ({ host: '127.0.0.1', port }));
}

export function addConnectionOptions(command: Command): Command {
  localBrokers ??= findLocalBrokers();
  return command
    .optionsGroup(CONNECTION_HEADING)
    .addOption(
      new Option('-b, --bootstrap-server <SERVERS>', 'brokers to connect to, as HOST:PORT,...')
        .env('FLOTILLA_BOOTSTRAP_SERVER')
        .argParser(parseEndpoints)
        .default(localBrokers, localBrokers.map(addressOf).join(', ')),
    )
    .option(
      '--command-config <FILE>',
      'Kafka client properties with bootstrap, TLS and SASL settings (env: FLOTILLA_COMMAND_CONFIG)',
      process.env.FLOTILLA_COMMAND_CONFIG,
    )
    .option('--profile <PROFILE>', 'a cluster that flotilla profiles has named (env: FLOTILLA_PROFILE)')
    .option('--timeout <SECONDS>', 'how long to wait for responses', positiveNumber, 15)
    .optionsGroup('')
    .hook('preAction', () => (takeProfile(command) ? undefined : takeServersOfFile(command)));
}

/** A profile is used whole or not at all, so that its credentials never go to another cluster. */
function takeProfile(command: Command): boolean {
  const { profile: flag, commandConfig } = command.opts<ConnectionOptions>();
  const name = flag ?? (process.env.FLOTILLA_PROFILE || undefined);
  if (name === undefined) return false;
  const [servers, file] = ['bootstrapServer', 'commandConfig'].map((each) => command.getOptionValueSource(each));
  if (flag === undefined) {
    if (servers === 'cli' || (file === 'cli' && commandConfig && readBootstrapServers(commandConfig, String)))
      return false;
    if (servers === 'env' || commandConfig) {
      const other = file === 'cli' ? 'a --command-config without servers' : 'another connection variable';
      command.error(`error: FLOTILLA_PROFILE conflicts with ${other}. Unset it, or choose with --profile or -b`);
    }
  } else if (servers === 'cli' || file === 'cli') {
    command.error('error: --profile cannot be combined with --bootstrap-server or --command-config');
  }
  const profile = new ProfileStore(process.env).read(name);
  command
    .setOptionValueWithSource('profile', name, 'config')
    .setOptionValueWithSource('bootstrapServer', serversOfProfile(name, profile), 'config')
    .setOptionValueWithSource('commandConfig', profile.commandConfig, 'config');
  return true;
}

export function serversOfProfile(name: string, { bootstrapServer, commandConfig }: Profile): Endpoint[] {
  if (bootstrapServer !== undefined) return parseEndpoints(bootstrapServer);
  const servers = commandConfig && readBootstrapServers(commandConfig, parseEndpoints);
  if (servers) return servers;
  throw new Error(`Profile ${name} needs -b HOST:PORT, or a --command-config file with bootstrap.servers`);
}

/** Uses the file's servers, unless servers were given by flag, or both servers and file by environment variable. */
function takeServersOfFile(command: Command): void {
  const { commandConfig } = command.opts<ConnectionOptions>();
  const [servers, file] = ['bootstrapServer', 'commandConfig'].map((name) => command.getOptionValueSource(name));
  if (!commandConfig || servers === 'cli' || (servers === 'env' && file !== 'cli')) return;
  const ofFile = readBootstrapServers(commandConfig, parseEndpoints);
  if (ofFile !== undefined) command.setOptionValueWithSource('bootstrapServer', ofFile, 'config');
}

export function parseEndpoints(text: string): Endpoint[] {
  return text.split(',').map((part) => {
    const endpoint = parseEndpoint(part);
    if (endpoint === undefined) {
      throw new InvalidArgumentError(`"${part}" is not HOST:PORT, such as ${DEFAULT_SERVER}.`);
    }
    return endpoint;
  });
}

export function createClient(
  options: ConnectionOptions,
  { credentials, tls }: ClientSecurity = options.commandConfig ? readClientProperties(options.commandConfig) : {},
  onUnanswered?: KafkaClientOptions['onUnanswered'],
): KafkaClient {
  return new KafkaClient({
    bootstrap: options.bootstrapServer,
    connect: (endpoint, timeoutMs) => connectSocket(endpoint, timeoutMs, tls),
    login: credentials && { credentials, random: nodeRandom },
    timers: nodeTimers,
    clock: nodeClock,
    clientId: TOOL_CLIENT_ID,
    timeoutMs: Math.ceil(options.timeout * 1000),
    onUnanswered,
  });
}

export async function withClient<T>(options: ConnectionOptions, use: (client: KafkaClient) => Promise<T>): Promise<T> {
  const notices = unansweredNotices(options.bootstrapServer, options.timeout, (line) => printError(line.trimEnd()));
  const client = createClient(options, undefined, options.isQuiet ? undefined : notices);
  try {
    return await use(client);
  } catch (error) {
    if (options.commandConfig || !(error instanceof Error) || (error.cause ?? error) !== CLOSED) throw error;
    throw new Error(`${error.message}. If the listener requires TLS or SASL, pass --command-config FILE`);
  } finally {
    progress('');
    client.close();
  }
}

/** Reports each unresponsive bootstrap server once, with what the command tries next. */
function unansweredNotices(
  servers: readonly Endpoint[],
  timeoutSeconds: number,
  write: (line: string) => void,
): (server: Endpoint, reason: string) => void {
  const remaining = new Set(servers.map(addressOf));
  return (server, reason) => {
    const address = addressOf(server);
    if (!remaining.delete(address)) return;
    const why = reason.trim().split('\n')[0];
    const next = remaining.size > 0 ? [...remaining].join(', ') : `again for up to ${timeoutSeconds} s`;
    write(`flotilla: ${address} is not responding (${why}); trying ${next}\n`);
  };
}
