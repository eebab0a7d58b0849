/**
 * Executes metadata changes on the controller, one at a time. Each is validated after all earlier ones are applied, so
 * two concurrent creations of one topic cannot both succeed. Each change costs a commit, so callers should batch.
 */

import type { StoreClaim } from '../../../raft/identity/store-claim.ts';
import type { ProposalOutcome, RaftGroup, RaftGroups } from '../../../raft/raft-group.ts';
import { assert } from '../../../std/assert.ts';
import { type BrokerId, METADATA_GROUP_ID } from '../../../std/brands.ts';
import type { Clock, Random } from '../../../std/environment.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import { clientName } from '../../limits/holders.ts';
import type { LimitMeter } from '../../limits/limit-meter.ts';
import type { Authorizer } from '../../security/authorizer.ts';
import type { ClientQuotas } from '../../security/client-quotas.ts';
import type { ApplyResult } from '../changes/applied.ts';
import { awaitedVoters } from '../changes/awaited-voters.ts';
import type { ChangeDefinition } from '../changes/change-definition.ts';
import { CHANGES } from '../changes/changes.ts';
import { foundingLevel } from '../changes/feature-level.ts';
import type { Plan, PlanContext } from '../changes/plan.ts';
import { encodeMetadataCommand, type MetadataCommand } from '../metadata/metadata-command.ts';
import type { MetadataState } from '../metadata/metadata-state.ts';
import type { MetadataStateMachine } from '../metadata/metadata-state-machine.ts';
import type { MetadataAmounts } from '../metadata/metadata-usage.ts';
import { floorObstacle } from '../migrations/floor-obstacle.ts';
import type { PlacementBroker } from '../placement/placement.ts';
import {
  CHANGES_QUEUED_MAX,
  type ChangeKind,
  type ChangeReply,
  type ChangeRequest,
  type ChangeResults,
  type MetadataChange,
  type Payer,
} from './metadata-change.ts';
import { metadataMeters } from './metadata-meters.ts';

/** A change with so little time left stops waiting for voters, so that its client learns the cause. */
const LAST_ATTEMPTS_MS = 500;

export interface ClusterDefaults {
  /** num.partitions */
  readonly partitionCount: number;
  /** default.replication.factor */
  readonly replicationFactor: number;
  readonly limits: MetadataAmounts;
  /** delete.topic.enable */
  readonly allowsTopicDeletion: boolean;
  /** Topic defaults from the properties file. */
  readonly fileValues: BrokerConfig['fileValues'];
  /** The Iceberg export is configured. */
  readonly hasLake: boolean;
  /** remote.storage.url is set. */
  readonly hasBucket: boolean;
  /** restore.expected */
  readonly isRestoreExpected: boolean;
}

export type JudgeStore = (store: {
  readonly brokerId: BrokerId;
  readonly storeId: string;
  readonly replaces?: string;
}) => StoreClaim | undefined;

export interface ChangeExecutorOptions {
  readonly brokerId: BrokerId;
  readonly raft: Pick<RaftGroups, 'get' | 'featureLevelOf'>;
  readonly stateMachine: MetadataStateMachine;
  readonly clock: Clock;
  readonly random: Random;
  readonly defaults: ClusterDefaults;
  liveBrokers(): readonly PlacementBroker[];
  readonly authorizer: Authorizer;
  readonly quotas?: ClientQuotas | undefined;
  /** Checks whether a data directory may register. See store-claims.ts. */
  readonly judgeStore?: JudgeStore | undefined;
}

export class ChangeExecutor {
  readonly limits: readonly LimitMeter[];
  readonly #options: ChangeExecutorOptions;
  /** Settles when the last change in the queue has ended; never rejects. */
  #tail: Promise<unknown> = Promise.resolve();
  #queued = 0;

