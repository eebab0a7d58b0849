import type { Command } from 'commander';
import {
  alterConfigs,
  type Config,
  type ConfigChange,
  type ConfigResource,
  describeConfigs,
  expectKnownConfigs,
} from '../../client/configs.ts';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { planRetention, type RetentionPlan, type UnknownRetention } from '../../client/operations/retention-plan.ts';
import { counted } from '../../std/counted.ts';
import { addConnectionOptions, type ConnectionOptions, withClient } from '../connection-options.ts';
import { collectConfig, wholeNumber } from '../option-values.ts';
import { type Column, print, show } from '../terminal.ts';
import { warnOfCodec } from './warn-of-codec.ts';

interface ConfigOptions extends ConnectionOptions {
  readonly topic?: string;
  readonly group?: string;
  readonly broker?: number;
  readonly cluster?: boolean;
  readonly all?: boolean;
  readonly dryRun?: boolean;
  readonly json: boolean;
}

interface Changed extends ConfigChange {
  readonly before: string | null;
}

export function addConfigCommands(program: Command): void {
  const configs = program.command('configs').description('show and change topic, group and broker configs');
  const command = (name: string, description: string): Command =>
    addConnectionOptions(
      configs
        .command(name)
        .description(description)
        .option('--topic <TOPIC>', 'configs of this topic')
        .option('--group <GROUP>', 'configs of this consumer group')
        .option('--broker <BROKER>', 'configs of this broker', wholeNumber(0))
        .option('--cluster', 'dynamic configs shared by all brokers')
        .option('--json', 'print JSON', false),
    );
  const changing = (name: string, description: string): Command =>
    command(name, description).option('--dry-run', 'validate the change without applying it');

  command('describe', 'show the given configs, or all that are set, with their sources')
    .argument('[KEY...]')
    .option('--all', 'include configs that have their default value')
    .action((keys: string[], options: ConfigOptions) =>
      withClient(options, (client) => describe(client, keys, options)),
    );
  changing('set', 'set configs atomically')
    .argument('<KEY=VALUE...>', '', collectConfig)
    .action((changes: ConfigChange[], options: ConfigOptions) =>
      withClient(options, (client) => change(client, changes, options)),
    );
  changing('reset', 'reset configs to their defaults')
    .argument('<KEY...>')
    .action((keys: string[], options: ConfigOptions) => {
      const changes = keys.map((name) => ({ name, value: null }));
      return withClient(options, (client) => change(client, changes, options));
    });
}

function resourceOf({ topic, group, broker, cluster }: ConfigOptions): ConfigResource {
  if ([topic, group, broker, cluster].filter((given) => given !== undefined).length !== 1) {
    throw new Error('Specify exactly one of --topic, --group, --broker and --cluster');
  }
  if (group !== undefined) return { kind: 'group', name: group };
  return topic === undefined ? { kind: 'broker', name: `${broker ?? ''}` } : { kind: 'topic', name: topic };
}

const CONFIGS: readonly Column<Config>[] = [
  { title: 'CONFIG', text: ({ name }) => name },
  { title: 'FROM', text: ({ source }) => source, format: ({ source }) => (source === 'default' ? 'dim' : undefined) },
  { title: 'VALUE', text: ({ value, isSensitive }) => (isSensitive ? '(secret)' : (value ?? '-')) },
];

async function describe(client: KafkaClient, keys: readonly string[], options: ConfigOptions): Promise<void> {
  const configs = await describeConfigs(client, resourceOf(options));
  const others = options.cluster
    ? '--broker N --all shows the effective configs of a broker'
    : '--all shows every config';
  const unknown = keys.find((key) => configs.every(({ name }) => name !== key));
  if (unknown !== undefined) throw new Error(`Config ${unknown} was not found: ${others}`);
  const shown = configs.filter(({ name, source }) =>
    keys.length > 0 ? keys.includes(name) : options.all || source !== 'default',
  );
  if (shown.length === 0 && !options.json) print(`Nothing is set: ${others}`);
  else show(options, shown, CONFIGS);
  const notes = shown.flatMap(({ name, noEffect }) => (noEffect ? [`${name} has no effect. ${noEffect}`] : []));
  if (notes.length > 0 && !options.json) print(`\n${notes.join('\n')}`);
}

const CHANGES: readonly Column<Changed>[] = [
  { title: 'CONFIG', text: ({ name }) => name },
  { title: 'BEFORE', text: ({ before }) => before ?? '-' },
  { title: 'AFTER', text: ({ value }) => value ?? '(default)' },
];

async function change(client: KafkaClient, changes: readonly ConfigChange[], options: ConfigOptions): Promise<void> {
  const resource = resourceOf(options);
  const configs = await describeConfigs(client, resource);
  if (!options.cluster) expectKnownConfigs(configs, changes);
  await alterConfigs(client, resource, changes, { validateOnly: options.dryRun ?? false });
  const changed = changes.map(({ name, value }) => {
    const config = configs.find((each) => each.name === name);
    return { name, before: config?.value ?? null, value: config?.isSensitive && value !== null ? '(secret)' : value };
  });
  show(options, changed, CHANGES);
  warnOfCodec(changes);
  if (!options.dryRun || options.json) return;
  const plan = resource.kind === 'topic' ? await planRetention(client, resource.name, configs, changes) : undefined;
  if (plan !== undefined) print(`\n${lossText(plan)}`);
  print('\nDry run: the change is valid. Nothing was changed.');
}

function lossText(plan: RetentionPlan | UnknownRetention): string {
  if ('unknown' in plan) return `Retention may delete records, which cannot be counted: ${plan.unknown}`;
  const records = plan.expiries.reduce((sum, { from, to }) => sum + to - from, 0);
  if (records === 0) return 'No record would expire now.';
  return `Retention would delete ${plan.isEstimate ? 'about' : 'up to'} ${counted(records, 'record')}.`;
}
