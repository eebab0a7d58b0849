import type { ByteReader } from '../../../kafka-protocol/byte-reader.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import { assert } from '../../../std/assert.ts';
import { brokerId } from '../../../std/brands.ts';
import { countBy } from '../../../std/count-by.ts';
import {
  CLUSTER_CONFIGS,
  changeBrokerConfigs,
  changePerBrokerConfigs,
  changeTopicConfigs,
} from '../../config/config-change.ts';
import { levelRefusal } from '../../config/config-effects.ts';
import { ASSIGNMENT_INTERVAL } from '../../config/group-config.ts';
import { groupTimeProperties, outOfBounds } from '../../config/group-config-rules.ts';
import { localRetentionFlaw } from '../../config/remote-storage-rules.ts';
import { resolveTopicSettings } from '../../config/topic-config.ts';
import { configRight } from '../../security/config-rights.ts';
import type { Outcome } from '../controller/change-outcomes.ts';
import { itemOutcomes, notAllowed, OK, refuse, toOutcome } from '../controller/change-outcomes.ts';
import type { ConfigChange } from '../controller/change-requests.ts';
import { type ConfigEntries, readConfigs, sortedConfigs, writeConfigs } from '../metadata/config-entries.ts';
import { readList, writeList } from '../metadata/list-codec.ts';
import type { MetadataState } from '../metadata/metadata-state.ts';
import { resourceBytes } from '../metadata/metadata-usage.ts';
import type { ItemOutcome } from './applied.ts';
import type { ChangeDefinition, CommandDefinition } from './change-definition.ts';
import { MetadataRoom } from './metadata-room.ts';
import { nextGroupConfigs } from './next-group-configs.ts';
import type { PlanContext } from './plan.ts';
import { unsupportedConfig } from './unsupported-config.ts';

interface ResourceConfigs {
  readonly resource: ConfigChange['resource'];
  /** Topic id or group id; broker id as text, '' for the cluster default. */
  readonly name: string;
  /** The complete new set, not a delta. */
  readonly configs: ConfigEntries;
}

export interface AlterConfigs {
  readonly kind: 'alterConfigs';
  readonly resources: readonly ResourceConfigs[];
}

export interface AlterConfigsChange {
  readonly kind: 'alterConfigs';
  readonly changes: readonly ConfigChange[];
  readonly validateOnly: boolean;
}

/** By stored code. */
const RESOURCES = ['topic', 'broker', 'group'] as const;
/** A topic or broker always has this much room, so that an operator can shorten a retention or set a throttle. */
const CONFIG_BYTES_FREE = 512;

export const alterConfigs: CommandDefinition<AlterConfigs> &
  ChangeDefinition<AlterConfigsChange, readonly Outcome[], AlterConfigs> = {
  kind: 'alterConfigs',
  code: 5,
  write(writer, { resources }) {
    writeList(writer, resources, (resource) => {
      writer.int8(RESOURCES.indexOf(resource.resource));
      writer.compactString(resource.name);
      writeConfigs(writer, resource.configs);
    });
  },
  read: (reader) => ({
    resources: readList(reader, () => ({
      resource: readResource(reader),
      name: reader.compactString(),
      configs: readConfigs(reader),
    })),
  }),
  plan(context, change) {
    const timesNamed = countBy(change.changes, ({ resource, resourceName }) => `${resource} ${resourceName}`);
    const resources: ResourceConfigs[] = [];
    const bounds = groupTimeProperties(context.defaults.fileValues);
    const room = new MetadataRoom(context);
    const accept = (next: ResourceConfigs): Outcome | undefined => {
      const excess = room.takeBytes(growthOf(context.state, next));
      if (excess === undefined) resources.push(next);
      return excess;
    };
    let addedGroups = 0;
    const refusals = change.changes.map((item): Outcome | undefined => {
      if ((timesNamed.get(`${item.resource} ${item.resourceName}`) ?? 0) > 1) {
        return refuse(
          ErrorCode.INVALID_REQUEST,
          `The ${item.resource} ${item.resourceName} is in the request more than once`,
        );
      }
      const [right, name] = configRight('alterConfigs', item.resource, item.resourceName);
      if (!context.isAllowed(right, name)) return notAllowed(right);
      if (item.resource === 'group') {
        const group = nextGroupConfigs(context, bounds, item, addedGroups);
        if ('errorCode' in group) return group;
        if (group.configs.size === 0 && !context.state.groupConfigs.has(item.resourceName)) return OK;
        if (group.isAdded) addedGroups++;
        return accept({ resource: 'group', name: item.resourceName, configs: [...group.configs] });
      }
      const next = nextConfigs(context, item);
      return 'errorCode' in next ? next : accept(next);
    });
    const nothing = change.validateOnly || resources.length === 0;
    return {
      command: nothing ? undefined : { kind: 'alterConfigs', resources },
      finish(applied) {
        const outcomes = applied === undefined ? resources.map((): ItemOutcome => 'done') : [...itemOutcomes(applied)];
        return refusals.map((refusal) => refusal ?? toOutcome(outcomes.shift() ?? 'conflict'));
      },
    };
  },
  apply(state, { resources }) {
    let next = withGroupConfigs(state, resources);
    const outcomes = resources.map(({ resource, name, configs }): ItemOutcome => {
      if (resource === 'group') return 'done';
      if (resource === 'topic') {
        const topic = next.topicById(name);
        if (topic === undefined) return 'unknownTopic';
        next = next.withTopic({ ...topic, configs: sortedConfigs(configs) });
        return 'done';
      }
      const brokerConfigs = new Map(next.brokerConfigs);
      if (configs.length === 0) brokerConfigs.delete(name);
      else brokerConfigs.set(name, sortedConfigs(configs));
      next = next.with({ brokerConfigs });
      return 'done';
    });
    return { state: next, result: { kind: 'items', outcomes } };
  },
};