  constructor(options: ChangeExecutorOptions) {
    const { raft, stateMachine, defaults, clock } = options;
    const isController = (): boolean => raft.get(METADATA_GROUP_ID)?.role === 'leader';
    this.#options = options;
    this.limits = metadataMeters(() => (isController() ? stateMachine.image : undefined), defaults.limits, clock);
  }

  /** Resolves when the change is applied locally or has failed. A change that times out in the queue is skipped. */
  execute(request: ChangeRequest): Promise<ChangeReply> {
    if (this.#queued >= CHANGES_QUEUED_MAX) {
      return Promise.resolve({ kind: 'refused', reason: 'Too many metadata changes are waiting' });
    }
    this.#queued++;
    const expiresAtMs = this.#options.clock.monotonicMs() + request.timeoutMs;
    const ended = this.#tail.then(() => this.#executeNow(request, expiresAtMs));
    this.#tail = ended.then(
      () => this.#queued--,
      () => this.#queued--,
    );
    return ended;
  }

  async #executeNow(request: ChangeRequest, expiresAtMs: number): Promise<ChangeReply> {
    const { raft, stateMachine, clock } = this.#options;
    if (clock.monotonicMs() > expiresAtMs)
      return { kind: 'refused', reason: "The change timed out in the controller's queue" };
    const group = raft.get(METADATA_GROUP_ID);
    if (group === undefined || group.role !== 'leader') {
      return { kind: 'refused', reason: 'This broker is not the controller' };
    }
    // Only a ready leader has applied everything that its predecessors committed.
    if (!group.isReady) return { kind: 'refused', reason: 'The controller is not ready yet' };
    if (request.change.kind === 'registerBroker') {
      const { broker, replaces } = request.change;
      const claim = this.#options.judgeStore?.({ ...broker, ...(replaces === undefined ? {} : { replaces }) });
      if (claim?.verdict === 'taken')
        return { kind: 'done', index: stateMachine.image.appliedIndex, result: { claim } };
      if (claim?.verdict === 'examining' || claim?.verdict === 'absent') {
        return { kind: 'refused', reason: `Broker ${broker.brokerId} is registered with another data directory` };
      }
    }
    const obstacle = floorObstacle(stateMachine, raft, this.#options.brokerId);
    if (obstacle !== undefined) return { kind: 'refused', reason: obstacle };
    let context = this.#contextOf(group, request);
    const level = foundingLevel(context) ?? (stateMachine.isBelowFloor ? stateMachine.floorLevel : undefined);
    if (level !== undefined) {
      const raised = await proposed(group, encodeMetadataCommand({ kind: 'featureLevel', level }));
      if (raised.kind !== 'applied')
        return { kind: 'refused', reason: `The cluster has not reached feature level ${level} yet` };
      context = this.#contextOf(group, request);
    }
    // The handshake rejects such a broker, unless it connected before the cluster reached its level.
    const { change } = request;
    const { featureLevel } = context.state;
    if (
      change.kind === 'registerBroker' &&
      (context.highestLevelOf(change.broker.brokerId) ?? featureLevel) < featureLevel
    ) {
      return {
        kind: 'refused',
        reason: `Broker ${change.broker.brokerId} does not support feature level ${featureLevel}`,
      };
    }
    const mayWait = change.kind === 'createTopics' && request.timeoutMs > LAST_ATTEMPTS_MS;
    const awaited = mayWait ? awaitedVoters(context, change.topics) : [];
    if (awaited.length > 0) {
      return { kind: 'refused', reason: `The new cluster waits for these brokers to register: ${awaited.join(', ')}` };
    }
    const plan = planChange(context, change);
    if (plan.command === undefined) {
      // Without a commit, only a read barrier shows that this controller's state is current.
      const isLeader = await new Promise<boolean>((resolve) => group.readBarrier(resolve));
      if (!isLeader) return { kind: 'refused', reason: 'The controller stepped down' };
      return { kind: 'done', index: context.state.appliedIndex, result: plan.finish(undefined) };
    }
    const waitMs = this.#charge(request.payer, changedPartitions(context.state, plan.command));
    if (waitMs > 0 && request.payer?.isStrict === true) {
      return {
        kind: 'throttled',
        waitMs,
        reason: 'The client exceeded its partition mutation quota (controller_mutation_rate)',
      };
    }
    const outcome = await proposed(group, encodeMetadataCommand(plan.command, context.state.featureLevel));
    if (outcome.kind === 'unknown') return { kind: 'unknown', reason: 'The controller stepped down' };
    if (outcome.kind === 'refused')
      return { kind: 'refused', reason: `The metadata quorum rejected the change: ${outcome.reason}` };
    assert(stateMachine.image.appliedIndex >= outcome.index, 'An applied change must be in the image');
    const result = plan.finish(outcome.result as ApplyResult);
    return { kind: 'done', index: outcome.index, result, ...(waitMs > 0 ? { waitMs } : {}) };
  }

  /** Charges the quota and returns the throttle time. For a strict payer, nonzero means rejected and not charged. */
  #charge(payer: Payer | undefined, partitions: number): number {
    const { quotas, clock } = this.#options;
    if (payer === undefined || partitions === 0 || quotas?.isActive !== true) return 0;
    const meter = quotas.accountOf(payer.principal, payer.clientId).mutations;
    if (meter === undefined) return 0;
    const nowMs = clock.monotonicMs();
    const waitMs = Math.ceil(meter.waitMs(nowMs));
    if (payer.isStrict && waitMs > 0) return waitMs;
    const afterMs = Math.ceil(meter.record(partitions, nowMs));
    return payer.isStrict ? 0 : afterMs;
  }

  #contextOf(group: RaftGroup, { isRepeat, asker, payer }: ChangeRequest): PlanContext {
    const { stateMachine, random, defaults, authorizer } = this.#options;
    return {
      state: stateMachine.image,
      liveBrokers: this.#options.liveBrokers(),
      membership: group.membership,
      random,
      highestLevelOf: (broker) => this.#options.raft.featureLevelOf(broker),
      defaults,
      allowsTopicDeletion: defaults.allowsTopicDeletion,
      limits: defaults.limits,
      onLimit: (limit) =>
        this.limits.find((meter) => meter.limit === limit)?.rejected(clientName({ ...asker, ...payer })),
      hasLake: defaults.hasLake,
      hasBucket: defaults.hasBucket,
      isAllowed: (right, name) => asker === undefined || authorizer.rightsOf(asker).has(right, name),
      isRestoreExpected: defaults.isRestoreExpected,
      isRepeat,
    };
  }
}

