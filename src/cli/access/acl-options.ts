/** Turns the options of `flotilla acls` into ACLs to create, or into filters. */
import {
  ANY,
  CLUSTER_NAME,
  codeName,
  OPERATION,
  PATTERN_TYPE,
  PERMISSION,
  RESOURCE_TYPE,
} from '../../kafka-protocol/acl-codes.ts';
import type { EncodableRequestOf } from '../../kafka-protocol/api.ts';
import type { createAclsApi } from '../../kafka-protocol/messages/create-acls.ts';
import type { deleteAclsApi } from '../../kafka-protocol/messages/delete-acls.ts';

export interface AclOptions {
  readonly user?: string;
  readonly host?: string;
  readonly deny?: boolean;
  readonly operation?: readonly string[];
  readonly topic?: readonly string[];
  readonly group?: readonly string[];
  readonly transactionalId?: readonly string[];
  readonly cluster?: boolean;
  /** Resource names are prefixes. */
  readonly prefixed?: boolean;
  /** Shorthands for all operations that such a client needs. */
  readonly producer?: boolean;
  readonly consumer?: boolean;
}

export type Creation = EncodableRequestOf<typeof createAclsApi>['creations'][number];
export type Filter = EncodableRequestOf<typeof deleteAclsApi>['filters'][number];

interface Resource {
  readonly type: number;
  readonly name: string;
}

type OperationName = keyof typeof OPERATION;

/** The same as in kafka-acls.sh. */
const PRODUCER: Readonly<Record<number, readonly OperationName[]>> = {
  [RESOURCE_TYPE.topic]: ['write', 'describe', 'create'],
  [RESOURCE_TYPE.transactionalId]: ['write', 'describe'],
};
const CONSUMER: Readonly<Record<number, readonly OperationName[]>> = {
  [RESOURCE_TYPE.topic]: ['read', 'describe'],
  [RESOURCE_TYPE.group]: ['read'],
};

/** Throws if a required option is missing. */
export function creationsOf(options: AclOptions): Creation[] {
  const { user, host = '*', deny = false } = options;
  if (user === undefined) throw new Error('Specify --user NAME, or --user "*" for all users');
  const resources = resourcesOf(options);
  if (resources.length === 0) throw new Error('Specify --topic, --group, --transactional-id or --cluster');
  if (options.consumer === true && (options.topic === undefined || options.group === undefined)) {
    throw new Error('--consumer requires both --topic and --group');
  }
  if (options.producer === true && options.topic === undefined) throw new Error('--producer requires --topic');
  return resources.flatMap(({ type, name }) =>
    operationsOn(options, type).map((operation) => ({
      resourceType: type,
      resourceName: name,
      resourcePatternType: patternOf(options, type),
      principal: `User:${user}`,
      host,
      operation,
      permissionType: deny ? PERMISSION.deny : PERMISSION.allow,
    })),
  );
}

/** An omitted option matches anything. */
export function filtersOf(options: AclOptions): Filter[] {
  const { user, host, deny, prefixed } = options;
  const resources = resourcesOf(options);
  const common = {
    principalFilter: user === undefined ? null : `User:${user}`,
    hostFilter: host ?? null,
    permissionType: deny === true ? PERMISSION.deny : ANY,
  };
  if (resources.length === 0) {
    return operationsToFind(options, undefined).map((operation) => ({
      ...common,
      operation,
      resourceTypeFilter: ANY,
      resourceNameFilter: null,
      patternTypeFilter: prefixed === true ? PATTERN_TYPE.prefixed : ANY,
    }));
  }
  return resources.flatMap(({ type, name }) =>
    operationsToFind(options, type).map((operation) => ({
      ...common,
      operation,
      resourceTypeFilter: type,
      resourceNameFilter: name,
      patternTypeFilter: patternOf(options, type),
    })),
  );
}

function patternOf({ prefixed }: AclOptions, type: number): number {
  return prefixed === true && type !== RESOURCE_TYPE.cluster ? PATTERN_TYPE.prefixed : PATTERN_TYPE.literal;
}

function resourcesOf({ topic = [], group = [], transactionalId = [], cluster }: AclOptions): Resource[] {
  const named = (type: number, names: readonly string[]): Resource[] => names.map((name) => ({ type, name }));
  return [
    ...named(RESOURCE_TYPE.topic, topic),
    ...named(RESOURCE_TYPE.group, group),
    ...named(RESOURCE_TYPE.transactionalId, transactionalId),
    ...named(RESOURCE_TYPE.cluster, cluster === true ? [CLUSTER_NAME] : []),
  ];
}

function operationsToFind(options: AclOptions, type: number | undefined): number[] {
  const isAny = options.operation === undefined && options.producer !== true && options.consumer !== true;
  return isAny || type === undefined ? (options.operation ?? [undefined]).map(codeOfAny) : operationsOn(options, type);
}

function operationsOn({ operation = [], producer, consumer }: AclOptions, type: number): number[] {
  const codes = new Set([
    ...operation.map(codeOf),
    ...(producer === true ? (PRODUCER[type] ?? []) : []).map((name) => OPERATION[name]),
    ...(consumer === true ? (CONSUMER[type] ?? []) : []).map((name) => OPERATION[name]),
  ]);
  if (codes.size > 0) return [...codes];
  throw new Error(`Specify the operations on the ${codeName(RESOURCE_TYPE, type)}: --operation OPERATION,...`);
}

function codeOfAny(name: string | undefined): number {
  return name === undefined ? ANY : codeOf(name);
}

/** `describe-configs`, `DESCRIBE_CONFIGS` and `DescribeConfigs` are the same. */
function codeOf(name: string): number {
  const plain = (text: string): string => text.replace(/[-_]/g, '').toLowerCase();
  const names = Object.keys(OPERATION) as OperationName[];
  const found = names.find((each) => plain(each) === plain(name));
  if (found !== undefined) return OPERATION[found];
  const known = names.map((each) => codeName(OPERATION, OPERATION[each]).toLowerCase().replaceAll('_', '-'));
  throw new Error(`Unknown operation "${name}". Allowed: ${known.join(', ')}`);
}
