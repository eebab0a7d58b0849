import { REGISTRY_ERROR, RegistryError } from '../../../admin-api/registry-error.ts';
import { CLUSTER_NAME } from '../../../kafka-protocol/acl-codes.ts';
import { topicOfSubject } from '../../../std/schema-source.ts';
import { CLUSTER, describeRight, type Right, TOPIC } from '../../security/rights.ts';
import type { SchemaRequest } from './plan-schemas.ts';
import { GLOBAL, levelOf } from './schema-rules.ts';
import type { SchemaState } from './schema-state.ts';

/** A permission on a topic, or without a name on the cluster. */
export type NeededRight = readonly [right: Right, name?: string];

/** A subject has no ACLs of its own, because Kafka's tools could not show them. */
export function onSubject(right: Right, subject: string): NeededRight {
  return [right, topicOfSubject(subject)];
}

export function rightsFor(state: SchemaState, request: SchemaRequest): NeededRight[] {
  if (request.kind === 'import' || request.subject === GLOBAL) return [[CLUSTER.alter]];
  const { subject } = request;
  switch (request.kind) {
    case 'register':
      return [
        onSubject(TOPIC.write, subject),
        ...request.schema.references.map((reference) => onSubject(TOPIC.describe, reference.subject)),
        // Ids are global, so a client that chooses one decides what other topics' records mean.
        ...(request.id !== undefined && !state.schemas.has(request.id) ? [[CLUSTER.alter] as const] : []),
      ];
    case 'delete':
      return [onSubject(TOPIC.delete, subject)];
    case 'configure': {
      // kafkajs's client sets the level of each subject that it creates.
      const { compatibility, normalize, mode } = request.set;
      const keepsAll =
        compatibility === levelOf(state, subject) && (normalize ?? mode ?? request.unset[0]) === undefined;
      return [onSubject(keepsAll ? TOPIC.write : TOPIC.alterConfigs, subject)];
    }
  }
}

export function denial(right: Right, name = CLUSTER_NAME): RegistryError {
  return new RegistryError(
    REGISTRY_ERROR.denied,
    `Authorization failed: the request needs ${describeRight(right, name)}`,
  );
}