function growthOf(state: MetadataState, { resource, name, configs }: ResourceConfigs): number {
  const bytes = resourceBytes(name, configs);
  if (resource !== 'group' && bytes <= CONFIG_BYTES_FREE) return 0;
  const old = resource === 'topic' ? state.topicById(name)?.configs : state[`${resource}Configs`].get(name);
  return bytes - (old === undefined ? 0 : resourceBytes(name, old));
}

function withGroupConfigs(state: MetadataState, resources: readonly ResourceConfigs[]): MetadataState {
  const groups = resources.filter(({ resource }) => resource === 'group');
  const groupConfigs = state.groupConfigs.withChanges(
    groups.filter(({ configs }) => configs.length > 0).map(({ name, configs }) => [name, sortedConfigs(configs)]),
    groups.filter(({ configs }) => configs.length === 0).map(({ name }) => name),
  );
  return state.with({ groupConfigs });
}

function readResource(reader: ByteReader): ResourceConfigs['resource'] {
  const code = reader.int8();
  const resource = RESOURCES[code];
  assert(resource !== undefined, `Config resource ${code} is not known to this version`);
  return resource;
}

/** Applies the operations and validates the resulting configs. */
function nextConfigs(context: PlanContext, change: ConfigChange): ResourceConfigs | Outcome {
  const { state } = context;
  if (change.resource === 'topic') {
    const topic = state.topics.get(change.resourceName);
    if (topic === undefined) return refuse(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, 'The topic does not exist.');
    const next = changeTopicConfigs(topic.configs, change.operations);
    if (next.kind === 'refused') return refuse(next.errorCode, next.message);
    const unserved = unsupportedConfig(context, topic, next.configs);
    if (unserved !== undefined) return unserved;
    return { resource: 'topic', name: topic.topicId, configs: [...next.configs] };
  }
  if (change.resourceName !== '') return nextOwnConfigs(state, change);
  const next = changeBrokerConfigs(state.brokerConfigs.get('') ?? new Map(), change.operations);
  if (next.kind === 'refused') return refuse(next.errorCode, next.message);
  const flaw =
    levelRefusal(CLUSTER_CONFIGS, next.configs, state.featureLevel) ??
    assignmentIntervalFlaw(context, change) ??
    localRetentionFlaw(resolveTopicSettings(new Map(), new Map([['', next.configs]]), context.defaults));
  if (flaw !== undefined) return refuse(ErrorCode.INVALID_CONFIG, flaw);
  return { resource: 'broker', name: '', configs: [...next.configs] };
}

function assignmentIntervalFlaw({ defaults }: PlanContext, { operations }: ConfigChange): string | undefined {
  const set = operations.find(({ name, operation }) => name === ASSIGNMENT_INTERVAL && operation === 'set');
  const bounds = groupTimeProperties(defaults.fileValues);
  const why = set && outOfBounds('consumer.assignment.interval.ms', Number(set.value), bounds);
  return why && `Invalid value ${set?.value} for configuration ${ASSIGNMENT_INTERVAL}: It is ${why}`;
}

function nextOwnConfigs(state: MetadataState, { resourceName, operations }: ConfigChange): ResourceConfigs | Outcome {
  if (!/^\d+$/.test(resourceName) || !state.brokers.has(brokerId(Number(resourceName)))) {
    return refuse(ErrorCode.INVALID_REQUEST, `Broker ${resourceName} is not registered`);
  }
  const current = state.brokerConfigs.get(resourceName) ?? new Map<string, string>();
  const next = changePerBrokerConfigs(current, operations);
  if (next.kind === 'refused') return refuse(next.errorCode, next.message);
  if (current.size === 0 && next.configs.size === 0) return OK;
  return { resource: 'broker', name: resourceName, configs: [...next.configs] };
}
