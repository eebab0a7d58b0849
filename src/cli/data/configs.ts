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
import {
  planDefaults,
  planRetention,
  type RetentionPlan,
  type UnknownRetention,
} from '../../client/operations/retention-plan.ts';
import { counted } from '../../std/counted.ts';
import { quantityOf } from '../../std/quantities.ts';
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
  { title: 'BEFORE', text: ({ name, before }) => (before === null ? '-' : withUnit(name, before)) },
  { title: 'AFTER', text: ({ name, value }) => (value === null ? '(default)' : withUnit(name, value)) },
];
const COMPACTION = 'Compaction would delete every record that has a later one with its key.\n';

function withUnit(name: string, value: string): string {
  const quantity = /^[1-9]\d*$/.test(value) ? quantityOf(name) : undefined;
  return quantity === undefined ? value : `${value} (${quantity.write(BigInt(value))})`;
}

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
  const plans =
    resource.kind === 'topic'
      ? [await planRetention(client, resource.name, configs, changes)].filter((plan) => plan !== undefined)
      : await planDefaults(client, changes);
  if (plans.length > 0) print(`\n${changed.some(startsCompaction) ? COMPACTION : ''}${lossText(plans)}`);
  print('\nDry run: the change is valid. Nothing was changed.');
}

function startsCompaction({ name, before, value }: Changed): boolean {
  return name.endsWith('cleanup.policy') && value?.includes('compact') === true && !before?.includes('compact');
}

function lossText(plans: readonly (RetentionPlan | UnknownRetention)[]): string {
  const unknown = plans.find((plan) => 'unknown' in plan);
  if (unknown !== undefined) return `Retention may delete records, which cannot be counted: ${unknown.unknown}`;
  const known = plans.filter((plan) => 'expiries' in plan);
  const records = known.flatMap(({ expiries }) => expiries).reduce((sum, { from, to }) => sum + to - from, 0);
  if (records === 0) return 'Retention would delete no record now.';
  const isEstimate = known.some((plan) => plan.isEstimate);
  return `Retention would delete ${isEstimate ? 'about' : 'up to'} ${counted(records, 'record')}.`;
}
