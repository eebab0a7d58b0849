/**
 * Implements {@link Cluster} on every broker. Reads use the local image, and changes are forwarded to the controller.
 *
 * Success means that every live broker has applied the change and that new partitions have leaders, so the client can
 * use any broker next. A timeout gives REQUEST_TIMED_OUT (may still take effect) or NOT_CONTROLLER (nothing written).
 */

import { ZERO_UUID } from '../../../kafka-protocol/byte-reader.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import type { RaftGroups } from '../../../raft/raft-group.ts';
import { type BrokerId, type GroupId, METADATA_GROUP_ID } from '../../../std/brands.ts';
import type { Clock, Random, Timers } from '../../../std/environment.ts';
import { definePeerService, json } from '../../calls/peer-service.ts';
import type { LimitMeter } from '../../limits/limit-meter.ts';
import type { PartitionLog } from '../../partition/partition-log.ts';
import { type Authorizer, NO_AUTHORIZER } from '../../security/authorizer.ts';
import type { ClientQuotas } from '../../security/client-quotas.ts';
import type { NewPartitions } from '../changes/create-partitions.ts';
import { type BrokerAddress, type Changed, type ChangeOptions, type Cluster, canElect } from '../cluster.ts';
import { BrokerRoutes } from '../membership/broker-routes.ts';
import { hasLiveQuorum } from '../membership/election-advice.ts';
import { LeaderHistory } from '../membership/leader-history.ts';
import type { MetadataImage, PartitionPlacement, TopicImage } from '../metadata/metadata-image.ts';
import type { MetadataState } from '../metadata/metadata-state.ts';
import type { MetadataStateMachine } from '../metadata/metadata-state-machine.ts';
import { newTopicId } from '../metadata/topic-name.ts';
import type { PartitionRegistry } from '../partition-registry.ts';
import { TopicList } from '../topic-list.ts';
import { ChangeClient, type Executed } from './change-client.ts';
import { ChangeExecutor, type ClusterDefaults, type JudgeStore } from './change-executor.ts';
import type { Outcome } from './change-outcomes.ts';
import { OK, refuse } from './change-outcomes.ts';
import type { ConfigChange, NewTopic, NewTopicOutcome } from './change-requests.ts';
import { ConditionWaiters } from './condition-waiters.ts';
import type { ChangeKind, ChangeOf } from './metadata-change.ts';
import { ProducerIdAllocator } from './producer-id-allocator.ts';

/** Caps the client's timeout. */
const TIMEOUT_MAX_MS = 300_000;
const REPEAT_PAUSE_MS = 50;
const CATCH_UP_ATTEMPT_MS = 2_000;
/** How long a starting broker waits for a link to a possible leader, and then for an election. */
const LEADER_WAIT_MS = { link: 1_000, election: 3_000 };

export interface ClusterControllerOptions {
  readonly brokerId: BrokerId;
  readonly raft: RaftGroups;
  readonly stateMachine: MetadataStateMachine;
  readonly registry: PartitionRegistry;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly defaults: ClusterDefaults;
  readonly judgeStore?: JudgeStore | undefined;
  /** Authorizes forwarded changes. Without it, everything is allowed. */
  readonly authorizer?: Authorizer | undefined;
  readonly quotas?: ClientQuotas | undefined;
  /** Delays a deletion until it resolves. Must leave part of the timeout for the deletion itself. */
  beforeDeletion?(topicIds: readonly string[], timeoutMs: number): Promise<void>;
}

/** Changes that can revoke a credential or a permission. */
const REVOKING: ReadonlySet<ChangeKind> = new Set(['alterScramCredentials', 'createAcls', 'deleteAcls']);

export const AWAIT_APPLIED = definePeerService({
  name: 'metadata.awaitApplied',
  request: json<AwaitRequest>(),
  response: json<{ isMet: boolean }>(),
});

