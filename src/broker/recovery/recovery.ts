/**
 * Recovers groups that have permanently lost their majority (docs/recovery.md). The operator's command runs in steps,
 * each planned from a new survey, so it can be interrupted and repeated. The controller recovers a partition
 * automatically if no data can be lost.
 *
 * Lost data directories are retired before any partition gets a leader, or by the first entry of a recovered metadata
 * group. So a lost replica never meets the new history.
 */

import { CommandRefusal } from '../../admin-api/command-refusal.ts';
import {
  type GroupRecovery,
  type Loss,
  type PartitionRecovery,
  RECOVERY,
  type RecoveryPlan,
} from '../../admin-api/recovery.ts';
import { type ServedCommand, type ServeRules, serve } from '../../admin-api/serve.ts';
import { directoryId } from '../../raft/identity/store-claim.ts';
import type { RaftGroups, RecoverableGroups } from '../../raft/raft-group.ts';
import { BackgroundTask } from '../../std/background-task.ts';
import { type BrokerId, METADATA_GROUP_ID } from '../../std/brands.ts';
import type { Clock, Timers } from '../../std/environment.ts';
import type { Log } from '../../std/log.ts';
import { eraOf } from '../../std/term-era.ts';
import { isController } from '../cluster/cluster.ts';
import type { ChangeClient } from '../cluster/controller/change-client.ts';
import { encodeMetadataCommand, type MetadataCommand } from '../cluster/metadata/metadata-command.ts';
import { brokersOf, originOf, type PartitionPlacement, type TopicImage } from '../cluster/metadata/metadata-image.ts';
import type { MetadataStateMachine } from '../cluster/metadata/metadata-state-machine.ts';
import { pausedTopics } from '../cluster/metadata/paused-retention.ts';
import { floorObstacle } from '../cluster/migrations/floor-obstacle.ts';
import { hostsOf } from '../cluster/placement/hosts.ts';
import type { Coordinator } from '../coordinator/coordinator.ts';
import { encodeExtensionHeader } from '../partition/partition-command.ts';
import type { SalvagedReplicas } from '../salvage/salvaged-replicas.ts';
import { expectedReplicas } from './expected-replicas.ts';
import { LONG_PAUSE_MS } from './pause-fence.ts';
import { type GroupPlan, planGroup } from './plan-group.ts';
import { imageAfter } from './replica-extent.ts';
import { ReplicaSurvey, type Survey } from './replica-survey.ts';

const INTERVAL_MS = 2_000;
const TIMEOUT_MS = 10_000;
const ADOPTIONS_PER_STEP = 500;
/** Bounds the eras per placement version: an empty restart needs a new placement, and other recoveries are rare. */
const ERAS_PER_PLACEMENT = 4;

export interface RecoveryOptions {
  readonly brokerId: BrokerId;
  readonly raft: RaftGroups & RecoverableGroups;
  readonly stateMachine: MetadataStateMachine;
  readonly changes: ChangeClient;
  /** recovery.lost.directory.ids, in hex. */
  readonly lostStoreIds: readonly string[];
  readonly salvaged: SalvagedReplicas;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Log;
  reviewSalvage(): Promise<void>;
  coordinatorOf(topic: string): Coordinator | undefined;
  fail(error: unknown): void;
}

interface Leaderless {
  readonly topic: TopicImage;
  readonly placement: PartitionPlacement;
}

interface LostBroker {
  readonly brokerId: BrokerId;
  readonly storeId: string;
}

type PlannedPartition = Leaderless & { readonly plan: GroupPlan };

/** Recovery commands are served by the controller, or by any broker if there is none. */
export function recoveryRules(raft: RaftGroups): ServeRules {
  return {
    isHere: () => raft.leaderOf(METADATA_GROUP_ID) === undefined || isController(raft),
  };
}

