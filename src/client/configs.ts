import type { AnyApi, DecodedResponseOf } from '../kafka-protocol/api.ts';
import { noEffectNoteIn } from '../kafka-protocol/config-note.ts';
import { describeConfigsApi } from '../kafka-protocol/messages/describe-configs.ts';
import { incrementalAlterConfigsApi } from '../kafka-protocol/messages/incremental-alter-configs.ts';
import type { ClientRequest, Endpoint, KafkaClient } from './kafka-client.ts';
import { expectNone, unlessRejected } from './request-error.ts';

export interface ConfigResource {
  readonly kind: 'topic' | 'broker' | 'group';
  /** The topic name, broker id or group id. Empty for the configs that all brokers share. */
  readonly name: string;
}

export type ConfigSource = 'topic' | 'group' | 'broker' | 'cluster' | 'file' | 'default';

export interface Config {
  readonly name: string;
  readonly value: string | null;
  readonly source: ConfigSource;
  readonly isReadOnly: boolean;
  readonly isSensitive: boolean;
  readonly documentation: string | null;
  /** Why the value, though stored, has no effect. */
  readonly noEffect?: string | undefined;
}

export interface ConfigChange {
  readonly name: string;
  /** Null resets the config to its default. */
  readonly value: string | null;
}

const RESOURCE_TYPES = { topic: 2, broker: 4, group: 32 } as const;
const SOURCES: Readonly<Record<number, ConfigSource>> = {
  1: 'topic',
  2: 'broker',
  3: 'cluster',
  4: 'file',
  8: 'group',
};
const SET = 0;
const DELETE = 1;

/** Without `names`, it returns all configs. A broker whose disk has stalled may not know the latest changes. */
export async function describeConfigs(
  client: KafkaClient,
  resource: ConfigResource,
  names: readonly string[] | null = null,
): Promise<Config[]> {
  return configsIn(await askAbout(client, resource, describeRequest(resource, names)), resource);
}

/** For a topic or group, before a change that depends on its configs. Like the change, it needs a controller. */
export async function latestConfigs(client: KafkaClient, resource: ConfigResource): Promise<Config[]> {
  return configsIn(await client.askController(describeRequest(resource, null)), resource);
}

function describeRequest(
  resource: ConfigResource,
  names: readonly string[] | null,
): ClientRequest<typeof describeConfigsApi> {
  const body = { resources: [{ ...wireForm(resource), configurationKeys: names }], includeDocumentation: true };
  return { api: describeConfigsApi, body };
}

function configsIn({ results }: DecodedResponseOf<typeof describeConfigsApi>, resource: ConfigResource): Config[] {
  const { errorCode, errorMessage, configs } = results[0]!;
  expectNone(subjectOf(resource), errorCode, errorMessage);
  return configs
    .map(({ name, value, configSource, readOnly, isSensitive, documentation }) => ({
      name,
      value,
      source: SOURCES[configSource] ?? 'default',
      isReadOnly: readOnly,
      isSensitive,
      documentation,
      noEffect: noEffectNoteIn(documentation),
    }))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** A topic's configs as one broker knows them, in a single attempt. */
export async function configsAt(
  client: KafkaClient,
  broker: Endpoint,
  { topic, names, timeoutMs }: { topic: string; names: readonly string[]; timeoutMs: number },
): Promise<Map<string, string | null>> {
  const body = { resources: [{ ...wireForm({ kind: 'topic', name: topic }), configurationKeys: names }] };
  const { results } = await client.askOnce(broker, { api: describeConfigsApi, body }, timeoutMs);
  const { errorCode, errorMessage, configs } = results[0]!;
  expectNone(`Topic ${topic}`, errorCode, errorMessage);
  return new Map(configs.map(({ name, value }) => [name, value]));
}

/** The topic's config overrides. */
export async function ownConfigs(client: KafkaClient, topic: string): Promise<Readonly<Record<string, string | null>>> {
  const configs = await describeConfigs(client, { kind: 'topic', name: topic });
  return Object.fromEntries(configs.filter(({ source }) => source === 'topic').map(({ name, value }) => [name, value]));
}

/** With `isOffline`, any other broker takes the request for a broker's configs. Kafka does not allow that. */
export async function alterConfigs(
  client: KafkaClient,
  resource: ConfigResource,
  changes: readonly ConfigChange[],
  { validateOnly = false, isOffline = false } = {},
): Promise<void> {
  const configs = changes.map(({ name, value }) => ({ name, value, configOperation: value === null ? DELETE : SET }));
  const body = { resources: [{ ...wireForm(resource), configs }], validateOnly };
  const request = { api: incrementalAlterConfigsApi, body };
  const { responses } = await (isOffline ? client.ask(request) : askAbout(client, resource, request));
  for (const { errorCode, errorMessage } of responses) expectNone(subjectOf(resource), errorCode, errorMessage);
}

/** Like Kafka, brokers accept the deletion of an unknown config. From a person, it is probably a typo. */
export function expectKnownConfigs(known: readonly Config[], changes: readonly ConfigChange[]): void {
  const unknown = changes.find(({ name, value }) => value === null && known.every((config) => config.name !== name));
  if (unknown !== undefined)
    throw new Error(`Unknown config ${unknown.name}. List the configs with flotilla configs describe --all`);
}

/** A request about a broker's configs must go to that broker. */
async function askAbout<A extends AnyApi>(
  client: KafkaClient,
  { kind, name }: ConfigResource,
  question: ClientRequest<A>,
): Promise<DecodedResponseOf<A>> {
  if (kind !== 'broker' || name === '') return client.ask(question);
  const ids = (await client.metadata([])).brokers.map(({ nodeId }) => nodeId).sort((a, b) => a - b);
  if (!ids.includes(Number(name))) throw new Error(`Broker ${name} is not running. Live brokers: ${ids.join(', ')}`);
  return client.askBroker(Number(name), question);
}

function wireForm({ kind, name }: ConfigResource) {
  return { resourceType: RESOURCE_TYPES[kind], resourceName: name };
}

function subjectOf({ kind, name }: ConfigResource): string {
  if (kind === 'topic') return `Topic ${name}`;
  if (kind === 'group') return `Group ${name}`;
  return name === '' ? 'All brokers' : `Broker ${name}`;
}

/** A topic's configs by name. Empty if the broker rejects the request, as for a user who may not see them. */
export async function visibleTopicConfigs(client: KafkaClient, topic: string): Promise<Map<string, string | null>> {
  const configs = await describeConfigs(client, { kind: 'topic', name: topic }).catch(unlessRejected);
  return new Map(configs?.map(({ name, value }) => [name, value]));
}
