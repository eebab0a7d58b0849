/**
 * Registers this broker's data directory and endpoints whenever the image differs. Also creates the metadata replica of
 * a broker that is not an initial voter.
 */

import { allMembers } from '../../../raft/core/membership.ts';
import type { Membership } from '../../../raft/core/types.ts';
import { DirectoryError } from '../../../raft/identity/identity-error.ts';
import { claimProblem, StoreRefusedError } from '../../../raft/identity/store-claim.ts';
import type { RaftGroups } from '../../../raft/raft-group.ts';
import { BackgroundTask } from '../../../std/background-task.ts';
import { METADATA_GROUP_ID, type ReplicaId } from '../../../std/brands.ts';
import type { Timers } from '../../../std/environment.ts';
import type { Log } from '../../../std/log.ts';
import { eraOf } from '../../../std/term-era.ts';
import { definePeerService, emptyJson, json } from '../../calls/peer-service.ts';
import { ID_STEP } from '../../config/host-layout.ts';
import type { ChangeClient } from '../controller/change-client.ts';
import type { BrokerEndpoints } from '../metadata/broker-endpoints.ts';
import type { BrokerRegistration } from '../metadata/metadata-image.ts';
import type { MetadataStateMachine } from '../metadata/metadata-state-machine.ts';
import { encodeReplicaDescriptor } from '../replica-descriptor.ts';

const TIMEOUT_MS = 5_000;
const INTERVAL_MS = 250;

/** This data directory is permanently excluded from the cluster. */
export class StoreReplacedError extends DirectoryError {
  override name = 'StoreReplacedError';
}

interface LeaderView {
  readonly membership: Membership | null;
  /** The registered brokers. Omitted by a controller that is not ready. */
  readonly brokers?: readonly number[] | undefined;
  readonly hosts: readonly KnownBroker[];
}

export const MEMBERSHIP = definePeerService({
  name: 'metadata.membership',
  request: emptyJson,
  response: json<LeaderView>(),
});

export interface BrokerRegistrarOptions {
  readonly broker: BrokerEndpoints;
  /** replaced.directory.id */
  readonly replaces?: string | undefined;
  readonly raft: RaftGroups;
  readonly stateMachine: MetadataStateMachine;
  readonly changes: ChangeClient;
  readonly timers: Timers;
  readonly log: Log;
  /** Stops the broker, on a {@link StoreReplacedError} or an unexpected error. */
  fail(error: unknown): void;
}

export class BrokerRegistrar {
  readonly task: BackgroundTask;
  readonly #options: BrokerRegistrarOptions;
  #obstacle: string | undefined;
  #failure: string | undefined;

  constructor(options: BrokerRegistrarOptions) {
    this.#options = options;
    const { raft, timers } = options;
    this.task = new BackgroundTask({
      timers,
      intervalMs: INTERVAL_MS,
      run: () => this.#run(),
      fail: (error) => options.fail(error),
    });
    MEMBERSHIP.serve(raft, () => {
      const group = raft.get(METADATA_GROUP_ID);
      const membership = group?.role === 'leader' ? group.membership : null;
      const { image } = options.stateMachine;
      const brokers = group?.isReady ? [...image.brokers.keys()] : undefined;
      return { membership, brokers, hosts: [...image.brokers.values()] };
    });
  }

  /** The image has this broker's current directory and endpoints. */
  get isRegistered(): boolean {
    const { broker, stateMachine } = this.#options;
    const known = stateMachine.image.brokers.get(broker.brokerId);
    return known !== undefined && sameEndpoints(known, broker) && known.brokerHost === broker.brokerHost;
  }

  /** Tells the operator why this broker does not register, if it waits on purpose. */
  get obstacle(): string | undefined {
    return this.#obstacle;
  }

