/**
 * Stories are scripted scenarios for states that random seeds rarely reach. The seed still chooses latencies and
 * timing. Each story runs production code, and catches a canary (test/canaries) that other harnesses are slow to find.
 */

import { abandonedGroups } from './abandoned-groups.ts';
import { abandonedProposals } from './abandoned-proposals.ts';
import { brokenRequest } from './broken-request.ts';
import { campaignBeforeCatchUp } from './campaign-before-catch-up.ts';
import { cancelledMove } from './cancelled-move.ts';
import { carelessClients } from './careless-clients.ts';
import { changedPolicies } from './changed-policies.ts';
import { compactedAbort } from './compacted-abort.ts';
import { compactedReplicas } from './compacted-replicas.ts';
import { CONFIG_STORIES } from './configs/config-stories.ts';
import { copiedNodeId } from './copied-node-id.ts';
import { crowdedCompaction } from './crowded-compaction.ts';
import { crowdedFetch } from './crowded-fetch.ts';
import { CUT_STORIES } from './cuts/cut-stories.ts';
import { delayedTransactions } from './delayed-transactions.ts';
import { deletedUser } from './deleted-user.ts';
import { departedBroker } from './departed-broker.ts';
import { diskStaysFull } from './disk-stays-full.ts';
import { disksInTurn } from './disks-in-turn.ts';
import { earlierRejects } from './earlier-rejects.ts';
import { earlyCoordinator } from './early-coordinator.ts';
import { evictedProducers } from './evicted-producers.ts';
import { expiredNeighbour } from './expired-neighbour.ts';
import { FETCH_STORIES } from './fetch/fetch-stories.ts';
import { firstPointOfTopic } from './first-point-of-topic.ts';
import { emptyBelowFloor, raisedToFloor, recoveredBelowFloor } from './floor.ts';
import { followerAhead } from './follower-ahead.ts';
import { futureTimestamps, tieredFutureTimestamp } from './future-timestamps.ts';
import { GROUP_STORIES } from './groups/group-stories.ts';
import { grownAndShrunk } from './grown-and-shrunk.ts';
import { holeInBackup } from './hole-in-backup.ts';
import { idleProducers } from './idle-producers.ts';
import { interruptedFill, lateFounder, lostWhileGrown, shrunkOntoLagging } from './joining-replicas.ts';
import {
  idleSeed,
  movedCoordinator,
  offlinePartition,
  promptedOnce,
  releasedConsumer,
  strandedConsumer,
} from './kafkajs/bystanders.ts';
import { failingHomes, formerHome, starvedHome, unknownHome } from './kafkajs/consumer-homes.ts';
import { frozenLeader } from './kafkajs/frozen-leader.ts';
import { gatewayFaults } from './kafkajs/gateway-faults.ts';
import { gentleRestarts } from './kafkajs/gentle-restarts.ts';
import { guardedGateway } from './kafkajs/guarded-gateway.ts';
import { lookalikeProducers } from './kafkajs/lookalike-producers.ts';
import { otherClients } from './kafkajs/other-clients.ts';
import { overtakenBatch } from './kafkajs/overtaken-batch.ts';
import { pipelinedSends } from './kafkajs/pipelined-sends.ts';
import { rememberedDigests } from './kafkajs/remembered-digests.ts';
import { brieflyFrozenGateway, returningGateway } from './kafkajs/returning-gateway.ts';
import { abandonedBatch, shortTimeouts } from './kafkajs/short-timeouts.ts';
import { KEPT_STORIES } from './kept/kept-stories.ts';
import { LARGE_DATA_STORIES } from './large-data.ts';
import { largeRecord } from './large-record.ts';
import { lateCommits } from './late-commits.ts';
import { lateJoiner } from './late-joiner.ts';
import { lateRequests } from './late-requests.ts';
import { leaderBeginsAgain } from './leader-begins-again.ts';
import {
  diskReplacedAtOnce,
  diskReplacedInMove,
  diskReplacedInPair,
  diskReplacedLate,
  leaderDiesInRefill,
} from './long-refills.ts';
import { lostForGood } from './lost-for-good.ts';
import { lostBackupLists, lostListAndObject, lostListsOfDeletedTopic, lostTieredLists } from './lost-lists.ts';
import { mergedFiles } from './merged-files.ts';
import { mirroredTopic } from './mirrored-topic.ts';
import { deletedObject, emptiedFolder, expiredObjects } from './missing-objects.ts';
import { movedOntoAbsent } from './moved-onto-absent.ts';
import { movedWhileRestored } from './moved-while-restored.ts';
import { officeLost } from './office-lost.ts';
import { oneDiskLost } from './one-disk-lost.ts';
import { OUTAGE_STORIES } from './outages/outage-stories.ts';
import { recoveredRetention, restoredRetention, restoredTieredRetention } from './outdated-retention.ts';
import { oversizedSegment } from './oversized-segment.ts';
import { overtakenRead } from './overtaken-read.ts';
import { pendingPositions } from './pending-positions.ts';
import { lateRetry, pipelinedProducer } from './pipelined-producer.ts';
import { pointsBesideCompaction } from './points-beside-compaction.ts';
import { QUEUE_STORIES } from './queues/queue-stories.ts';
import { rackReturns } from './rack-returns.ts';
import { recoveredMarker } from './recovered-marker.ts';
import { recoveredTieredTopic } from './recovered-tiered-topic.ts';
import { interruptedRecovery } from './recovery/interrupted-recovery.ts';
import * as lostMajorities from './recovery/lost-majorities.ts';
import * as lostWals from './recovery/lost-wals.ts';
import { storedDeletions } from './recovery/stored-deletions.ts';
import { recreatedTopic } from './recreated-topic.ts';
import { refilledTieredReplica } from './refilled-tiered-replica.ts';
import { compactedDuringRefresh, refreshAtLaggingLeader } from './refreshed-backup.ts';
import { removedReplica } from './removed-replica.ts';
import { replacedColumn } from './replaced-column.ts';
import { replacedWal } from './replaced-wal.ts';
import { restoredCluster } from './restored-cluster.ts';
import { restoredCompactedTopic } from './restored-compacted-topic.ts';
import { restoredExport } from './restored-export.ts';
import { restoredTieredTopic } from './restored-tiered-topic.ts';
import { restoredTopic } from './restored-topic.ts';
import { restoredTransactions } from './restored-transactions.ts';
import { restoredTwice } from './restored-twice.ts';
import { revokedMeanwhile } from './revoked-meanwhile.ts';
import { rolledBackCluster, rolledBackUnseen } from './rolled-back-cluster.ts';
import { rolledBackVolume } from './rolled-back-volume.ts';
import { hostLost, hostRenamed, idleLane, unequalHosts } from './shared-hosts.ts';
import { shortPauses } from './short-pauses.ts';
import { SLOW_STORIES } from './slow/slow-stories.ts';
import { slowEndings } from './slow-endings.ts';
import { smallProposalLimit } from './small-proposal-limit.ts';
import { staleConfigs, staleMetadata, staleTiering } from './stale-broker.ts';
import { staleCoordinator } from './stale-coordinator.ts';
import { staleLeader } from './stale-leader.ts';
import { stalledAdministration } from './stalled-administration.ts';
import { stalledRestore } from './stalled-restore.ts';
import { explainedStalls } from './stalls/explained-stalls.ts';
import { replayWithoutSpace, startWithoutSpace } from './start-without-space.ts';
import { supersededRows } from './superseded-rows.ts';
import { swallowedUploads } from './swallowed-uploads.ts';
import { takenOver } from './taken-over.ts';
import { TOOL_STORIES } from './tools/tool-stories.ts';
import { transactionSteps } from './transaction-steps.ts';
import { trimmedBackup } from './trimmed-backup.ts';
import { damageBelowLogStart, trimmedDamage } from './trimmed-damage.ts';
import { trimmedTieredTopic } from './trimmed-tiered-topic.ts';
import { fullVolume, movedWal, stalledDataVolume, wrongVolumes } from './two-volumes.ts';
import { uncommittedMove } from './uncommitted-move.ts';
import { uninformedCoordinator } from './uninformed-coordinator.ts';
import { unknownLevel } from './unknown-level.ts';
import { recoveredUnstartedPartition, unstartedPartition } from './unstarted-partition.ts';
import { wrongClocks } from './wrong-clocks.ts';