export class Recovery {
  readonly task: BackgroundTask;
  readonly #options: RecoveryOptions;
  readonly #survey: ReplicaSurvey;
  readonly #startedMs: number;
  /** Serializes the steps. Two at once could appoint two leaders for an empty partition. */
  #steps: Promise<unknown> = Promise.resolve();
  /** Groups are surveyed only if they were already leaderless at the last check. Most are just in an election. */
  #leaderlessBefore = new Set<number>();

  constructor(options: RecoveryOptions) {
    this.#options = options;
    this.#startedMs = options.clock.monotonicMs();
    this.#survey = new ReplicaSurvey(options.raft, options.salvaged);
    const run = (): Promise<void> => this.#inTurn(() => this.#recoverUnasked());
    this.task = new BackgroundTask({ timers: options.timers, intervalMs: INTERVAL_MS, run, fail: options.fail });
    let retired = options.stateMachine.image.retiredStores;
    options.stateMachine.onImageChanged(({ retiredStores }) => {
      if (retiredStores !== retired) options.raft.dropLinksTo(retiredStores);
      retired = retiredStores;
    });
  }

  commands(): ServedCommand[] {
    const rules = recoveryRules(this.#options.raft);
    const recover = (loss: Loss, isExecuting: boolean): Promise<RecoveryPlan> => {
      const lost = this.#lostStores(loss);
      return this.#inTurn(() => this.#recover(lost, isExecuting, loss.holdsLossy));
    };
    return [
      serve(RECOVERY.plan, (loss) => recover(loss, false), rules),
      serve(RECOVERY.step, (loss) => recover(loss, true), rules),
    ];
  }

  get #hasController(): boolean {
    return this.#options.raft.leaderOf(METADATA_GROUP_ID) !== undefined;
  }

