import { type Command, InvalidArgumentError } from 'commander';
import { findUsers } from '../../client/admin/find-users.ts';
import { alterConfigs, type ConfigResource, describeConfigs, expectKnownConfigs } from '../../client/configs.ts';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { SCRAM_MECHANISMS, type ScramMechanism } from '../../kafka-protocol/sasl/scram-keys.ts';
import { alterUsers, credentialOf, ITERATIONS_DEFAULT } from '../access/scram-credentials.ts';
import { commaList, repeatable, wholeNumber } from '../option-values.ts';
import { print } from '../terminal.ts';
import { ToolCommand, type ToolOptions, withActions } from './tool-command.ts';

const KINDS = ['topic', 'broker', 'group', 'user'] as const;
type Kind = (typeof KINDS)[number];
const TYPES = KINDS.map((kind) => `${kind}s`);
const ENTITY_OPTIONS = ['entityType', 'entityName', 'entityDefault', 'brokerDefaults', ...KINDS] as const;

interface Options extends ToolOptions, Partial<Record<Kind, string>> {
  readonly entityType?: `${Kind}s`;
  readonly entityName?: string;
  readonly entityDefault?: boolean;
  readonly brokerDefaults?: boolean;
  readonly all?: boolean;
  readonly addConfig?: readonly (readonly [name: string, value: string])[];
  readonly deleteConfig?: readonly string[];
}

interface Entity {
  readonly kind: Kind;
  /** Empty for the default of all brokers. */
  readonly name: string | undefined;
}

export function configsTool(name: string): Command {
  const command = new ToolCommand(name, 'show and change the configs of topics, brokers and groups, and SCRAM users')
    .option('--entity-type <TYPE>', `one of ${TYPES.join(', ')}`, entityType)
    .option('--entity-name <NAME>', 'its name or id', once)
    .option('--entity-default', 'the configs that all brokers share')
    .option('--broker-defaults', 'short for --entity-type brokers --entity-default');
  for (const kind of KINDS)
    command.option(`--${kind} <NAME>`, `short for --entity-type ${kind}s --entity-name NAME`, once);
  command
    .option('--all', 'include the configs that it does not set itself')
    .option('--add-config <CONFIGS>', 'as in k1=v1,k2=[a,b]', repeatable(pairsIn))
    .option('--delete-config <NAMES>', 'as in k1,k2', repeatable(commaList));
  return withActions<Options>(command, {
    describe: { description: 'show configs', options: [...ENTITY_OPTIONS, 'all'], run: describe },
    alter: { description: 'change configs', options: [...ENTITY_OPTIONS, 'addConfig', 'deleteConfig'], run: alter },
  });
}

function once(text: string, previous: string | undefined): string {
  if (previous !== undefined) throw new InvalidArgumentError('Only one entity is supported.');
  return text;
}

function entityType(text: string, previous: string | undefined): string {
  if (!TYPES.includes(text)) throw new InvalidArgumentError(`Expected ${TYPES.join(', ')}.`);
  return once(text, previous);
}

function pairsIn(text: string): [name: string, value: string][] {
  return text.split(/,(?![^[]*\])/).map((pair) => {
    const [, name, value] = /^\s*([^=]+?)\s*=\s*(.*?)\s*$/s.exec(pair) ?? [];
    if (name === undefined) throw new InvalidArgumentError('Expected KEY=VALUE, with a list in brackets.');
    return [name, value!.replace(/^\[(.*)\]$/s, '$1')];
  });
}

function entityOf(options: Options): Entity {
  const { entityType, entityName, entityDefault, brokerDefaults } = options;
  const entities: Entity[] = KINDS.filter((kind) => kind in options).map((kind) => ({ kind, name: options[kind] }));
  if (brokerDefaults) entities.push({ kind: 'broker', name: '' });
  if (entityType) entities.push({ kind: entityType.slice(0, -1) as Kind, name: entityDefault ? '' : entityName });
  const names = [entityName, entityDefault].filter((each) => each !== undefined);
  if (entities.length !== 1 || names.length > (entityType ? 1 : 0))
    throw new Error('Specify one entity, as in --entity-type topics --entity-name orders');
  const entity = entities[0]!;
  if (entity.name === '' && entity.kind !== 'broker') throw new Error('Only brokers have defaults');
  return entity;
}