interface AwaitRequest {
  readonly index: number;
  /** Topics whose partitions must have a leader that is ready. */
  readonly topicIds: readonly string[];
  readonly timeoutMs: number;
}

export class ClusterController implements Cluster {
  readonly brokerId: BrokerId;
  /** For the broker's own changes: registration, removals, reassignment and cluster time. */
  readonly changes: ChangeClient;
  readonly routes: BrokerRoutes;
  readonly leaderHistory: LeaderHistory;
  readonly limits: readonly LimitMeter[];
  readonly #options: ClusterControllerOptions;
  readonly #waiters: ConditionWaiters;
  readonly #producerIds: ProducerIdAllocator;
  #topicList: TopicList;
  #isStarted = false;
  #hasCaughtUp = false;

  constructor(options: ClusterControllerOptions) {
    this.#options = options;
    this.brokerId = options.brokerId;
    const { brokerId, raft, stateMachine, registry, clock, timers, random, defaults } = options;
    this.#waiters = new ConditionWaiters(timers);
    this.routes = new BrokerRoutes(options);
    this.leaderHistory = new LeaderHistory({ cluster: this, raft, clock });
    const executor = new ChangeExecutor({
      brokerId,
      raft,
      stateMachine,
      clock,
      random,
      defaults,
      judgeStore: options.judgeStore,
      authorizer: options.authorizer ?? NO_AUTHORIZER,
      quotas: options.quotas,
      liveBrokers: () =>
        this.liveBrokers().map((id) => ({ brokerId: id, rack: stateMachine.image.brokers.get(id)?.rack ?? null })),
    });
    this.limits = executor.limits;
    this.changes = new ChangeClient({
      brokerId,
      raft,
      stateMachine,
      executor,
      waiters: this.#waiters,
      clock,
      timers,
    });
    this.#producerIds = new ProducerIdAllocator(this.changes, this.#waiters);
    this.#topicList = this.#newTopicList();
    // Reconcile first, so that waiters find the new partitions.
    stateMachine.onImageChanged((image) => {
      if (this.#isStarted) registry.reconcile(image);
      this.#topicList.follow(image);
      this.#waiters.check();
    });
    stateMachine.leadershipChanged = () => this.#waiters.check();
    this.routes.onLeadersChanged(() => {
      this.#topicList.noteFinished();
      this.#waiters.check();
    });
    raft.onBrokerLivenessChanged(() => this.#waiters.check());
    raft.onBrokerStalled(() => this.#waiters.check());
    AWAIT_APPLIED.serve(raft, async ({ index, topicIds, timeoutMs }) => ({
      isMet: await this.#awaitHere(index, topicIds, Math.min(timeoutMs, TIMEOUT_MAX_MS)),
    }));
  }

  /** Opens the local partitions and starts following the image. Call after the local replicas are recovered. */
  start(): void {
    this.#isStarted = true;
    this.routes.start();
    this.#options.registry.reconcile(this.image);
    this.#topicList = this.#newTopicList();
  }

  /** One attempt to reach {@link hasCaughtUp}. */
  async catchUp(): Promise<void> {
    // A new broker starts listening before it is registered, and clients fail on a broker list without it.
    const mayServe = (): boolean => this.image.brokers.has(this.brokerId) && !this.#options.stateMachine.isBelowFloor;
    if (!(await this.#waiters.until(mayServe, CATCH_UP_ATTEMPT_MS)) || !(await this.refresh(CATCH_UP_ATTEMPT_MS)))
      return;
    await this.#awaitLeaders(() => true, LEADER_WAIT_MS.link);
    await this.awaitElections(LEADER_WAIT_MS.election);
    // Partitions that were added while this broker was offline are not being created, and must not be hidden.
    this.#topicList = this.#newTopicList();
    this.#hasCaughtUp = true;
  }

  /** Waits until this broker knows a leader of each partition that can elect one. */
  async awaitElections(timeoutMs: number): Promise<void> {
    await this.#awaitLeaders((placement) => canElect(this.routes, placement), timeoutMs);
  }

  get hasCaughtUp(): boolean {
    return this.#hasCaughtUp;
  }

  get image(): MetadataState {
    return this.#options.stateMachine.image;
  }

  listedTopics(): readonly TopicImage[] {
    return this.#topicList.topics();
  }

  get controllerId(): BrokerId | undefined {
    return this.changes.leader;
  }

  get isInMinority(): boolean {
    const membership = this.#options.raft.get(METADATA_GROUP_ID)?.membership;
    return membership !== undefined && !hasLiveQuorum(membership, (broker) => this.routes.isReachable(broker));
  }

  get mayBeIsolated(): boolean {
    const { raft } = this.#options;
    const mayWork = (broker: BrokerId): boolean => broker !== this.brokerId && !raft.isBrokerDown(broker);
    return this.isInMinority && hasLiveQuorum(raft.get(METADATA_GROUP_ID)!.membership, mayWork);
  }

  addressOf(broker: BrokerId, listener: string): BrokerAddress | undefined {
    const registration = this.image.brokers.get(broker);
    if (registration === undefined) return undefined;
    const { rack } = registration;
    const addresses = this.routes.clientAddressesOf(broker);
    // A broker that has not connected since this one started has announced no addresses.
    const address = addresses === undefined ? registration : addresses.find(({ name }) => name === listener);
    return address === undefined ? undefined : { host: address.host, port: address.port, rack };
  }

  liveBrokers(): readonly BrokerId[] {
    return [...this.image.brokers.keys()].filter((id) => this.#isLive(id)).sort((a, b) => a - b);
  }

  isDegraded(broker: BrokerId): boolean {
    return this.#options.raft.isBrokerDegraded(broker);
  }

  partition(topic: string, partition: number): PartitionLog | undefined {
    return this.#options.registry.get(topic, partition);
  }

  partitionByGroup(groupId: GroupId): PartitionLog | undefined {
    return this.#options.registry.byGroup(groupId);
  }

  partitions(): Iterable<PartitionLog> {
    return this.#options.registry.all();
  }

  onImageChanged(listener: (image: MetadataImage) => void): () => void {
    return this.#options.stateMachine.onImageChanged(listener);
  }

  async createTopics(
    topics: readonly NewTopic[],
    options: ChangeOptions & { validateOnly: boolean; internal?: boolean },
  ): Promise<readonly NewTopicOutcome[]> {
    const endMs = this.#endMs(options.timeoutMs);
    // Ids are chosen here, so that a retry recognizes the topics of an earlier attempt.
    const named = topics.map((topic) => ({ ...topic, topicId: newTopicId(this.#options.random) }));
    const executed = await this.changes.execute<'createTopics'>(
      {
        kind: 'createTopics',
        topics: named,
        validateOnly: options.validateOnly,
        isInternal: options.internal ?? false,
      },
      this.#leftMs(endMs),
      options,
    );
    if (executed.kind === 'timedOut') {
      const outcome = timedOutOutcome(executed);
      return topics.map(({ name }) => ({
        ...outcome,
        name,
        topicId: ZERO_UUID,
        partitionCount: -1,
        replicationFactor: -1,
      }));
    }
    const outcomes = executed.result.map((outcome) => ({ ...outcome, waitMs: executed.waitMs }));
    const created = outcomes.filter((outcome) => outcome.errorCode === ErrorCode.NONE).map(({ topicId }) => topicId);
    if (options.validateOnly || created.length === 0) return outcomes;
    if (await this.#awaitEverywhere(executed.index, created, endMs)) return outcomes;
    return outcomes.map((outcome) => notEverywhere(outcome));
  }

  async deleteTopics(
    topics: readonly { name: string | null; topicId: string }[],
    options: ChangeOptions,
  ): Promise<readonly (Outcome & { name: string | null; topicId: string })[]> {
    const endMs = this.#endMs(options.timeoutMs);
    // Resolve names to ids, so that a retry cannot delete a recreated topic.
    if (topics.some(({ name }) => name !== null) && !(await this.refresh(this.#leftMs(endMs)))) {
      const outcome = timedOutOutcome({ kind: 'timedOut', maybe: false, reason: 'The cluster has no controller' });
      return topics.map((topic) => ({ ...topic, ...outcome }));
    }
    const resolved = topics.map(({ name, topicId }) => {
      const topic = name === null ? this.image.topicById(topicId) : this.image.topics.get(name);
      if (topic !== undefined) return { name: topic.name, topicId: topic.topicId };
      return { name, topicId: name === null ? topicId : undefined };
    });
    const topicIds = resolved.flatMap(({ topicId }) => topicId ?? []);
    const unknownName: Outcome = {
      errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
      errorMessage: 'This server does not host this topic-partition.',
    };
    let outcomes: Outcome[] = [];
    if (topicIds.length > 0) {
      await this.#options.beforeDeletion?.(topicIds, this.#leftMs(endMs));
      const executed = await this.changes.execute<'deleteTopics'>(
        { kind: 'deleteTopics', topicIds },
        this.#leftMs(endMs),
        options,
      );
      if (executed.kind === 'timedOut') outcomes = topicIds.map(() => timedOutOutcome(executed));
      else {
        const applied = await this.#effectiveEverywhere(executed.result, executed.index, [], endMs);
        outcomes = applied.map((outcome) => ({ ...outcome, waitMs: executed.waitMs }));
      }
    }
    let next = 0;
    return resolved.map(({ name, topicId }, position) => {
      if (topicId === undefined) return { ...unknownName, name, topicId: ZERO_UUID };
      const outcome = outcomes[next++] ?? unknownName;
      // The topic was deleted concurrently.
      const isGone = outcome.errorCode === ErrorCode.UNKNOWN_TOPIC_ID && topics[position]?.name !== null;
      return { ...(isGone ? unknownName : outcome), name, topicId };
    });
  }

  async createPartitions(
    topics: readonly NewPartitions[],
    options: ChangeOptions & { validateOnly: boolean },
  ): Promise<readonly (Outcome & { name: string })[]> {
    const endMs = this.#endMs(options.timeoutMs);
    const executed = await this.changes.execute<'createPartitions'>(
      { kind: 'createPartitions', topics, validateOnly: options.validateOnly },
      this.#leftMs(endMs),
      options,
    );
    let outcomes: readonly Outcome[];
    if (executed.kind === 'timedOut') outcomes = topics.map(() => timedOutOutcome(executed));
    else if (options.validateOnly) outcomes = executed.result;
    else {
      await this.#awaitHere(executed.index, [], this.#leftMs(endMs));
      const topicIds = topics.flatMap(({ name }, position) =>
        executed.result[position]?.errorCode === ErrorCode.NONE ? (this.image.topics.get(name)?.topicId ?? []) : [],
      );
      const applied = await this.#effectiveEverywhere(executed.result, executed.index, topicIds, endMs);
      outcomes = applied.map((outcome) => ({ ...outcome, waitMs: executed.waitMs }));
    }
    return topics.map(({ name }, position) => ({ ...(outcomes[position] as Outcome), name }));
  }

  async alterConfigs(
    changes: readonly ConfigChange[],
    options: ChangeOptions & { validateOnly: boolean },
  ): Promise<readonly Outcome[]> {
    const endMs = this.#endMs(options.timeoutMs);
    const executed = await this.changes.execute<'alterConfigs'>(
      { kind: 'alterConfigs', changes, validateOnly: options.validateOnly },
      this.#leftMs(endMs),
      options,
    );
    if (executed.kind === 'timedOut') return changes.map(() => timedOutOutcome(executed));
    if (options.validateOnly) return executed.result;
    return this.#effectiveEverywhere(executed.result, executed.index, [], endMs);
  }

  raiseFeatureLevel(level: number, options: ChangeOptions & { validateOnly: boolean }): Promise<Outcome> {
    return this.#changeBrokers({ kind: 'raiseFeatureLevel', level, validateOnly: options.validateOnly }, options);
  }

  unregisterBroker(broker: BrokerId, options: ChangeOptions): Promise<Outcome> {
    return this.#changeBrokers({ kind: 'unregisterBroker', brokerId: broker }, options);
  }

  async change<Kind extends ChangeKind>(
    change: ChangeOf<Kind>,
    { timeoutMs, asker }: ChangeOptions,
  ): Promise<Changed<Kind>> {
    const endMs = this.#endMs(timeoutMs);
    const executed = await this.changes.execute<Kind>(change, this.#leftMs(endMs), { asker });
    if (executed.kind === 'timedOut') return { kind: 'failed', outcome: timedOutOutcome(executed) };
    const isApplied = await this.#awaitEverywhere(executed.index, [], endMs, REVOKING.has(change.kind));
    if (isApplied) return { kind: 'done', result: executed.result };
    return { kind: 'failed', outcome: notEverywhere(OK) };
  }

  async #changeBrokers(
    change: ChangeOf<'raiseFeatureLevel' | 'unregisterBroker'>,
    { timeoutMs, asker }: ChangeOptions,
  ): Promise<Outcome> {
    const endMs = this.#endMs(timeoutMs);
    const executed = await this.changes.execute<typeof change.kind>(change, this.#leftMs(endMs), { asker });
    if (executed.kind === 'timedOut') return timedOutOutcome(executed);
    const [outcome] = await this.#effectiveEverywhere([executed.result], executed.index, [], endMs);
    return outcome!;
  }

  allocateProducerId(timeoutMs: number): Promise<{ errorCode: ErrorCode; producerId: number }> {
    return this.#producerIds.allocate(timeoutMs);
  }

  async refresh(timeoutMs: number): Promise<boolean> {
    const endMs = this.#endMs(timeoutMs);
    const index = await this.changes.readIndex(this.#leftMs(endMs));
    return index !== undefined && (await this.#awaitHere(index, [], this.#leftMs(endMs)));
  }

  close(): void {
    this.routes.stop();
    this.#waiters.close();
  }

  async #effectiveEverywhere(
    outcomes: readonly Outcome[],
    index: number,
    topicIds: readonly string[],
    endMs: number,
  ): Promise<readonly Outcome[]> {
    if (outcomes.every((outcome) => outcome.errorCode !== ErrorCode.NONE)) return outcomes;
    if (await this.#awaitEverywhere(index, topicIds, endMs)) return outcomes;
    return outcomes.map((outcome) => notEverywhere(outcome));
  }

  /**
   * True once every live broker has applied `index` and knows a ready leader of each partition of the topics.
   * A broker with a stalled disk applies nothing. It still serves clients, so only a revocation waits for it.
   */
  async #awaitEverywhere(
    index: number,
    topicIds: readonly string[],
    endMs: number,
    isRevoking = false,
  ): Promise<boolean> {
    const { raft } = this.#options;
    const isExcused = (id: BrokerId): boolean => !this.#isLive(id) || (!isRevoking && raft.isBrokerStalled(id));
    const others = this.liveBrokers().filter((id) => id !== this.brokerId && !isExcused(id));
    const answers = await Promise.all([
      this.#awaitHere(index, topicIds, this.#leftMs(endMs)),
      ...others.map((id) => this.#awaitAt(id, { index, topicIds }, endMs, () => isExcused(id))),
    ]);
    return answers.every(Boolean);
  }

  /** Also true if the broker is excused meanwhile. A dead broker catches up before it serves again. */
  async #awaitAt(
    broker: BrokerId,
    awaited: Omit<AwaitRequest, 'timeoutMs'>,
    endMs: number,
    isExcused: () => boolean,
  ): Promise<boolean> {
    for (;;) {
      const timeoutMs = this.#leftMs(endMs);
      let answer: boolean | undefined;
      AWAIT_APPLIED.call(this.#options.raft, broker, { ...awaited, timeoutMs }, timeoutMs).then(
        ({ isMet }) => {
          answer = isMet;
          this.#waiters.check();
        },
        // A broken link or a timeout is handled below.
        () => {
          answer = false;
          this.#waiters.check();
        },
      );
      await this.#waiters.until(() => answer !== undefined || isExcused(), timeoutMs);
      if (answer === true || isExcused()) return true;
      if (this.#leftMs(endMs) <= 0) return false;
      await this.#waiters.until(isExcused, Math.min(REPEAT_PAUSE_MS, this.#leftMs(endMs)));
    }
  }

  #awaitHere(index: number, topicIds: readonly string[], timeoutMs: number): Promise<boolean> {
    let leaderless: GroupId[] | undefined;
    return this.#waiters.until(() => {
      if (this.image.appliedIndex < index) return false;
      leaderless ??= topicIds.flatMap(
        (topicId) => this.image.topicById(topicId)?.partitions.map((partition) => partition.groupId) ?? [],
      );
      leaderless = leaderless.filter((groupId) => !this.#hasReadyLeader(groupId));
      return leaderless.length === 0;
    }, timeoutMs);
  }

  #awaitLeaders(isAwaited: (placement: PartitionPlacement) => boolean, timeoutMs: number): Promise<boolean> {
    const { restoredTopics, topics } = this.image;
    let leaderless = [...topics.values()]
      .filter(({ topicId }) => restoredTopics.get(topicId)?.isComplete !== false)
      .flatMap(({ partitions }) => partitions);
    return this.#waiters.until(() => {
      leaderless = leaderless.filter(({ groupId }) => this.routes.leaderOf(groupId) === undefined);
      return !leaderless.some(isAwaited);
    }, timeoutMs);
  }

  /** Treats the topics in the current image as fully created. */
  #newTopicList(): TopicList {
    return new TopicList(this.image, this.#options.clock, (groupId) => this.#hasReadyLeader(groupId));
  }

  #hasReadyLeader(groupId: GroupId): boolean {
    const { raft } = this.#options;
    const group = raft.get(groupId);
    if (group?.role === 'leader') return group.isReady;
    return this.routes.leaderOf(groupId)?.ready ?? false;
  }

  #isLive(broker: BrokerId): boolean {
    return broker === this.brokerId || this.#options.raft.isBrokerLive(broker);
  }

  #endMs(timeoutMs: number): number {
    return this.#options.clock.monotonicMs() + Math.min(Math.max(timeoutMs, 0), TIMEOUT_MAX_MS);
  }

  #leftMs(endMs: number): number {
    return Math.max(0, endMs - this.#options.clock.monotonicMs());
  }
}

function timedOutOutcome<Kind extends ChangeKind>(executed: Extract<Executed<Kind>, { kind: 'timedOut' }>): Outcome {
  const { waitMs } = executed;
  if (waitMs !== undefined) return { ...refuse(ErrorCode.THROTTLING_QUOTA_EXCEEDED, executed.reason), waitMs };
  const errorCode = executed.maybe ? ErrorCode.REQUEST_TIMED_OUT : ErrorCode.NOT_CONTROLLER;
  return { errorCode, errorMessage: executed.reason };
}

function notEverywhere<T extends Outcome>(outcome: T): T {
  if (outcome.errorCode !== ErrorCode.NONE) return outcome;
  return {
    ...outcome,
    errorCode: ErrorCode.REQUEST_TIMED_OUT,
    errorMessage: 'The change is committed, but not all brokers and partitions confirmed it in time.',
  };
}