  get #hasLostMetadata(): boolean {
    const report = this.#options.raft.reportReplica(METADATA_GROUP_ID);
    return report?.kind === 'survivor' && !report.survivor.isIntact;
  }

  get #isController(): boolean {
    return isController(this.#options.raft);
  }

  #inTurn<T>(step: () => Promise<T>): Promise<T> {
    const done = this.#steps.then(step);
    this.#steps = done.catch(() => undefined);
    return done;
  }

  /** A plan names brokers but a step names directories, so that a replacement that joined meanwhile is not retired. */
  #lostStores({ brokers = [], directoryIds = [] }: Loss): readonly string[] {
    const registered = [...this.#options.stateMachine.image.brokers.values()];
    const unknown = brokers.find((id) => registered.every((broker) => broker.brokerId !== id));
    if (unknown !== undefined) throw new CommandRefusal(`Broker ${unknown} is not registered in this cluster`);
    const lost = registered.filter(
      (broker) => brokers.includes(broker.brokerId) || directoryIds.includes(directoryId(broker.storeId)),
    );
    return this.#storeIdsOf(lost);
  }

  /** Throws if one of the brokers is running. */
  #storeIdsOf(lost: readonly LostBroker[]): readonly string[] {
    const { raft } = this.#options;
    const running = lost.find(({ brokerId, storeId }) => raft.liveStoreOf(brokerId) === storeId);
    if (running !== undefined) {
      throw new CommandRefusal(
        `Broker ${running.brokerId} is running, so its data directory is not lost. Leave it out of --lost`,
      );
    }
    return lost.map(({ storeId }) => storeId);
  }

  async #recover(lostStoreIds: readonly string[], isExecuting: boolean, holdsLossy = false): Promise<RecoveryPlan> {
    const { stateMachine, raft } = this.#options;
    const { image } = stateMachine;
    const fresh = lostStoreIds.filter((storeId) => !image.retiredStores.has(storeId));
    const isLost = (storeId: string): boolean => image.retiredStores.has(storeId) || fresh.includes(storeId);
    const hasController = this.#hasController;
    const unapplied = hasController ? undefined : raft.unappliedCommands(METADATA_GROUP_ID);
    const leaderless = this.#leaderless(await imageAfter(image, unapplied));
    const survey = await this.#survey.take(
      [METADATA_GROUP_ID, ...leaderless.map(({ placement }) => placement.groupId)],
      { readsLog: true },
    );
    const metadata = hasController ? undefined : this.#planMetadata(survey, isLost);
    const partitions = this.#planPartitions(leaderless, survey, isLost);
    const hasWork = fresh.length > 0 || [metadata, ...partitions.map(({ plan }) => plan)].some(needsAppointment);
    const raisesLevel = hasWork && stateMachine.isBelowFloor;
    const obstacle = raisesLevel ? floorObstacle(stateMachine, raft, this.#options.brokerId) : undefined;
    if (obstacle !== undefined) throw new CommandRefusal(obstacle);
    if (isExecuting && hasWork && this.#areLongOffline(fresh)) {
      if (metadata !== undefined) await this.#recoverMetadata(metadata, fresh);
      else if (fresh.length > 0 || raisesLevel) await this.#retire(fresh);
      else if (this.#isController) {
        const due = partitions.filter(({ topic, plan }) => !holdsLossy || losesNothing(plan) || topic.isInternal);
        await this.#recoverPartitions(
          (await this.#adoptFiles(due, isLost)).filter(({ plan }) => needsAppointment(plan)),
        );
      }
    }
    return {
      lost: [...image.brokers.values()]
        .filter(({ storeId }) => fresh.includes(storeId))
        .map((broker) => ({ broker: broker.brokerId, directoryId: directoryId(broker.storeId) })),
      raisesLevelTo: raisesLevel ? stateMachine.floorLevel : null,
      metadata: metadata === undefined ? null : describeGroup(metadata),
      partitions: partitions.map(describePartition),
      isRetentionPaused: metadata?.action === 'continue' || pausedTopics(image).length > 0,
    };
  }

  /** Returns the partitions that need no adoption any more, with current plans. */
  async #adoptFiles(
    due: readonly PlannedPartition[],
    isLost: (storeId: string) => boolean,
  ): Promise<PlannedPartition[]> {
    const adopting = due.filter(({ plan }) => plan.adoptions.length > 0).slice(0, ADOPTIONS_PER_STEP);
    if (adopting.length === 0) return [...due];
    const best = await this.#survey.adopt(adopting.map(({ plan }) => plan.adoptions[0]!));
    await this.#survey.adopt(
      adopting.flatMap(({ plan: { adoptions } }) => (best.has(adoptions[0]!.replicaId) ? adoptions.slice(1) : [])),
    );
    const survey = await this.#survey.take(
      adopting.map(({ placement }) => placement.groupId),
      { readsLog: true },
    );
    return [...due, ...this.#planPartitions(adopting, survey, isLost)].filter(
      ({ plan }) => plan.adoptions.length === 0,
    );
  }

  #areLongOffline(storeIds: readonly string[]): boolean {
    const { raft, stateMachine, clock } = this.#options;
    const offlineMs = (id: BrokerId): number =>
      clock.monotonicMs() - (raft.livenessChangedAtMs.get(id) ?? this.#startedMs);
    return [...stateMachine.image.brokers.values()].every(
      ({ brokerId, storeId }) => !storeIds.includes(storeId) || offlineMs(brokerId) >= LONG_PAUSE_MS,
    );
  }

  async #recoverUnasked(): Promise<void> {
    const { stateMachine, raft, lostStoreIds, salvaged, reviewSalvage } = this.#options;
    const { retiredStores, brokers } = stateMachine.image;
    if (!this.#hasController) {
      const lost = [...brokers.values()].filter(({ storeId }) => lostStoreIds.includes(storeId));
      const isDue =
        (salvaged.isRunning && this.#hasLostMetadata) || lost.some(({ storeId }) => !retiredStores.has(storeId));
      if (isDue && this.#leaderlessBefore.has(METADATA_GROUP_ID)) await this.#recoverMetadataUnasked(lost);
      this.#leaderlessBefore = new Set([METADATA_GROUP_ID]);
      return;
    }
    if (salvaged.isRunning) await reviewSalvage();
    const leaderless = this.#isController ? this.#leaderless() : [];
    const isLost = (storeId: string): boolean => retiredStores.has(storeId);
    const lasting = leaderless.filter(
      ({ placement: { groupId, replicas, removing } }) =>
        this.#leaderlessBefore.has(groupId) &&
        [...replicas, ...removing].every(({ brokerId, storeId }) => isLost(storeId) || raft.isBrokerLive(brokerId)),
    );
    this.#leaderlessBefore = new Set(leaderless.map(({ placement }) => placement.groupId));
    if (lasting.length === 0) return;
    const survey = await this.#survey.take(lasting.map(({ placement }) => placement.groupId));
    await this.#recoverPartitions(this.#planPartitions(lasting, survey, isLost).filter(({ plan }) => plan.isComplete));
  }

  /**
   * The operator has agreed with `recovery.lost.directory.ids` or `--without-wal`. No command may reach this broker,
   * because it serves no clients until its users and ACLs are confirmed.
   */
  async #recoverMetadataUnasked(lost: readonly LostBroker[]): Promise<void> {
    const { log } = this.#options;
    try {
      const { metadata } = await this.#recover(this.#storeIdsOf(lost), true);
      if (metadata?.action !== 'blocked') return;
      log.warn(
        { waitsFor: metadata.waitsFor },
        'The metadata cannot be recovered until all surviving brokers are running',
      );
    } catch (error) {
      if (!(error instanceof CommandRefusal)) throw error;
      log.warn({ reason: error.message }, 'recovery.lost.directory.ids has no effect');
    }
  }

  #leaderless({ topics } = this.#options.stateMachine.image): Leaderless[] {
    const { raft } = this.#options;
    return [...topics.values()].flatMap((topic) =>
      topic.partitions
        .filter(({ groupId }) => raft.leaderOf(groupId) === undefined)
        .map((placement) => ({ topic, placement })),
    );
  }

  #planMetadata(survey: Survey, isLost: (storeId: string) => boolean): GroupPlan {
    const registered = Array.from(this.#options.stateMachine.image.brokers.values(), (broker) => ({
      ...broker,
      replicaId: broker.metadataReplicaId,
    }));
    // A broker that is missing from the local image may have the best replica.
    const heard = (survey.replicas.get(METADATA_GROUP_ID) ?? []).flatMap((each) =>
      each.kind === 'survivor' && !isLost(each.survivor.storeId) ? each.survivor : [],
    );
    const hosts = hostsOf(this.#options.stateMachine.image);
    const facts = {
      groupId: METADATA_GROUP_ID,
      members: [...registered, ...heard],
      expected: [],
      era: 0,
      hosts,
      hasAllMembers: false,
    };
    return planGroup(facts, survey, isLost);
  }

  #planPartitions(
    leaderless: readonly Leaderless[],
    survey: Survey,
    isLost: (storeId: string) => boolean,
  ): PlannedPartition[] {
    const { image } = this.#options.stateMachine;
    return leaderless.map(({ topic, placement }) => {
      const { groupId, replicas, removing, version } = placement;
      const era = eraOf(originOf(image, topic.topicId, placement)?.seed.term ?? 0) + ERAS_PER_PLACEMENT * version;
      const members = [...replicas, ...removing].filter(({ storeId }) => !isLost(storeId));
      const hasAllMembers = members.length === replicas.length + removing.length;
      const expected = expectedReplicas(image, placement, survey);
      const facts = { groupId, members, expected, era, hosts: hostsOf(image), hasAllMembers };
      return { topic, placement, plan: planGroup(facts, survey, isLost) };
    });
  }

  async #retire(storeIds: readonly string[]): Promise<void> {
    await this.#options.changes.execute<'retireStores'>(
      { kind: 'retireStores', storeIds, skipsIds: false },
      TIMEOUT_MS,
    );
  }

  async #recoverMetadata({ action, appointment, broker }: GroupPlan, storeIds: readonly string[]): Promise<void> {
    if (action !== 'continue' || appointment === undefined) return;
    const { isBelowFloor, floorLevel: level } = this.#options.stateMachine;
    const commands: MetadataCommand[] = [{ kind: 'retireStores', storeIds, skipsIds: true }];
    if (isBelowFloor) commands.unshift({ kind: 'featureLevel', level });
    const encoded = commands.map((command) => Buffer.concat(encodeMetadataCommand(command, level)).toString('base64'));
    this.#options.log.warn({ broker }, 'The metadata quorum lost its majority; recovering from a surviving replica');
    await this.#survey.appoint([{ ...appointment, commands: encoded }]);
  }

  async #recoverPartitions(partitions: readonly PlannedPartition[]): Promise<void> {
    const { changes, log } = this.#options;
    const appointments = partitions.flatMap(({ topic, placement: { partition }, plan }) => {
      const { appointment, action, broker, endOffset, isComplete } = plan;
      if (appointment === undefined) return [];
      const facts = { topic: topic.name, partition, action, broker, endOffset, isComplete };
      log.warn(facts, 'A partition lost its majority; appointing a leader without an election');
      const command = isComplete ? undefined : this.#options.coordinatorOf(topic.name)?.definition.afterLoss;
      const commands =
        command === undefined ? [] : [Buffer.concat([encodeExtensionHeader(-1), command]).toString('base64')];
      return { ...appointment, commands };
    });
    await this.#survey.appoint(appointments);

    const homeless = partitions.filter(({ plan }) => plan.appointment === undefined && plan.unusable.length === 0);
    if (homeless.length > 0) {
      const targets = homeless.map(({ topic: { topicId }, placement }) => ({
        topicId,
        partition: placement.partition,
        version: placement.version,
        brokerIds: this.#liveBrokersFor(placement),
      }));
      await changes.execute<'setReplicas'>({ kind: 'setReplicas', partitions: targets }, TIMEOUT_MS);
    }
    for (const { topic, placement, plan } of partitions) {
      // If there is a leader, a replica that only lost its state re-replicates under its own id.
      const replaced = plan.appointment === undefined ? plan.unusable : plan.voteForgotten;
      for (const [at, { replicaId }] of replaced.entries()) {
        const target = { topicId: topic.topicId, partition: placement.partition, version: placement.version + at };
        await changes.execute<'replaceReplica'>({ kind: 'replaceReplica', ...target, replicaId }, TIMEOUT_MS);
      }
    }
  }

  /** One host per replica. Lost brokers stay assigned if there are too few live ones. */
  #liveBrokersFor({ groupId, replicas }: PartitionPlacement): BrokerId[] {
    const { stateMachine, raft } = this.#options;
    const { brokers, drained } = stateMachine.image;
    const live = [...brokers.values()].filter((each) => raft.liveStoreOf(each.brokerId) === each.storeId);
    const inTurn = live.map((_, at) => live[(groupId + at) % live.length]!.brokerId);
    inTurn.sort((a, b) => Number(drained.has(a)) - Number(drained.has(b)));
    return hostsOf(stateMachine.image)
      .onePerHost([...inTurn, ...brokersOf({ replicas })])
      .slice(0, replicas.length);
  }
}

function needsAppointment(plan: GroupPlan | undefined): boolean {
  return plan?.action === 'continue' || plan?.action === 'empty';
}

function losesNothing({ isComplete, hasAcknowledged }: GroupPlan): boolean {
  return isComplete || hasAcknowledged;
}

function describeGroup(plan: GroupPlan): GroupRecovery {
  const { action, broker, lastWriteMs, waitsFor } = plan;
  return { action, broker, isComplete: losesNothing(plan), lastWriteMs, waitsFor };
}

function describePartition({ topic, placement, plan }: PlannedPartition): PartitionRecovery {
  const damaged = plan.unusable.filter((member) => !plan.withoutFiles.includes(member));
  return {
    topic: topic.name,
    partition: placement.partition,
    ...describeGroup(plan),
    endOffset: plan.endOffset,
    stableOffset: plan.stableOffset,
    damagedOn: damaged.map((member) => member.brokerId),
    ...(plan.action === 'empty' && plan.withoutFiles.length === placement.replicas.length && { hasNoFiles: true }),
  };
}