function proposed(group: RaftGroup, payload: readonly Uint8Array[]): Promise<ProposalOutcome> {
  return new Promise((resolve) => group.propose(payload, resolve));
}

/** How many partitions a command creates or deletes. */
function changedPartitions(state: MetadataState, command: MetadataCommand): number {
  const sum = (counts: readonly number[]): number => counts.reduce((total, count) => total + count, 0);
  switch (command.kind) {
    case 'createTopics':
    case 'createPartitions':
      return sum(command.topics.map(({ partitions }) => partitions.length));
    case 'deleteTopics':
      return sum(command.topicIds.map((topicId) => state.topicById(topicId)?.partitions.length ?? 0));
    default:
      return 0;
  }
}

type AnyDefinition = ChangeDefinition<MetadataChange, ChangeResults[ChangeKind], MetadataCommand>;

const DEFINITIONS: readonly AnyDefinition[] = CHANGES.filter((change) => 'plan' in change);
const BY_KIND = new Map(DEFINITIONS.map((definition) => [definition.kind, definition]));

export function planChange(
  context: PlanContext,
  change: MetadataChange,
): Plan<MetadataCommand, ChangeResults[ChangeKind]> {
  const definition = BY_KIND.get(change.kind);
  // A newer broker may have sent the change.
  assert(definition !== undefined, `Metadata change ${change.kind} is not known to this version`);
  return definition.plan(context, change);
}