export const STORIES = {
  ...CUT_STORIES,
  ...KEPT_STORIES,
  ...OUTAGE_STORIES,
  shortPauses,
  disksInTurn,
  diskReplacedAtOnce,
  diskReplacedLate,
  diskReplacedInMove,
  diskReplacedInPair,
  leaderDiesInRefill,
  ...FETCH_STORIES,
  ...CONFIG_STORIES,
  ...TOOL_STORIES,
  ...GROUP_STORIES,
  ...QUEUE_STORIES,
  ...SLOW_STORIES,
  ...LARGE_DATA_STORIES,
  abandonedBatch,
  abandonedProposals,
  campaignBeforeCatchUp,
  compactedDuringRefresh,
  refreshAtLaggingLeader,
  compactedReplicas,
  cancelledMove,
  carelessClients,
  changedPolicies,
  copiedNodeId,
  crowdedCompaction,
  crowdedFetch,
  damageBelowLogStart,
  delayedTransactions,
  deletedObject,
  deletedUser,
  departedBroker,
  diskStaysFull,
  earlierRejects,
  earlyCoordinator,
  explainedStalls,
  expiredNeighbour,
  firstPointOfTopic,
  emptiedFolder,
  evictedProducers,
  expiredObjects,
  lostBackupLists,
  lostListAndObject,
  lostListsOfDeletedTopic,
  lostTieredLists,
  failingHomes,
  followerAhead,
  formerHome,
  frozenLeader,
  fullVolume,
  futureTimestamps,
  raisedToFloor,
  emptyBelowFloor,
  recoveredBelowFloor,
  tieredFutureTimestamp,
  gatewayFaults,
  gentleRestarts,
  guardedGateway,
  idleProducers,
  interruptedFill,
  interruptedRecovery,
  ...lostMajorities,
  ...lostWals,
  grownAndShrunk,
  holeInBackup,
  stalledRestore,
  compactedAbort,
  unknownLevel,
  storedDeletions,
  recoveredRetention,
  restoredRetention,
  restoredTieredRetention,
  hostLost,
  hostRenamed,
  unequalHosts,
  idleLane,
  idleSeed,
  rackReturns,
  largeRecord,
  oversizedSegment,
  lateCommits,
  lateFounder,
  lateJoiner,
  lateRequests,
  lateRetry,
  leaderBeginsAgain,
  lookalikeProducers,
  mergedFiles,
  mirroredTopic,
  replacedColumn,
  movedCoordinator,
  movedOntoAbsent,
  movedWal,
  movedWhileRestored,
  officeLost,
  offlinePartition,
  otherClients,
  overtakenBatch,
  overtakenRead,
  pendingPositions,
  pipelinedProducer,
  pipelinedSends,
  pointsBesideCompaction,
  recoveredMarker,
  recoveredTieredTopic,
  recreatedTopic,
  refilledTieredReplica,
  promptedOnce,
  releasedConsumer,
  rememberedDigests,
  removedReplica,
  lostForGood,
  lostWhileGrown,
  oneDiskLost,
  replacedWal,
  restoredCluster,
  restoredCompactedTopic,
  restoredTieredTopic,
  restoredExport,
  restoredTopic,
  restoredTransactions,
  restoredTwice,
  returningGateway,
  brieflyFrozenGateway,
  revokedMeanwhile,
  rolledBackCluster,
  rolledBackUnseen,
  rolledBackVolume,
  shrunkOntoLagging,
  slowEndings,
  smallProposalLimit,
  staleCoordinator,
  brokenRequest,
  abandonedGroups,
  staleLeader,
  staleConfigs,
  staleMetadata,
  staleTiering,
  stalledAdministration,
  stalledDataVolume,
  startWithoutSpace,
  replayWithoutSpace,
  shortTimeouts,
  starvedHome,
  strandedConsumer,
  supersededRows,
  swallowedUploads,
  takenOver,
  transactionSteps,
  trimmedBackup,
  trimmedDamage,
  trimmedTieredTopic,
  uninformedCoordinator,
  unstartedPartition,
  recoveredUnstartedPartition,
  uncommittedMove,
  unknownHome,
  wrongClocks,
  wrongVolumes,
} as const satisfies Record<string, (seed: number) => Promise<void>>;

export type StoryName = keyof typeof STORIES;
