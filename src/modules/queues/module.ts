import type { BrokerCore, BrokerModule } from '../../broker/module.ts';
import { Partition } from '../../broker/partition/partition.ts';
import { storedTime } from '../../std/due-time.ts';
import { budgetsOf } from '../../std/work-budgets.ts';
import type { GroupCoordinator } from '../groups/group-coordinator.ts';
import { SHARE_OFFSETS, START_SHARE } from '../groups/share/share-calls.ts';
import { storeDeadLetters, WRITE_DEAD_LETTERS } from './dead-letters/dead-letter-topic.ts';
import { DeadLetters } from './dead-letters/dead-letters.ts';
import { unreadJobFindings } from './health/retention-findings.ts';
import { delayHoldFindings } from './health/scheduler-findings.ts';
import { jobsHandler } from './jobs/jobs-handler.ts';
import { LetterMarker } from './jobs/letter-marker.ts';
import { LedShares } from './led-shares.ts';
import { GroupLedgers } from './limits/group-ledgers.ts';
import { serveLimits } from './limits/serve-limits.ts';
import { queueFindings } from './queue-findings.ts';
import { QUEUE_METRICS } from './queue-metrics.ts';
import { jobKeeper } from './retention/job-keeper.ts';
import { serveLetterCalls } from './retention/letter-calls.ts';
import { shareHandlers } from './share-handlers.ts';
import { ShareSessions } from './share-sessions.ts';

export interface QueuesModule extends BrokerModule {
  readonly shares: LedShares;
  readonly ledgers: GroupLedgers;
}

/** Delivers records to share groups, with retries and dead letters. The groups module keeps their members. */
export function queuesModule(
  core: BrokerCore,
  groups: GroupCoordinator,
  recordRefusal: () => string | undefined,
): QueuesModule {
  const { cluster, config, environment, raft, time } = core;
  const fail = (error: unknown): void => core.fail(error);
  const jobClockMs = (): number => time.jobClockMs();
  const deadLetters = new DeadLetters(cluster, config);
  const shares = new LedShares({
    cluster,
    config,
    fail,
    clock: environment.clock,
    timers: environment.timers,
    stampMs: () => time.stampNowMs(),
    jobClockMs,
    dueTimes: core.dueTimes ?? (() => storedTime),
    budgets: budgetsOf(environment),
    log: core.log,
    coordinatorOf: (groupId) => groups.leaderOf(groupId),
    onDeadRecords: (share) => void deadLetters.archive(share).catch(fail),
  });
  const ledgers = new GroupLedgers({
    cluster,
    coordinator: groups,
    clock: environment.clock,
    jobClockMs,
    stampMs: () => time.stampNowMs(),
    configsOf: (groupId) => shares.configsOf(groupId),
  });
  const sessions = new ShareSessions({
    sessionsMax: config['group.share.max.share.sessions'],
    clock: environment.clock,
    releaseLocks: ({ groupId, memberId }, cause) =>
      Promise.all(shares.ofGroup(groupId).map((share) => share.releaseAll(memberId, cause))),
    lockHolders: () => new Set(shares.all().flatMap(({ locks }) => locks.all.map(({ value }) => value.memberId))),
  });
  const marker = new LetterMarker(environment.clock, () => shares.all());
  const keeper = jobKeeper(core);
  return {
    partitionHooks: { jobKeeper: keeper },
    shares,
    ledgers,
    memoryPools: () => [{ name: 'queued', usedBytes: shares.budget.usedBytes, limitBytes: shares.budget.limitBytes }],
    start() {
      SHARE_OFFSETS.serve(raft, (request) =>
        Promise.all(request.targets.map((each) => shares.administer(request, each))),
      );
      WRITE_DEAD_LETTERS.serve(raft, (write) => storeDeadLetters(cluster, write, recordRefusal()));
      START_SHARE.serve(raft, async ({ groupId, topicId, proposed }) => {
        const shard = groups.shareGroupsOf(groupId);
        return { start: 'errorCode' in shard ? undefined : await shard.start(groupId, topicId, proposed) };
      });
      serveLimits(core, shares, ledgers);
      serveLetterCalls(raft, shares, () => time.stampNowMs());
      raft.onLeadersChanged((changed) => {
        for (const id of changed) shares.resume(cluster.partitionByGroup(id));
      });
      for (const log of cluster.partitions()) shares.resume(log);
      return {
        handlers: (services) => [
          ...shareHandlers({ ...services, shares, sessions }),
          jobsHandler({ ...services, shares, marker }),
        ],
        metrics: (registry) => QUEUE_METRICS.register(registry, { shares, sessions }),
        limits: [...sessions.limits, ...shares.limits, marker.limit, keeper.limit],
        *findings() {
          const logs = [...cluster.partitions()].filter((log) => log instanceof Partition);
          yield* queueFindings(shares, deadLetters);
          yield* delayHoldFindings(logs);
          yield* unreadJobFindings(logs, time.stampNowMs());
        },
        stop: () => shares.stop(),
      };
    },
  };
}
