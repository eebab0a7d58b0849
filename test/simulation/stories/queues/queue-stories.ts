import { jobsAddedOnce, queueOpensPastFrozenBroker } from './added-jobs.ts';
import { grownQueue, resetQueue, workerKeepsGroupConfigs } from './administered-queues.ts';
import { CANCEL_STORIES } from './cancelled-jobs.ts';
import { DEAD_JOB_STORIES } from './dead-jobs.ts';
import * as delayedJobs from './delayed-jobs.ts';
import * as heldKeys from './held-keys.ts';
import { ID_STORIES } from './job-ids.ts';
import * as keptJobs from './kept-jobs.ts';
import * as limitedGroups from './limited-groups.ts';
import { mirroredJobs } from './mirrored-jobs.ts';
import * as orderedJobs from './ordered-jobs.ts';
import {
  backoffAcrossFailover,
  deposedQueueLeader,
  failoverAtFirstFetch,
  outdatedQueueLeader,
  outdatedQueueSuccessor,
} from './queue-failovers.ts';
import {
  longJob,
  queueNearRetention,
  queueOnFullDisks,
  retentionWaitsForFirstGroup,
  retentionWaitsForJobs,
} from './queue-limits.ts';
import { realHandlers } from './real-handlers.ts';
import { emptiedQueueCoordinator, emptiedQueuePartition, restoredQueue } from './recovered-queues.ts';
import { recreatedQueue } from './recreated-queue.ts';
import * as repeatingJobs from './repeating-jobs.ts';
import * as sharedConnections from './shared-connections.ts';
import { offlineDeadLetterTopic, unfitDeadLetterTopic } from './stalled-dead-letters.ts';
import * as urgentJobs from './urgent-jobs.ts';
import {
  brokenWorker,
  burstOfJobs,
  idleWorker,
  rateLimitedJobs,
  replacementInFullGroup,
  retriesAfterOutage,
} from './worker-fleets.ts';
import { blockedWorker, crashingJob, jobEndsInOutage, lostLeaseResponse, stalledWorker } from './worker-leases.ts';
import { workerUnderFault } from './worker-under-fault.ts';

export const QUEUE_STORIES = {
  mirroredJobs,
  ...CANCEL_STORIES,
  ...DEAD_JOB_STORIES,
  ...delayedJobs,
  ...heldKeys,
  ...ID_STORIES,
  ...keptJobs,
  ...limitedGroups,
  ...orderedJobs,
  ...repeatingJobs,
  ...sharedConnections,
  ...urgentJobs,
  backoffAcrossFailover,
  blockedWorker,
  brokenWorker,
  burstOfJobs,
  crashingJob,
  deposedQueueLeader,
  emptiedQueueCoordinator,
  emptiedQueuePartition,
  failoverAtFirstFetch,
  grownQueue,
  idleWorker,
  jobEndsInOutage,
  jobsAddedOnce,
  longJob,
  lostLeaseResponse,
  offlineDeadLetterTopic,
  outdatedQueueLeader,
  outdatedQueueSuccessor,
  queueNearRetention,
  queueOnFullDisks,
  queueOpensPastFrozenBroker,
  rateLimitedJobs,
  realHandlers,
  recreatedQueue,
  replacementInFullGroup,
  resetQueue,
  restoredQueue,
  retentionWaitsForFirstGroup,
  retentionWaitsForJobs,
  retriesAfterOutage,
  stalledWorker,
  unfitDeadLetterTopic,
  workerKeepsGroupConfigs,
  workerUnderFault,
};
