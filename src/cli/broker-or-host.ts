/** The operand of the commands that act on one broker, or on all brokers of a host. */
import type { Command } from 'commander';
import { brokerHosts } from '../client/admin/broker-hosts.ts';
import type { KafkaClient } from '../client/kafka-client.ts';
import { shellWords } from '../std/command-text.ts';
import { type ConnectionOptions, withClient } from './connection-options.ts';
import { wholeNumber } from './option-values.ts';

export interface BrokerOrHost {
  readonly ids: readonly number[];
  readonly host: string | undefined;
  /** The start of a sentence: `Broker 4` or `Host east`. */
  readonly name: string;
  /** How a command line names it. */
  readonly words: string;
}

export function actOnBrokerOrHost(
  command: Command,
  act: (client: KafkaClient, target: BrokerOrHost) => Promise<void>,
): void {
  command
    .argument('[BROKER]', 'broker id', wholeNumber(0))
    .option('--host <NAME>', 'all brokers with this broker.host, instead of one broker')
    .action((id: number | undefined, options: ConnectionOptions & { host?: string }) => {
      const { host } = options;
      if ((id === undefined) === (host === undefined)) command.error('error: specify either BROKER or --host NAME');
      return withClient(options, async (client) =>
        act(client, id === undefined ? await wholeHost(client, host!) : oneBroker(id)),
      );
    });
}

function oneBroker(id: number): BrokerOrHost {
  return { ids: [id], host: undefined, name: `Broker ${id}`, words: `${id}` };
}

export async function wholeHost(client: KafkaClient, host: string): Promise<BrokerOrHost> {
  const hosts = await brokerHosts(client);
  const ids = [...hosts.keys()].filter((id) => hosts.get(id) === host).sort((a, b) => a - b);
  if (ids.length > 0) return { ids, host, name: `Host ${host}`, words: shellWords(['--host', host]).join(' ') };
  const known = hosts.size === 0 ? '' : `. The hosts are ${[...new Set(hosts.values())].sort().join(', ')}`;
  throw new Error(`No broker is registered with broker.host=${host}${known}`);
}
