/** What Kafka's tools have in common. */
import { Command, Option, type ParseOptionsResult } from 'commander';
import type { Endpoint, KafkaClient } from '../../client/kafka-client.ts';
import { parseEndpoints, withClient } from '../connection-options.ts';

/** Setup steps rely on Kafka's tools to wait so long for a broker that is starting. */
const TIMEOUT_SECONDS = 60;

export interface ToolOptions {
  readonly bootstrapServer: readonly Endpoint[];
  readonly commandConfig?: string;
}

export class ToolCommand extends Command {
  constructor(name: string, description: string) {
    super(name);
    this.description(description).showHelpAfterError(
      `This is Flotilla's ${name}. --help lists the options that it has.`,
    );
  }

  override createCommand(name: string): Command {
    return new ToolCommand(name, '');
  }

  /** Kafka's tools take the beginning of an option's name, also after a single dash. */
  override parseOptions(args: string[]): ParseOptionsResult {
    let isValue = false;
    const completed = args.map((arg) => {
      const [, start, value = ''] = (isValue ? null : /^--?([a-z][a-z-]+)(=.*)?$/s.exec(arg)) ?? [];
      const fitting = this.options.filter(({ long }) => start !== undefined && long!.startsWith(`--${start}`));
      const option = fitting.length === 1 ? fitting[0] : fitting.find(({ long }) => long === `--${start}`);
      isValue = option?.required === true && value === '';
      return option === undefined ? arg : option.long + value;
    });
    return super.parseOptions(completed);
  }
}

export function withConnection(command: Command, flags = '--bootstrap-server <SERVERS>'): Command {
  const parse = (text: string): Endpoint[] => parseEndpoints(text.replace(/\w+:\/\//g, ''));
  return command
    .addOption(new Option(flags, 'brokers to connect to, as HOST:PORT,...').argParser(parse).makeOptionMandatory())
    .option('--command-config <FILE>', 'client properties, for TLS and SASL');
}

export function withToolClient(options: ToolOptions, use: (client: KafkaClient) => Promise<void>): Promise<void> {
  const { bootstrapServer, commandConfig } = options;
  return withClient({ bootstrapServer, commandConfig, timeout: TIMEOUT_SECONDS }, use);
}

export interface Action<Options> {
  readonly description: string;
  /** The options that it uses, apart from those of the connection. */
  readonly options: readonly (keyof Options & string)[];
  run(client: KafkaClient, options: Options): Promise<void>;
}

/** Each action is an option. One that it does not use is an error. */
export function withActions<Options extends ToolOptions>(
  command: Command,
  actions: Readonly<Record<string, Action<Options>>>,
): Command {
  for (const [name, { description }] of Object.entries(actions)) command.option(`--${name}`, description);
  return withConnection(command).action((options: Options) => {
    const given = command.options.filter((each) => command.getOptionValueSource(each.attributeName()) === 'cli');
    const name = Object.keys(actions).find((each) => each in options);
    if (name === undefined) return command.error(`error: specify one of --${Object.keys(actions).join(', --')}`);
    const action = actions[name]!;
    const used: readonly string[] = [name, 'bootstrapServer', 'commandConfig', ...action.options];
    const unused = given.find((each) => !used.includes(each.attributeName()));
    if (unused !== undefined) command.error(`error: ${unused.long} cannot be used with --${name}`);
    return withToolClient(options, (client) => action.run(client, options));
  });
}