  async #run(): Promise<void> {
    const { broker, replaces, raft, stateMachine, changes } = this.#options;
    if (stateMachine.image.retiredStores.has(broker.storeId)) throw this.#replaced();
    const hasReplica = raft.get(METADATA_GROUP_ID) !== undefined;
    if (hasReplica && this.isRegistered) return this.#checkStillKnown();
    if (!hasReplica && typeof broker.brokerHost === 'string' && !(await this.#mayJoinWithHost())) return;
    const change = { kind: 'registerBroker', broker, ...(replaces === undefined ? {} : { replaces }) } as const;
    const executed = await changes.execute<'registerBroker'>(change, TIMEOUT_MS);
    if (executed.kind === 'timedOut') return this.#warnOfFailure(executed.reason);
    this.#failure = undefined;
    const { metadataReplicaId, claim } = executed.result;
    if (claim !== undefined)
      throw new StoreRefusedError(
        claimProblem(broker.brokerId, claim),
        claim.verdict === 'retired' ? 'replace' : undefined,
      );
    if (metadataReplicaId === undefined) throw this.#replaced();
    if (!hasReplica) await this.#join(metadataReplicaId);
  }

  #warnOfFailure(reason: string): void {
    if (reason !== this.#failure)
      this.#options.log.warn({}, `This broker could not register, and keeps trying. ${reason}`);
    this.#failure = reason;
  }

  async #mayJoinWithHost(): Promise<boolean> {
    const { broker, log } = this.#options;
    const { membership = null, brokers = [], hosts = [] } = (await this.#askLeader()) ?? {};
    if (membership === null || brokers.length === 0) return false;
    const isKnown = allMembers(membership).some(({ brokerId }) => brokerId === broker.brokerId);
    const obstacle = isKnown ? undefined : hostObstacle(broker, hosts);
    if (obstacle !== undefined && obstacle !== this.#obstacle) log.warn({}, obstacle);
    this.#obstacle = obstacle;
    return obstacle === undefined;
  }

  #replaced(): StoreReplacedError {
    const { brokerId, storeId } = this.#options.broker;
    return new StoreReplacedError(
      `Data directory ${storeId} of broker ${brokerId} was replaced and is no longer part of the cluster`,
      'replace',
    );
  }

  /** Metadata recovered from a stale replica may lack this broker, and would then never be replicated to it. */
  async #checkStillKnown(): Promise<void> {
    const { broker, raft } = this.#options;
    const { term = 0 } = raft.leaderOf(METADATA_GROUP_ID) ?? {};
    if (eraOf(term) <= eraOf(raft.get(METADATA_GROUP_ID)!.currentTerm)) return;
    const brokers = (await this.#askLeader())?.brokers;
    if (brokers === undefined || brokers.includes(broker.brokerId)) return;
    throw new StoreReplacedError(
      `The cluster's metadata was recovered from a time before broker ${broker.brokerId} joined, so its data is no longer part of the cluster`,
      'replace',
    );
  }

  /** Resolves to undefined on failure. The next run retries. */
  async #askLeader(): Promise<LeaderView | undefined> {
    const { raft, changes, broker } = this.#options;
    const { leader } = changes;
    if (leader === undefined || leader === broker.brokerId) return undefined;
    return MEMBERSHIP.call(raft, leader, {}, TIMEOUT_MS).catch(() => undefined);
  }

  /** Creates the local replica once it is in the controller's Raft configuration. */
  async #join(replicaId: ReplicaId): Promise<void> {
    const { raft } = this.#options;
    const { membership = null } = (await this.#askLeader()) ?? {};
    const isMember = membership?.learners.concat(membership.voters).some((member) => member.replicaId === replicaId);
    if (membership === null || isMember !== true) return;
    raft.create({
      groupId: METADATA_GROUP_ID,
      replicaId,
      membership,
      descriptor: encodeReplicaDescriptor({ kind: 'metadata' }),
    });
  }
}

function sameEndpoints(known: BrokerRegistration, broker: BrokerEndpoints): boolean {
  return (
    known.storeId === broker.storeId &&
    known.host === broker.host &&
    known.port === broker.port &&
    known.raftHost === broker.raftHost &&
    known.raftPort === broker.raftPort &&
    known.rack === broker.rack
  );
}

type KnownBroker = Pick<BrokerEndpoints, 'brokerId' | 'raftHost' | 'brokerHost'>;

/**
 * Why a new broker with broker.host must not register yet: the cluster could take it and another broker of its host for
 * two hosts.
 */
export function hostObstacle(broker: KnownBroker, known: readonly KnownBroker[]): string | undefined {
  const waits = `Broker ${broker.brokerId} waits to join with broker.host=${broker.brokerHost}`;
  const isSibling = ({ brokerId, raftHost }: KnownBroker): boolean =>
    raftHost === broker.raftHost && (broker.brokerId - brokerId) % ID_STEP === 0;
  const silent = known.find((each) => each.brokerHost === undefined || (each.brokerHost === null && isSibling(each)));
  if (silent === undefined) return undefined;
  return `${waits} until broker ${silent.brokerId} has registered its host. Start that broker, with broker.host if it shares a machine`;
}
