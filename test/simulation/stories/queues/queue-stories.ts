import { grownQueue, resetQueue } from './administered-queues.ts';
import {
  backoffAcrossFailover,
  deposedQueueLeader,
  failoverAtFirstFetch,
  outdatedQueueLeader,
  outdatedQueueSuccessor,
} from './queue-failovers.ts';
import { longJob, queueNearRetention, queueOnFullDisks } from './queue-limits.ts';
import { emptiedQueueCoordinator, emptiedQueuePartition, restoredQueue } from './recovered-queues.ts';
import { offlineDeadLetterTopic, unfitDeadLetterTopic } from './stalled-dead-letters.ts';
import { workerUnderFault } from './worker-under-fault.ts';

export const QUEUE_STORIES = {
  backoffAcrossFailover,
  deposedQueueLeader,
  emptiedQueueCoordinator,
  emptiedQueuePartition,
  failoverAtFirstFetch,
  grownQueue,
  longJob,
  offlineDeadLetterTopic,
  outdatedQueueLeader,
  outdatedQueueSuccessor,
  queueNearRetention,
  queueOnFullDisks,
  resetQueue,
  restoredQueue,
  unfitDeadLetterTopic,
  workerUnderFault,
};
