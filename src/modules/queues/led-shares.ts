/** The share groups of the partitions that this broker leads. */

import type { Cluster } from '../../broker/cluster/cluster.ts';
import type { MetadataImage } from '../../broker/cluster/metadata/metadata-image.ts';
import type { BrokerConfig } from '../../broker/config/broker-config.ts';
import {
  type ResolveShareConfigs,
  type ShareConfigs,
  shareConfigsResolver,
  WAITING_RECORDS_MAX,
} from '../../broker/config/share-configs.ts';
import { confirmed, ledPartition } from '../../broker/handlers/partition-access.ts';
import { fullest, LimitMeter } from '../../broker/limits/limit-meter.ts';
import { Partition } from '../../broker/partition/partition.ts';
import type { PartitionLog } from '../../broker/partition/partition-log.ts';
import type { DelayBlock } from '../../broker/partition/shares/delay-block.ts';
import { SHARE_GROUPS_PER_PARTITION_MAX } from '../../broker/partition/shares/partition-shares.ts';
import type { ShareState } from '../../broker/partition/shares/share-state.ts';
import { shortened } from '../../broker/security/shortened.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import type { BrokerId } from '../../std/brands.ts';
import type { DueTimes } from '../../std/due-time.ts';
import type { Clock, Timers } from '../../std/environment.ts';
import { LEVEL } from '../../std/feature-level.ts';
import type { Log } from '../../std/log.ts';
import { sleep } from '../../std/sleep.ts';
import type { WorkBudgets } from '../../std/work-budgets.ts';
import type { ShareOffsetsRequest, ShareResult, ShareTarget } from '../groups/share/share-calls.ts';
import { SHARE_CALL_TIMEOUT_MS } from '../groups/share/share-calls.ts';
import { WindowBudget } from './batch-source.ts';
import { waitingMs } from './health/job-ages.ts';
import { dueMsIn } from './jobs/job-status.ts';
import { LedPermits } from './limits/led-permits.ts';
import { RECORD_LOCKS, SHARE_GROUPS, WAITING_RECORDS } from './queue-limits.ts';
import { SharePartition } from './share-partition.ts';
import { groupUsage, lockUsage, waitingUsage } from './share-usage.ts';
import { changeShare, startForWorkers, startShare } from './start-share.ts';
import { TraitProposer } from './trait-proposer.ts';
import { WaitingFetches } from './waiting-fetches.ts';

const START_RETRY_MS = 200;
const RECOUNT_MS = 100;
/** A job that is read ahead takes up to 300 bytes, so the partitions share a limit. */
const LOOKAHEAD = { broker: 250_000, min: 250 };

export interface LedSharesOptions {
  readonly cluster: Cluster;
  readonly config: BrokerConfig;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly stampMs: () => number;
  readonly dueTimes: DueTimes;
  readonly budgets: WorkBudgets;
  readonly log: Log;
  readonly jobClockMs: () => number;
  readonly coordinatorOf: (groupId: string) => BrokerId | undefined;
  readonly onDeadRecords: (share: SharePartition) => void;
  readonly fail: (error: unknown) => void;
}

interface Running {
  readonly share: SharePartition;
  readonly unsubscribe: () => void;
}

export class LedShares {
  readonly budget = new WindowBudget();
  readonly fetches: WaitingFetches;
  readonly permits: LedPermits;
  readonly limits: readonly LimitMeter[];
  readonly #groupMeter: LimitMeter;
  readonly #options: LedSharesOptions;
  readonly #running = new Map<ShareState, Running>();
  /** Those with a scheduler, which divide the lookahead among them. */
  readonly #schedulers = new Set<Running>();
  readonly #starting = new Set<string>();
  /** The groups that start again once their earlier proposals have ended. */
  readonly #restarting = new Map<ShareState | undefined, Promise<SharePartition | undefined>>();
  readonly #resolveConfigs: ResolveShareConfigs;
  /** The records of all partitions that wait for another attempt, a dead letter or their key. */
  #waiting = { count: 0, countedMs: Number.NEGATIVE_INFINITY };
  #blockMismatches = 0;
  #isStopped = false;

  constructor(options: LedSharesOptions) {
    this.#options = options;
    this.fetches = new WaitingFetches(options.timers);
    this.permits = new LedPermits({ ...options, fetches: this.fetches });
    this.#resolveConfigs = shareConfigsResolver(options.config);
    this.#groupMeter = new LimitMeter(SHARE_GROUPS, options.clock, () => groupUsage(this.all()));
    this.limits = [
      this.#groupMeter,
      new LimitMeter(RECORD_LOCKS, options.clock, () => fullest(this.all().map(lockUsage))),
      new LimitMeter(WAITING_RECORDS, options.clock, () => fullest(this.all().map(waitingUsage))),
    ];
  }

