import { allocateProducerIds } from './allocate-producer-ids.ts';
import { alterAcls, createAcls, deleteAcls } from './alter-acls.ts';
import { alterConfigs } from './alter-configs.ts';
import { alterClientQuotas, alterQuotas } from './alter-quotas.ts';
import { alterScramCredentials } from './alter-scram-credentials.ts';
import { backupTakenOver } from './backup-taken-over.ts';
import { buryReplicas } from './bury-replicas.ts';
import { clusterTime } from './cluster-time.ts';
import { confirmRetention } from './confirm-retention.ts';
import { createPartitions } from './create-partitions.ts';
import { createTopics } from './create-topics.ts';
import { deleteTopics } from './delete-topics.ts';
import { drainBroker } from './drain-broker.ts';
import { drainHost } from './drain-host.ts';
import { changeSchemas, editSchemas } from './edit-schemas.ts';
import { featureLevel, raiseFeatureLevel } from './feature-level.ts';
import { foundSecurity } from './found-security.ts';
import { movePartitions } from './move-partitions.ts';
import { ownerFound } from './owner-found.ts';
import { registerBroker } from './register-broker.ts';
import { replaceReplica } from './replace-replica.ts';
import { replicasFinal } from './replicas-final.ts';
import { replicasRemoved } from './replicas-removed.ts';
import { restoreCluster } from './restore-cluster.ts';
import { restoreComplete } from './restore-complete.ts';
import { restoreTopic } from './restore-topic.ts';
import { retireStores } from './retire-stores.ts';
import { setReplicas } from './set-replicas.ts';
import { topicRestored } from './topic-restored.ts';
import { unregisterBroker } from './unregister-broker.ts';

/**
 * All kinds of change. To add one, write a definition and list it here. Older brokers stop at an unknown command, so
 * its plan must reject the change below its feature level.
 */
export const CHANGES = [
  registerBroker,
  unregisterBroker,
  createTopics,
  deleteTopics,
  createPartitions,
  alterConfigs,
  allocateProducerIds,
  replicasRemoved,
  setReplicas,
  movePartitions,
  drainBroker,
  drainHost,
  replicasFinal,
  clusterTime,
  featureLevel,
  raiseFeatureLevel,
  replaceReplica,
  buryReplicas,
  restoreCluster,
  restoreComplete,
  restoreTopic,
  topicRestored,
  alterAcls,
  createAcls,
  deleteAcls,
  alterQuotas,
  alterClientQuotas,
  alterScramCredentials,
  foundSecurity,
  ownerFound,
  backupTakenOver,
  retireStores,
  confirmRetention,
  editSchemas,
  changeSchemas,
] as const;
