/** The core's handlers, in the table to which the modules add theirs. ApiVersions lists what the table holds. */

import { ApiKey } from '../../kafka-protocol/api-keys.ts';
import { type AnyHandler, HandlerTable } from '../network/dispatch.ts';
import { alterClientQuotasHandler } from './alter-client-quotas.ts';
import { alterConfigsHandler, incrementalAlterConfigsHandler } from './alter-configs.ts';
import { alterPartitionReassignmentsHandler } from './alter-partition-reassignments.ts';
import { alterReplicaLogDirsHandler } from './alter-replica-log-dirs.ts';
import { alterUserScramCredentialsHandler } from './alter-user-scram-credentials.ts';
import { apiVersionsHandler } from './api-versions.ts';
import { createAclsHandler } from './create-acls.ts';
import { createPartitionsHandler } from './create-partitions.ts';
import { createTopicsHandler } from './create-topics.ts';
import { delegationTokenHandlers } from './delegation-tokens.ts';
import { deleteAclsHandler } from './delete-acls.ts';
import { deleteRecordsHandler } from './delete-records.ts';
import { deleteTopicsHandler } from './delete-topics.ts';
import { describeAclsHandler } from './describe-acls.ts';
import { describeClientQuotasHandler } from './describe-client-quotas.ts';
import { describeClusterHandler } from './describe-cluster.ts';
import { describeConfigsHandler } from './describe-configs.ts';
import { describeLogDirsHandler } from './describe-log-dirs.ts';
import { describeQuorumHandler } from './describe-quorum.ts';
import { describeTopicPartitionsHandler } from './describe-topic-partitions.ts';
import { describeUserScramCredentialsHandler } from './describe-user-scram-credentials.ts';
import { electLeadersHandler } from './elect-leaders.ts';
import { fetchHandler } from './fetch.ts';
import type { HandlerServices } from './handler-services.ts';
import { listConfigResourcesHandler } from './list-config-resources.ts';
import { listOffsetsHandler } from './list-offsets.ts';
import { listPartitionReassignmentsHandler } from './list-partition-reassignments.ts';
import { metadataHandler } from './metadata.ts';
import { offsetForLeaderEpochHandler } from './offset-for-leader-epoch.ts';
import { produceHandler } from './produce.ts';
import { produceByTopicId } from './produce-by-topic-id.ts';
import { saslAuthenticateHandler, saslHandshakeHandler } from './sasl.ts';
import { unregisterBrokerHandler } from './unregister-broker.ts';
import { updateFeaturesHandler } from './update-features.ts';

/** The APIs that report partition leaders or are served by them. */
function leaderHandlers(services: HandlerServices): AnyHandler[] {
  return [produceHandler, fetchHandler, listOffsetsHandler, metadataHandler, deleteRecordsHandler].map((create) =>
    create(services),
  );
}

/** The gateway passes its own `leaders`. */
export function createHandlers(
  services: HandlerServices,
  leaders: readonly AnyHandler[] = leaderHandlers(services),
): HandlerTable {
  const table = new HandlerTable([
    ...leaders.map((handler) =>
      handler.api.key === ApiKey.Produce ? produceByTopicId(services.cluster, handler) : handler,
    ),
    createTopicsHandler(services),
    deleteTopicsHandler(services),
    offsetForLeaderEpochHandler(services),
    describeConfigsHandler(services),
    alterConfigsHandler(services),
    alterReplicaLogDirsHandler(services),
    describeLogDirsHandler(services),
    createPartitionsHandler(services),
    electLeadersHandler(services),
    alterPartitionReassignmentsHandler(services),
    listPartitionReassignmentsHandler(services),
    incrementalAlterConfigsHandler(services),
    updateFeaturesHandler(services),
    describeAclsHandler(services),
    createAclsHandler(services),
    deleteAclsHandler(services),
    describeClientQuotasHandler(services),
    alterClientQuotasHandler(services),
    describeClusterHandler(services),
    unregisterBrokerHandler(services),
    describeUserScramCredentialsHandler(services),
    alterUserScramCredentialsHandler(services),
    describeQuorumHandler(services),
    describeTopicPartitionsHandler(services),
    listConfigResourcesHandler(services),
    ...delegationTokenHandlers,
    saslHandshakeHandler,
    saslAuthenticateHandler,
  ]);
  table.add(apiVersionsHandler(table, services));
  return table;
}