async function describe(client: KafkaClient, options: Options): Promise<void> {
  const { kind, name: given } = entityOf(options);
  if (kind === 'user') return describeUsers(client, given);
  for (const name of given === undefined ? await namesOf(client, kind) : [given]) {
    const configs = await describeConfigs(client, { kind, name });
    const own = name === '' ? 'cluster' : kind;
    const subject = name === '' ? 'brokers in the cluster' : `${kind} ${name}`;
    print(`${name === '' ? 'Default' : options.all ? 'All' : 'Dynamic'} configs for ${subject} are:`);
    for (const config of configs.filter(({ source }) => options.all || source === own))
      print(`  ${config.name}=${config.value} sensitive=${config.isSensitive}`);
  }
}

async function namesOf(client: KafkaClient, kind: ConfigResource['kind']): Promise<string[]> {
  if (kind === 'group') throw new Error('--entity-name is required for groups');
  const { topics, brokers } = await client.metadata(kind === 'topic' ? null : []);
  return kind === 'topic' ? topics.map(({ name }) => name!).sort() : [...brokers.map(({ nodeId }) => `${nodeId}`), ''];
}

async function describeUsers(client: KafkaClient, name: string | undefined): Promise<void> {
  for (const [user, credentials] of Map.groupBy(await findUsers(client, name), (each) => each.user)) {
    const texts = credentials.map(({ mechanism, iterations }) => `${mechanism}=iterations=${iterations}`);
    print(`SCRAM credential configs for user-principal '${user}' are ${texts.join(', ')}`);
  }
}

async function alter(client: KafkaClient, options: Options): Promise<void> {
  const { kind, name } = entityOf(options);
  const { addConfig = [], deleteConfig = [] } = options;
  if (name === undefined) throw new Error('--alter needs --entity-name');
  if (addConfig.length + deleteConfig.length === 0) throw new Error('--alter needs --add-config or --delete-config');
  if (kind === 'user') await alterUser(client, name, options);
  else {
    const changes = [...addConfig, ...deleteConfig.map((key) => [key, null] as const)].map(([key, value]) => ({
      name: key,
      value,
    }));
    if (deleteConfig.length > 0 && name !== '')
      expectKnownConfigs(await describeConfigs(client, { kind, name }), changes);
    await alterConfigs(client, { kind, name }, changes);
  }
  print(
    `Completed updating ${name === '' ? 'default config for brokers in the cluster' : `config for ${kind} ${name}`}.`,
  );
}

async function alterUser(
  client: KafkaClient,
  name: string,
  { addConfig = [], deleteConfig = [] }: Options,
): Promise<void> {
  const upsertions = addConfig.map(([key, text]) => {
    const mechanism = mechanismOf(key);
    const [, before, password, after] =
      /^(?:iterations=(\d+),)?password=([^,]+)(?:,iterations=(\d+))?$/.exec(text) ?? [];
    if (password === undefined) throw new Error(`Expected ${key}=[iterations=N,password=PASSWORD]`);
    return credentialOf(name, mechanism, password, wholeNumber(1)(before ?? after ?? `${ITERATIONS_DEFAULT}`));
  });
  const deletions = deleteConfig.map((key) => ({ name, mechanism: mechanismOf(key).code }));
  for (const upsertion of upsertions) await alterUsers(client, { deletions: [], upsertions: [upsertion] });
  for (const deletion of deletions) await alterUsers(client, { deletions: [deletion], upsertions: [] });
}

function mechanismOf(key: string): ScramMechanism {
  const mechanism = SCRAM_MECHANISMS.find(({ name }) => name === key);
  if (mechanism === undefined)
    throw new Error(`${key} is no SCRAM mechanism. Set quotas with Kafka's own kafka-configs`);
  return mechanism;
}
