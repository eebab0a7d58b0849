/**
 * IncrementalAlterConfigs (44) and AlterConfigs (33). Each resource is changed atomically and has its own result.
 * AlterConfigs resets those of Kafka's configs that it does not name.
 *
 * Broker configs are set cluster-wide (empty resource name). Only replication throttles can be set per broker.
 */

import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { alterConfigsApi } from '../../kafka-protocol/messages/alter-configs.ts';
import { incrementalAlterConfigsApi } from '../../kafka-protocol/messages/incremental-alter-configs.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { Outcome } from '../cluster/controller/change-outcomes.ts';
import type { ConfigChange } from '../cluster/controller/change-requests.ts';
import {
  type ConfigOperation,
  changeBrokerConfigs,
  changeGroupConfigs,
  changePerBrokerConfigs,
  changeTopicConfigs,
} from '../config/config-change.ts';
import { isKafkaConfig } from '../config/kafka-config-names.ts';
import { type AnyHandler, defineHandler, type RequestContext } from '../network/dispatch.ts';
import { configRight } from '../security/config-rights.ts';
import { CLUSTER, GROUP, TOPIC } from '../security/rights.ts';
import { resourceKindOf, whyUnsupported } from './config-resource.ts';
import type { HandlerServices } from './handler-services.ts';
import { logInertConfigs } from './log-inert-configs.ts';

const TIMEOUT_MS = 10_000;
const OPERATIONS = ['set', 'delete', 'append', 'subtract'] as const;

interface ResourceChange {
  readonly resourceType: number;
  readonly resourceName: string;
  /** Undefined stands for an unknown operation code. */
  readonly operations: readonly (ConfigOperation | undefined)[];
}

export function incrementalAlterConfigsHandler(services: HandlerServices): AnyHandler {
  return defineHandler({
    api: incrementalAlterConfigsApi,
    access: [TOPIC.alterConfigs, GROUP.alterConfigs, CLUSTER.alterConfigs],
    handle(request, context) {
      const changes = request.resources.map(({ resourceType, resourceName, configs }) => ({
        resourceType,
        resourceName,
        operations: configs.map(({ name, configOperation, value }) => {
          const operation = OPERATIONS[configOperation];
          return operation === undefined ? undefined : { name, operation, value };
        }),
      }));
      return alter(services, changes, request.validateOnly, context);
    },
  });
}

export function alterConfigsHandler(services: HandlerServices): AnyHandler {
  return defineHandler({
    api: alterConfigsApi,
    access: [TOPIC.alterConfigs, GROUP.alterConfigs, CLUSTER.alterConfigs],
    handle(request, context) {
      const changes = request.resources.map(({ resourceType, resourceName, configs }) => {
        const kind = resourceKindOf(resourceType);
        const named = new Set(configs.map(({ name }) => name));
        const removed = [...currentConfigs(services.cluster, resourceType, resourceName).keys()].filter(
          (name) => kind !== undefined && !named.has(name) && isKafkaConfig(kind, name),
        );
        return {
          resourceType,
          resourceName,
          operations: [
            ...removed.map((name): ConfigOperation => ({ name, operation: 'delete', value: null })),
            ...configs.map(({ name, value }): ConfigOperation => ({ name, operation: 'set', value })),
          ],
        };
      });
      return alter(services, changes, request.validateOnly, context);
    },
  });
}

async function alter(
  { cluster, audit, log }: HandlerServices,
  resources: readonly ResourceChange[],
  validateOnly: boolean,
  context: RequestContext,
) {
  const outcomes = new Map<ResourceChange, Outcome>();
  const accepted: { resource: ResourceChange; change: ConfigChange }[] = [];
  for (const resource of resources) {
    const refusal = accessRefusal(context, resource) ?? refusalOf(cluster, resource);
    if (refusal !== undefined) {
      outcomes.set(resource, refusal);
      continue;
    }
    accepted.push({
      resource,
      change: {
        resource: resourceKindOf(resource.resourceType)!,
        resourceName: resource.resourceName,
        operations: resource.operations as readonly ConfigOperation[],
      },
    });
  }
  if (accepted.length > 0) {
    const results = await cluster.alterConfigs(
      accepted.map(({ change }) => change),
      { validateOnly, timeoutMs: TIMEOUT_MS, asker: context.asker },
    );
    for (let position = 0; position < results.length; position++) {
      outcomes.set(accepted[position]!.resource, results[position]!);
    }
    const changed = accepted.filter((_, position) => results[position]!.errorCode === ErrorCode.NONE);
    if (changed.length > 0 && !validateOnly) {
      audit.changed(context, 'configs', { configs: changed.map(({ change }) => describeChange(change)) });
      for (const { resource, resourceName, operations } of changed.map(({ change }) => change)) {
        const set = operations.filter(({ operation }) => operation === 'set');
        logInertConfigs(log, resourceName, set, resource);
      }
    }
  }
  const responses = resources.map((resource) => {
    const { errorCode, errorMessage } = outcomes.get(resource)!;
    return { errorCode, errorMessage, resourceType: resource.resourceType, resourceName: resource.resourceName };
  });
  return { throttleTimeMs: 0, responses };
}

function describeChange({ resource, resourceName, operations }: ConfigChange): string {
  const changes = operations.map(
    ({ name, operation, value }) => `${operation} ${name}${value === null ? '' : `=${value}`}`,
  );
  return `${resource} ${resourceName}: ${changes.join(', ')}`;
}

function accessRefusal(context: RequestContext, { resourceType, resourceName }: ResourceChange): Outcome | undefined {
  const [right, name] = configRight('alterConfigs', resourceKindOf(resourceType), resourceName);
  if (context.isAllowed(right, name)) return undefined;
  return { errorCode: right.errorCode, errorMessage: 'Authorization failed.' };
}

/** Validation that does not need the controller. */
function refusalOf(cluster: Cluster, { resourceType, resourceName, operations }: ResourceChange): Outcome | undefined {
  const refused = (errorCode: ErrorCode, errorMessage: string): Outcome => ({ errorCode, errorMessage });
  const kind = resourceKindOf(resourceType);
  if (kind === undefined) return refused(ErrorCode.INVALID_REQUEST, whyUnsupported(resourceType));
  const known: ConfigOperation[] = [];
  for (const operation of operations) {
    if (operation === undefined)
      return refused(
        ErrorCode.INVALID_REQUEST,
        'The operation must be set (0), delete (1), append (2) or subtract (3)',
      );
    known.push(operation);
  }
  const ofBroker = resourceName === '' ? changeBrokerConfigs : changePerBrokerConfigs;
  const change = { topic: changeTopicConfigs, broker: ofBroker, group: changeGroupConfigs }[kind];
  const outcome = change(currentConfigs(cluster, resourceType, resourceName), known);
  return outcome.kind === 'refused' ? refused(outcome.errorCode, outcome.message) : undefined;
}

function currentConfigs(cluster: Cluster, resourceType: number, resourceName: string): ReadonlyMap<string, string> {
  const { topics, brokerConfigs, groupConfigs } = cluster.image;
  const kind = resourceKindOf(resourceType);
  if (kind === 'topic') return topics.get(resourceName)?.configs ?? new Map();
  return (kind === 'group' ? groupConfigs : brokerConfigs).get(resourceName) ?? new Map();
}
