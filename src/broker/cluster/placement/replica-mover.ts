/**
 * The controller's automatic reassignments: off drained or lost brokers and shared hosts, and onto new, nearly empty
 * brokers. It plans a few moves at a time from the current state, so that a new controller can continue.
 */

import { CommandRefusal } from '../../../admin-api/command-refusal.ts';
import { PLACEMENT, type PlacementStatus } from '../../../admin-api/placement.ts';
import { type ServedCommand, serve } from '../../../admin-api/serve.ts';
import { ErrorCode } from '../../../kafka-protocol/error-codes.ts';
import type { RaftGroups } from '../../../raft/raft-group.ts';
import { BackgroundTask } from '../../../std/background-task.ts';
import { type BrokerId, brokerId, METADATA_GROUP_ID } from '../../../std/brands.ts';
import type { Timers } from '../../../std/environment.ts';
import type { Log } from '../../../std/log.ts';
import type { ChangeClient } from '../controller/change-client.ts';
import { desiredMembership, type MembershipFacts } from '../membership/metadata-membership.ts';
import { brokersOf, type TopicImage } from '../metadata/metadata-image.ts';
import { betterRacks } from './better-racks.ts';
import { crowdedPartitions } from './crowded-partitions.ts';
import { hostsOf } from './hosts.ts';
import { Lanes } from './lanes.ts';
import { type BrokerStanding, type MovesOptions, nextMoves } from './next-moves.ts';
import { loadOf } from './placement.ts';
import { placementStatus } from './placement-status.ts';

const INTERVAL_MS = 3_000;
const TIMEOUT_MS = 10_000;
/** Each move copies a replica, and more of them would starve clients. */
const MOVING_MAX = 8;
/** The wait before filling a new broker, which may be the first of several or in a crash loop. */
const UNCHANGED_MS_MIN = 60_000;

export interface ReplicaMoverOptions extends MembershipFacts {
  readonly raft: Pick<RaftGroups, 'get' | 'leaderOf'>;
  readonly changes: ChangeClient;
  readonly timers: Timers;
  readonly log: Log;
  /** auto.rebalance.enable */
  readonly rebalances: boolean;
  readonly replicasWanted: NonNullable<MovesOptions['replicasWanted']>;
  fail(error: unknown): void;
}

export class ReplicaMover {
  readonly task: BackgroundTask;
  readonly #options: ReplicaMoverOptions;
  #active: ReadonlySet<BrokerId> = new Set();
  /** Brokers that arrived under half full, or can improve racks or lanes. Tracked everywhere, as any may lead next. */
  readonly #newcomers = new Set<BrokerId>();
  #isAskedToSpread = false;

  constructor(options: ReplicaMoverOptions) {
    this.#options = options;
    this.task = new BackgroundTask({
      timers: options.timers,
      intervalMs: INTERVAL_MS,
      run: () => this.#run(),
      fail: (error) => options.fail(error),
    });
  }

