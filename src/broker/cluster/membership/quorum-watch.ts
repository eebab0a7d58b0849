/**
 * Logs once when local replicas lose their quorum and once when it returns, so that the log of the last running broker
 * explains why nothing is acknowledged.
 */
import type { RaftGroup, RaftGroups } from '../../../raft/raft-group.ts';
import { BackgroundTask } from '../../../std/background-task.ts';
import { type BrokerId, type GroupId, METADATA_GROUP_ID } from '../../../std/brands.ts';
import type { Clock, Timers } from '../../../std/environment.ts';
import type { Log } from '../../../std/log.ts';
import type { PartitionLog } from '../../partition/partition-log.ts';
import { electionAdvice } from './election-advice.ts';

const INTERVAL_MS = 1_000;
/** An election takes much less. */
const LEADERLESS_WARN_MS = 5_000;
const PARTITIONS_NAMED_MAX = 10;

export interface QuorumWatchOptions {
  readonly brokerId: BrokerId;
  readonly raft: Pick<RaftGroups, 'get' | 'leaderOf' | 'isBrokerLive'>;
  /** The local replicas. */
  readonly partitions: () => Iterable<Pick<PartitionLog, 'group' | 'groupId' | 'topic' | 'partition'>>;
  /** Groups that lost their majority for good. */
  readonly lostGroups: () => ReadonlySet<GroupId>;
  readonly retiredStores: () => ReadonlySet<string>;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Log;
  fail(error: unknown): void;
}

/** `cluster`: no controller. `partitions`: some have no leader. `lost`: some have lost their majority permanently. */
type Outage = 'cluster' | 'partitions' | 'lost';

export class QuorumWatch {
  readonly task: BackgroundTask;
  readonly #options: QuorumWatchOptions;
  #outage: Outage | undefined;
  #sinceMs = 0;
  #said: Outage | undefined;

  constructor(options: QuorumWatchOptions) {
    this.#options = options;
    this.task = new BackgroundTask({
      timers: options.timers,
      intervalMs: INTERVAL_MS,
      run: () => Promise.resolve(this.#poll()),
      fail: (error) => options.fail(error),
    });
  }

  #poll(): void {
    const { raft, partitions, lostGroups, clock, log } = this.#options;
    const held = [...partitions()];
    const leaderless = held.filter(({ groupId }) => raft.leaderOf(groupId) === undefined);
    const metadata = raft.get(METADATA_GROUP_ID);
    const isClusterDown = metadata !== undefined && raft.leaderOf(METADATA_GROUP_ID) === undefined;
    const nowMs = clock.monotonicMs();
    const lostIds = leaderless.length > 0 ? lostGroups() : undefined;
    const lost = leaderless.find(({ groupId }) => lostIds?.has(groupId));
    const kind = lost === undefined ? 'partitions' : 'lost';
    const outage = isClusterDown ? 'cluster' : leaderless.length > 0 ? kind : undefined;
    if (outage !== this.#outage) {
      this.#outage = outage;
      this.#sinceMs = nowMs;
    }
    if (outage === this.#said || (outage !== undefined && nowMs - this.#sinceMs < LEADERLESS_WARN_MS)) return;
    this.#said = outage;
    if (outage === undefined) {
      log.info({}, 'The quorum is back: the cluster has a controller and all local partitions have a leader');
      return;
    }
    const names = leaderless.slice(0, PARTITIONS_NAMED_MAX).map(({ topic, partition }) => `${topic}-${partition}`);
    const standstill = `${leaderless.length} of ${held.length} local partitions have no leader and accept no records`;
    const warn = (message: string): void => log.warn({ leaderless: leaderless.length, partitions: names }, message);
    if (isClusterDown) warn(`The cluster has no controller: ${this.#electionAdvice(metadata)}. ${standstill}`);
    else if (lost === undefined) warn(`${standstill}. For ${names[0]}, ${this.#electionAdvice(leaderless[0]!.group)}`);
    else warn(`${standstill}. ${lost.topic}-${lost.partition} has permanently lost its majority: run flotilla recover`);
  }

  #electionAdvice({ membership }: RaftGroup): string {
    const { brokerId, raft, retiredStores } = this.#options;
    return electionAdvice(membership, (broker) => broker === brokerId || raft.isBrokerLive(broker), retiredStores());
  }
}