  /** How often a block of delayed jobs has differed from the log without a reason. */
  get blockMismatches(): number {
    return this.#blockMismatches;
  }

  get configuredWaitingMax(): number {
    return this.#options.config['group.share.partition.max.waiting.records'];
  }

  /** Dead letters, metrics and findings must not wait for a member's fetch. */
  resume(log: PartitionLog | undefined): void {
    if (log instanceof Partition) for (const groupId of log.shares.keys()) this.find(log, groupId);
  }

  stop(): void {
    this.#isStopped = true;
    for (const running of this.#running.values()) this.#close(running);
  }

  all(): SharePartition[] {
    return Array.from(this.#running.values(), ({ share }) => share).filter(({ host }) => host.isCurrent());
  }

  ofGroup(groupId: string): SharePartition[] {
    return this.all().filter(({ host }) => host.groupId === groupId);
  }

  configsOf(groupId: string): ShareConfigs {
    return this.#resolveConfigs(this.#options.cluster.image.groupConfigs.get(groupId));
  }

  /** When a job that no group has reached is due. Undefined if it is due already. */
  dueMsIfAhead(log: Partition, offset: number, runAtMs: number | undefined): number | undefined {
    const dueMsOf = this.#options.dueTimes(log.topicId, log.partition);
    return dueMsIn({ ...this.#options, log, dueMsOf }, offset, runAtMs);
  }

  /** Lets the end of a pause and new limits take effect, in the groups whose configs differ from the `earlier` ones. */
  didChangeConfigs(earlier: MetadataImage['groupConfigs']): void {
    const { groupConfigs } = this.#options.cluster.image;
    for (const { host } of this.all())
      if (groupConfigs.get(host.groupId) !== earlier.get(host.groupId)) this.find(host.log, host.groupId)?.review();
  }

  /** The partition, if this broker leads it. It need not be ready. */
  partitionOf({ topicId, partition }: ShareTarget): Partition | ErrorCode {
    const { cluster } = this.#options;
    const access = ledPartition(cluster, cluster.image.topicById(topicId), partition, -1);
    if (access.kind === 'error') return access.errorCode;
    return access.log instanceof Partition ? access.log : ErrorCode.NOT_LEADER_OR_FOLLOWER;
  }

  /** Undefined until the leader is ready and the group has started in the partition. */
  find(log: Partition, groupId: string): SharePartition | undefined {
    const state = log.shares.get(groupId);
    if (state === undefined || !log.isReady || this.#isStopped || this.#restarting.has(state)) return undefined;
    const known = this.#running.get(state);
    if (known?.share.host.isCurrent()) return this.#adapt(known);
    if (known !== undefined) this.#close(known);
    return this.#run(log, groupId, state);
  }

  /** Starts the group in the background. Returns false if the partition has no room for another group. */
  start(log: Partition, groupId: string): boolean {
    const { cluster, coordinatorOf, stampMs, timers, fail } = this.#options;
    const key = `${log.groupId} ${groupId}`;
    if (!log.isReady || this.#isStopped || this.#starting.has(key) || log.shares.has(groupId)) return true;
    if (log.shares.size >= SHARE_GROUPS_PER_PARTITION_MAX) {
      this.#groupMeter.rejected(`group ${shortened(groupId)}`);
      return false;
    }
    this.#starting.add(key);
    const configs = (): ShareConfigs => this.configsOf(groupId);
    startShare(log, groupId, { cluster, coordinator: coordinatorOf(groupId), configs, nowMs: stampMs() })
      .then(async (isStarted) => {
        if (!isStarted) await sleep(timers, START_RETRY_MS);
        this.#starting.delete(key);
        if (this.find(log, groupId) === undefined) this.fetches.wake(log, groupId);
      })
      .catch(fail);
    return true;
  }

  /** Serves the group's coordinator. */
  async administer({ action, groupId, failuresMax }: ShareOffsetsRequest, target: ShareTarget): Promise<ShareResult> {
    const log = this.partitionOf(target);
    if (typeof log === 'number' || !(await confirmed(log))) return { errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER };
    let errorCode: ErrorCode = ErrorCode.NONE;
    if (action === 'keep') errorCode = await startForWorkers(log, groupId);
    else if (action !== 'describe')
      errorCode = await changeShare(log, { kind: action, groupId, offset: target.offset ?? 0 });
    if (!log.isReady || this.#isStopped) return { errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER };
    const share = this.find(log, groupId) ?? (await this.#restarting.get(log.shares.get(groupId)));
    if (share === undefined && log.shares.has(groupId)) return { errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER };
    return {
      errorCode,
      progress: share?.progress(),
      ...(share?.health.dying && { isDying: true }),
      ...(share?.health.failing && { isFailing: true }),
      ...(share?.host.state.traits.hasWorkers && { hasWorkers: true }),
      ...(share?.permits.heldBy && { heldBy: share.permits.heldBy }),
      ...(share?.scheduler?.mode.hasDelays && { waitingMs: Math.round(waitingMs(share)) }),
      ...(share && failuresMax && { failures: share.health.failures.all.slice(0, failuresMax) }),
    };
  }

  #run(log: Partition, groupId: string, state: ShareState): SharePartition {
    const { clock, timers, stampMs, jobClockMs, dueTimes, budgets, onDeadRecords, fail } = this.#options;
    const term = log.leaderEpoch;
    const isCurrent = (): boolean =>
      this.#running.get(state) === running &&
      log.isReady &&
      log.leaderEpoch === term &&
      log.shares.get(groupId) === state;
    const traits = new TraitProposer(() => this.find(log, groupId));
    const share: SharePartition = new SharePartition({
      groupId,
      log,
      state,
      clock,
      timers,
      stampMs,
      jobClockMs,
      isCurrent,
      fail,
      budget: this.budget,
      budgets,
      dueMsOf: dueTimes(log.topicId, log.partition),
      restart: () => this.#restart(running),
      waitingMax: () => this.#waitingMaxOf(share),
      lookahead: () =>
        Math.min(Math.max(Math.ceil(LOOKAHEAD.broker / this.#schedulers.size), LOOKAHEAD.min), budgets.jobsReadAhead),
      addTrait: (trait) => {
        if (this.#options.cluster.image.featureLevel >= LEVEL.keptJobs) traits.add(share.host, trait);
      },
      configs: () => this.configsOf(groupId),
      metadataIndex: () => this.#options.cluster.image.appliedIndex,
      wake: (available) => this.fetches.wake(log, groupId, available),
      reviewPermits: () => this.permits.review(share),
      onBlockMismatch: (block, found) => this.#reportMismatch(share, block, found),
      onDeadRecords: () => onDeadRecords(share),
    });
    const running: Running = {
      share,
      unsubscribe: log.onChange(() => (isCurrent() ? this.find(log, groupId)?.review() : this.#close(running))),
    };
    this.#running.set(state, running);
    if (share.scheduler !== undefined) this.#schedulers.add(running);
    share.start();
    this.#confirmConfigs(share).catch(fail);
    return share;
  }

  /** A new leader may have missed the group's configs, and would then deliver aborted records. */
  async #confirmConfigs(share: SharePartition): Promise<void> {
    const { cluster, timers } = this.#options;
    while (share.host.isCurrent()) {
      const isAsRecent = cluster.image.appliedIndex >= share.host.state.metadataIndex;
      if (isAsRecent || (await cluster.refresh(SHARE_CALL_TIMEOUT_MS))) return share.didConfirmConfigs();
      await sleep(timers, START_RETRY_MS);
    }
  }

  #reportMismatch({ host: { groupId: group, log } }: SharePartition, block: DelayBlock, found: number): void {
    const { topic, partition } = log;
    this.#blockMismatches++;
    this.#options.log.error(
      {
        event: 'delayed-jobs-mismatch',
        group,
        topic,
        partition,
        from: block.from,
        to: block.to,
        expected: block.count,
        found,
      },
      'The log does not have the delayed jobs that a share group has counted. The group continues with those in the log',
    );
  }

  #adapt(running: Running): SharePartition | undefined {
    const { share } = running;
    if (!share.newJobs.isOutdated) return share;
    this.#schedulers.add(running);
    return share.adapt() ? share : this.#restart(running);
  }

  #restart(running: Running): undefined {
    const { log, groupId, state } = running.share.host;
    if (this.#running.get(state) !== running) return;
    this.#close(running);
    const restarted = running.share.drained().then(() => {
      this.#restarting.delete(state);
      return this.find(log, groupId);
    });
    this.#restarting.set(state, restarted);
    restarted.catch(this.#options.fail);
  }

  #close(running: Running): void {
    const { log, groupId, state } = running.share.host;
    running.unsubscribe();
    running.share.close();
    if (this.#running.get(state) === running) this.#running.delete(state);
    this.#schedulers.delete(running);
    this.permits.review(running.share);
    this.fetches.wake(log, groupId);
  }

  #waitingMaxOf(share: SharePartition): number {
    const nowMs = this.#options.clock.monotonicMs();
    if (nowMs - this.#waiting.countedMs >= RECOUNT_MS)
      this.#waiting = { count: this.all().reduce((sum, each) => sum + each.heldCount, 0), countedMs: nowMs };
    const room = share.heldCount + WAITING_RECORDS_MAX.broker - this.#waiting.count;
    return Math.min(this.configuredWaitingMax, Math.max(WAITING_RECORDS_MAX.assured, room));
  }
}