  commands(): ServedCommand[] {
    const rules = { isHere: () => this.#isLeader };
    return [
      serve(PLACEMENT.status, () => this.#statusAfter(() => {}), rules),
      serve(PLACEMENT.drain, ({ broker }) => this.#statusAfter(() => this.#setDrained(broker, true)), rules),
      serve(PLACEMENT.undrain, ({ broker }) => this.#statusAfter(() => this.#setDrained(broker, false)), rules),
      serve(PLACEMENT.drainHost, ({ host }) => this.#statusAfter(() => this.#setDrained(host, true)), rules),
      serve(PLACEMENT.undrainHost, ({ host }) => this.#statusAfter(() => this.#setDrained(host, false)), rules),
      serve(PLACEMENT.rebalance, () => this.#statusAfter(() => this.#spread()), rules),
    ];
  }

  async #setDrained(brokerOrHost: number | string, isDrained: boolean): Promise<void> {
    const change =
      typeof brokerOrHost === 'string'
        ? ({ kind: 'drainHost', host: brokerOrHost, isDrained } as const)
        : ({ kind: 'drainBroker', brokerId: brokerId(brokerOrHost), isDrained } as const);
    const executed = await this.#options.changes.execute<'drainBroker' | 'drainHost'>(change, TIMEOUT_MS);
    if (executed.kind === 'timedOut') throw new CommandRefusal(executed.reason);
    if (executed.result.errorCode !== ErrorCode.NONE) throw new CommandRefusal(executed.result.errorMessage!);
  }

  #spread(): void {
    this.#isAskedToSpread = true;
    this.task.trigger();
  }

  async #statusAfter(act: () => void | Promise<void>): Promise<PlacementStatus> {
    await act();
    const { membership } = this.#options.raft.get(METADATA_GROUP_ID)!;
    const desired = desiredMembership(membership, this.#options) ?? membership;
    return placementStatus(this.#situation(), { membership, desired });
  }

  get #isLeader(): boolean {
    const group = this.#options.raft.get(METADATA_GROUP_ID);
    return group?.role === 'leader' && group.isReady;
  }

  async #run(): Promise<void> {
    const { raft, stateMachine, changes, log } = this.#options;
    if (stateMachine.isBelowFloor || raft.leaderOf(METADATA_GROUP_ID) === undefined) return;
    this.#isAskedToSpread &&= this.#isLeader;
    const situation = this.#situation();
    this.#noteNewcomers(situation.brokers);
    const isEvacuating =
      this.#isLeader &&
      (situation.brokers.some(({ state }) => state === 'leaving') || crowdedPartitions(stateMachine.image).length > 0);
    const isOutgrown = (topic: TopicImage): boolean =>
      topic.isInternal &&
      topic.partitions.some(({ replicas }) => replicas.length < (this.#options.replicasWanted(topic) ?? 0));
    const isGrowing = this.#isLeader && [...situation.topics.values()].some(isOutgrown);
    if (!situation.isSpreading && !isEvacuating && !isGrowing) return;
    const { moves, moving } = nextMoves(situation);
    if (situation.isSpreading && moves.length === 0 && moving === 0) {
      this.#isAskedToSpread = false;
      this.#newcomers.clear();
    }
    if (moves.length === 0 || !this.#isLeader) return;
    log.info({ partitions: moves.length, moving }, 'Reassigning partitions to other brokers');
    await changes.execute<'setReplicas'>({ kind: 'setReplicas', partitions: moves }, TIMEOUT_MS);
  }

  #situation(): MovesOptions {
    const { raft, stateMachine, standings } = this.#options;
    return {
      topics: stateMachine.image.topics,
      brokers: standings.all(),
      hasLeader: ({ groupId }) => raft.leaderOf(groupId) !== undefined,
      isSpreading:
        this.#isAskedToSpread || [...this.#newcomers].some((id) => standings.unchangedMs(id) >= UNCHANGED_MS_MIN),
      replicasWanted: this.#options.replicasWanted,
      movingMax: MOVING_MAX,
    };
  }

  /** Checked only on arrival, so that a broker which an operator empties by hand is not refilled. */
  #noteNewcomers(brokers: readonly BrokerStanding[]): void {
    const active = brokers.filter(({ state }) => state === 'active').map((broker) => broker.brokerId);
    const arrived = active.filter((id) => !this.#active.has(id));
    this.#active = new Set(active);
    if (!this.#options.rebalances || arrived.length === 0) return;
    const { replicas } = loadOf(this.#options.stateMachine.image);
    const mean = active.reduce((sum, id) => sum + (replicas.get(id) ?? 0), 0) / active.length;
    const racks = new Map(brokers.map((broker) => [broker.brokerId, broker.rack]));
    const placements = [...this.#options.stateMachine.image.topics.values()].flatMap(({ partitions }) => partitions);
    const hosts = hostsOf(this.#options.stateMachine.image);
    const lanes = new Lanes(hosts, this.#active);
    const completesLane = (id: BrokerId): boolean =>
      hosts.lanesOf(id).length > 1 &&
      placements.map(brokersOf).some((ids) => hosts.isTaken(id, ids) && !ids.includes(id) && !lanes.isInLane(ids));
    const relievesRack = (id: BrokerId): boolean =>
      racks.get(id) !== null && placements.some((each) => betterRacks(each, [id], racks, hosts) !== undefined);
    for (const id of arrived)
      if ((replicas.get(id) ?? 0) < mean / 2 || relievesRack(id) || completesLane(id)) this.#newcomers.add(id);
  }
}
