/** Injects faults into a simulated cluster and heals them. Counts only the faults that took effect. */

import { CONSUMER_OFFSETS_TOPIC } from '../../../src/kafka-protocol/internal-topics.ts';
import { IdentityError } from '../../../src/raft/identity/identity-error.ts';
import type { RaftGroup } from '../../../src/raft/raft-group.ts';
import { CHANNEL } from '../../../src/raft/transport.ts';
import { StoreError } from '../../../src/server/create-replicas.ts';
import { WalRoomError } from '../../../src/server/move-wal.ts';
import { type BrokerId, type GroupId, METADATA_GROUP_ID, brokerId as toBrokerId } from '../../../src/std/brands.ts';
import { DiskError } from '../../../src/std/disk.ts';
import type { SeededRandom } from '../../../src/std/seeded-random.ts';
import type { SimulatedTime } from '../simulated-clock.ts';
import type { SimulatedNetwork } from '../simulated-network.ts';
import type { ClusterFault, ClusterPlan } from './cluster-plan.ts';
import type { ClusterWorkload } from './cluster-workload.ts';
import { CopiedBroker } from './copied-broker.ts';
import {
  type Damage,
  flipBitsInPartitions,
  flipBitsInWal,
  loseFiles,
  misdirectedWrite,
  staleSectors,
} from './disk-damage.ts';
import { FAILPOINTS, FIRST_START_FAILPOINTS, RARE_FAILPOINTS } from './failpoints.ts';
import { isLakeFault, type LakeFault } from './lake-plan.ts';
import { imageOf } from './node-image.ts';
import { reassign } from './reassignments.ts';
import { RollingUpgrade } from './rolling-upgrade.ts';
import type { SimulatedClientNetwork } from './simulated-client-network.ts';
import type { SimulatedNode } from './simulated-node.ts';
import type { SimulatedPeerPorts } from './simulated-peer-network.ts';
import { StoreLosses } from './store-losses.ts';
import type { Tempo } from './tempo.ts';
import { WireCorruption } from './wire-corruption.ts';
import { drawWrongVolumes } from './wrong-volumes.ts';

export interface ClusterFaultsOptions {
  readonly time: SimulatedTime;
  readonly random: SeededRandom;
  readonly plan: ClusterPlan;
  readonly nodes: readonly SimulatedNode[];
  readonly network: SimulatedNetwork;
  readonly peers: SimulatedPeerPorts;
  readonly clients: SimulatedClientNetwork;
  readonly workload: ClusterWorkload;
  readonly tempo: Tempo;
  readonly isFormed: () => boolean;
  /** All replicas are complete. Only then may a data directory be lost. */
  readonly isSettled: () => boolean;
  /** Called just before a node's process ends. */
  readonly willEnd: (node: SimulatedNode) => void;
  readonly fail: (error: unknown) => void;
  readonly log: (line: string) => void;
}

type BrokerFault = Exclude<ClusterFault, LakeFault>;

const IN_ANY_FILE: ReadonlySet<Damage> = new Set([staleSectors, misdirectedWrite]);
const DAY_MS = 86_400_000;
const ROOMY_BYTES = 2 ** 40;
/** Below the free space at which a disk counts as full. */
const SMALL_FILES_BYTES = 32 * 1024;

export class ClusterFaults {
  readonly #options: ClusterFaultsOptions;
  readonly #faults: readonly BrokerFault[];
  readonly effects: Record<string, number> = {};
  /** Nodes with an injected disk error: they may fail. */
  readonly #failing = new Set<SimulatedNode>();
  readonly #haveFailed = new Set<number>();
  /** Nodes with a full disk. Their writes may fail. */
  readonly #full = new Set<SimulatedNode>();
  #isActive = false;
  /** After the healing, whether brokers that are down are started. */
  restartsCore = true;
  readonly #losses: StoreLosses;
  readonly #copies = new Map<SimulatedNode, CopiedBroker>();
  /** Strikes the next leader that is the first to apply an entry. */
  #armed: 'killOnCommit' | 'killOnGeneration' | undefined;
  readonly #wire: WireCorruption;
  readonly #upgrade: RollingUpgrade;
  /** The only node whose wall clock may be far off: a majority agrees on the time. */
  readonly #liar: SimulatedNode;

  constructor(options: ClusterFaultsOptions) {
    this.#options = options;
    this.#faults = options.plan.faults.filter((fault) => !isLakeFault(fault));
    this.#liar = options.random.pick(options.nodes);
    for (const node of options.nodes) node.onHalt = (operation, isNamed) => this.#halted(node, operation, isNamed);
    this.#losses = new StoreLosses(options);
    this.#wire = new WireCorruption(options, () => this.#count('corruptWire'));
    this.#upgrade = new RollingUpgrade(
      options,
      (node, gracefully) => this.#restart(node, gracefully),
      () => {
        this.effects['raised feature level'] = 1;
      },
    );
    if (options.plan.faults.includes('upgrade')) this.#upgrade.prepare();
    if (options.plan.clockRates.some((rate) => rate !== 1)) this.effects.clockDrift = 1;
  }

  /** The node's disk was corrupted. */
  isDamaged(node: SimulatedNode): boolean {
    return this.#losses.isDamaged(node);
  }

  /** The broker's disk was corrupted or has failed. */
  hadDiskFault(brokerId: number): boolean {
    return this.isDamaged(this.#options.nodes[brokerId - 1]!) || this.#haveFailed.has(brokerId);
  }

  /** A leader is the first to apply an entry. */
  committed(brokerId: number, isGeneration: boolean): void {
    const { nodes, random, time, log } = this.#options;
    const armed = this.#armed;
    if (armed === undefined || !this.#isActive || (armed === 'killOnGeneration' && !isGeneration)) return;
    const node = nodes[brokerId - 1]!;
    this.#armed = undefined;
    const how = random.pick(['kill', 'powerLoss', 'isolateFromPeers'] as const);
    // Sometimes before any message is sent, sometimes when the client knows of the commit and the followers do not.
    time.after(random.pick([0, 1, 10, 40]) * random.next(), () => {
      if (!this.#isActive || node.state !== 'running') return;
      log(`fault ${armed}: ${how} of broker ${brokerId}`);
      if (!this.#takesEffect(how, node, node)) return;
      this.#count(armed);
      if (armed === 'killOnGeneration' || random.chance(0.5)) this.#slowDownOthers(node);
    });
  }

  /** Widens the window in which the next leader has the entry but does not know that it is committed. */
  #slowDownOthers(node: SimulatedNode): void {
    const { nodes, random } = this.#options;
    const others = nodes.filter((each) => each !== node);
    for (const other of others) other.slowDiskMs = random.pick([100, 300]);
    this.#later(4_000, () => {
      for (const other of others) other.slowDiskMs = 0;
    });
  }

  /** Allows data directory losses again if the cluster has settled. */
  noticeRecovery(): void {
    this.#losses.noticeRecovery();
  }

  start(): void {
    const { plan, time, random } = this.#options;
    this.#isActive = true;
    this.#losses.noticeRecovery();
    // Inject early, because the cluster is rarely settled later.
    if (plan.faults.includes('amnesia') && random.chance(0.5)) time.after(100, () => this.#inject('amnesia'));
    // Start early, because an upgrade takes a while.
    if (plan.faults.includes('upgrade')) time.after(random.below(300), () => this.#inject('upgrade'));
    this.#schedule();
  }

  /** Heals all nodes, or all but one, and returns the healed ones. */
  stop(): SimulatedNode[] {
    const { nodes, network, random, plan, log, isFormed } = this.#options;
    this.#isActive = false;
    this.#wire.stop();
    network.bandwidth.lift();
    // Until a lost data directory is re-replicated, one more offline broker would cost a majority.
    const isWhole = this.#losses.isWhole();
    // A new cluster forms when all of its voters are there.
    const mayLeave = plan.leavesMinorityBroken && isWhole && isFormed();
    const left = mayLeave ? random.pick(nodes) : undefined;
    const core = nodes.filter((node) => node !== left);
    if (left !== undefined) {
      this.#leaveBroken(left, core);
      // The copy would wait forever for the broken broker.
      this.#copies.get(left)?.stop();
    }
    for (const some of nodes) {
      for (const other of nodes) {
        if (some !== left && other !== left) network.unblock(toBrokerId(some.brokerId), toBrokerId(other.brokerId));
      }
    }
    for (const node of core) this.#heal(node);
    log(`heal ${left === undefined ? 'everything' : `all but broker ${left.brokerId}, which is ${left.state}`}`);
    if (plan.faults.includes('muteChannel') && random.chance(0.5)) this.#muteLeader(core);
    this.#keepCoreUp(core);
    return core;
  }

  /** After the healing no other fault resets the link, so the brokers must detect the silence, which takes 30 s. */
  #muteLeader(core: readonly SimulatedNode[]): void {
    const { random, network, log } = this.#options;
    const leader = this.#aLeader();
    const followers = core.filter((node) => node !== leader);
    if (leader === undefined || !core.includes(leader) || followers.length === 0) return;
    const follower = random.pick(followers);
    if (!network.muteChannel(toBrokerId(leader.brokerId), toBrokerId(follower.brokerId), CHANNEL.append)) return;
    log(`what broker ${leader.brokerId} appends does not arrive at ${follower.brokerId}`);
    this.#count('muteChannel');
  }

  /** See {@link RollingUpgrade.upgradeLatecomers}. */
  upgradeLatecomers(): boolean {
    return this.#upgrade.upgradeLatecomers();
  }

  /** Brokers that still have a running copy with the same id. */
  copied(): readonly number[] {
    return [...this.#copies.values()].filter(({ isRunning }) => isRunning).map(({ node }) => node.brokerId);
  }

  /** Handles an unhandled rejection from a failed disk operation, which would end a real process. */
  unhandled(error: unknown): void {
    const failing = [...this.#failing].find((node) => node.failNext === undefined) ?? [...this.#full][0];
    if (failing === undefined) this.#options.fail(error);
    else this.brokerFailed(failing, error);
  }

  /** Treats a failure as a crash if an injected disk fault explains it. */
  brokerFailed(node: SimulatedNode, error: unknown): void {
    const { random, fail, log } = this.#options;
    const lacksRoom = error instanceof WalRoomError && this.#faults.includes('fullWalDisk');
    if (lacksRoom || (node.hasWrongVolumes && error instanceof IdentityError)) {
      log(`broker ${node.brokerId} refuses its volumes: ${error.message}`);
      if (!lacksRoom) this.#count('wrongVolumes');
      this.#crash(node, false);
      return;
    }
    if (this.isDamaged(node) && (node.state === 'starting' || error instanceof StoreError)) {
      log(
        `broker ${node.brokerId} refuses its damaged disk: ${error instanceof Error ? error.message : String(error)}`,
      );
      node.wipe(random);
      this.#startNode(node);
      return;
    }
    if (this.#upgrade.upgradeIfLatecomer(node, error)) {
      log(`broker ${node.brokerId} is too old for the new cluster, and is upgraded`);
      this.#crash(node, false);
      return;
    }
    if (this.#full.has(node) && isDiskError(error)) {
      log(`broker ${node.brokerId} stops on its full disk: ${(error as Error).message}`);
      this.#crash(node, false);
      return;
    }
    if (!this.#failing.has(node) || !isDiskError(error)) {
      fail(error instanceof Error ? error : new Error(String(error)));
      return;
    }
    log(`broker ${node.brokerId} stops: ${(error as Error).message}`);
    this.#count('failedDisk');
    this.#failing.delete(node);
    this.#crash(node, random.chance(0.7));
  }

  #leaveBroken(node: SimulatedNode, core: readonly SimulatedNode[]): void {
    const { random, network, clients } = this.#options;
    const how = random.chance(0.4) ? 'full' : random.pick(['down', 'paused', 'isolated', 'deaf']);
    if (how === 'full') this.#leaveFull(node);
    else if (how === 'down') this.#crash(node, true, false);
    else if (how === 'paused' && node.state === 'running') node.pause();
    else {
      clients.block(node.brokerId);
      for (const other of core) {
        network.block(toBrokerId(other.brokerId), toBrokerId(node.brokerId));
        if (how === 'isolated') network.block(toBrokerId(node.brokerId), toBrokerId(other.brokerId));
      }
    }
  }

  /** Heals the node, except that its disk stays full. */
  #leaveFull(node: SimulatedNode): void {
    this.#heal(node);
    this.#setPeersBlocked(node, false);
    // With no space and no reserve, a starting broker could not record its peers and would have no links.
    this.#fill(node, SMALL_FILES_BYTES);
    this.#keepFull(node);
    this.#count('fullDisk');
  }

  /** Takes away any space that the broker frees. */
  #keepFull(node: SimulatedNode): void {
    this.#options.time.after(100, () => {
      const { disk } = node;
      disk.capacityBytes = Math.min(disk.capacityBytes, disk.usedBytes + SMALL_FILES_BYTES);
      this.#keepFull(node);
    });
  }

  #heal(node: SimulatedNode): void {
    this.#makeRoom(node);
    this.#options.clients.unblock(node.brokerId);
    node.slowDiskMs = 0;
    node.slowReadMs = 0;
    node.stalledUntilMs = 0;
    node.failNext = undefined;
    node.haltAfter = undefined;
    node.haltAt = undefined;
    node.wrongVolumes = undefined;
    node.resume();
    if (node.state === 'down') this.#startNode(node);
  }

  /** Restarts brokers whose graceful stop was still in progress at the healing. */
  #keepCoreUp(core: readonly SimulatedNode[]): void {
    this.#options.time.after(500, () => {
      if (!this.restartsCore) return;
      for (const node of core) if (node.state === 'down') this.#startNode(node);
      this.#keepCoreUp(core);
    });
  }

  #schedule(): void {
    const { time, random, plan, tempo } = this.#options;
    if (!this.#isActive || this.#faults.length === 0) return;
    time.after(random.next() * 2 * plan.faultEveryMs * tempo.scale, () => {
      if (this.#isActive) this.#inject(random.pick(this.#faults));
      this.#schedule();
    });
  }

  #inject(fault: BrokerFault): void {
    const { nodes, random, log } = this.#options;
    if (!this.#isActive) return;
    const node = (random.chance(0.4) ? this.#aLeader() : undefined) ?? random.pick(nodes);
    const other = random.pick(nodes);
    this.#losses.noticeRecovery();
    log(`fault ${fault} on ${node.brokerId} (${node.state}), ${other.brokerId}`);
    if (this.#takesEffect(fault, node, other)) this.#count(fault);
  }

  #count(fault: ClusterFault): void {
    this.effects[fault] = (this.effects[fault] ?? 0) + 1;
  }

  #takesEffect(fault: BrokerFault, node: SimulatedNode, other: SimulatedNode): boolean {
    const { nodes, random, network, clients, workload, time, fail, log } = this.#options;
    const some = toBrokerId(node.brokerId);
    const another = toBrokerId(other.brokerId);
    switch (fault) {
      case 'kill':
      case 'powerLoss':
        if (node.state === 'down') return false;
        this.#crash(node, fault === 'powerLoss');
        return true;
      case 'killInDiskOperation':
        if (node.state === 'down' || node.state === 'paused') return false;
        node.haltAfter = random.below(random.pick([3, 50, 400]));
        return false;
      case 'gracefulRestart':
        if (node.state !== 'running') return false;
        node.stop().then(() => this.#restartLater(node), fail);
        return true;
      case 'allDown': {
        const power = random.chance(0.7);
        for (const each of nodes) this.#crash(each, power);
        return true;
      }
      case 'daysPass':
        // Only once, so that earlier records and committed offsets do not expire.
        if (this.effects.daysPass !== undefined) return false;
        for (const each of nodes) this.#crash(each, random.chance(0.5));
        time.leap(random.between(2, 6) * DAY_MS);
        return true;
      case 'pause':
        if (node.state !== 'running') return false;
        node.pause();
        this.#later(random.pick([300, 4_000]), () => node.resume());
        return true;
      case 'breakLink':
        if (node === other) return false;
        network.breakLink(some, another);
        return true;
      case 'isolate':
      case 'isolateFromPeers':
        if (nodes.length === 1) return false;
        this.#setPeersBlocked(node, true);
        if (fault === 'isolate') clients.block(node.brokerId);
        this.#later(5_000, () => {
          this.#setPeersBlocked(node, false);
          clients.unblock(node.brokerId);
        });
        return true;
      case 'pauseIsolated': {
        // The node resumes as a stale leader that only its clients can reach.
        if (nodes.length === 1 || node.state !== 'running') return false;
        this.#setPeersBlocked(node, true);
        node.pause();
        const pauseMs = random.between(500, 1_500);
        time.after(pauseMs, () => node.resume());
        time.after(pauseMs + 1_000, () => {
          if (this.#isActive) this.#setPeersBlocked(node, false);
        });
        return true;
      }
      case 'blockOneWay':
        if (node === other) return false;
        network.block(some, another);
        this.#later(5_000, () => network.unblock(some, another));
        return true;
      case 'blockClients':
        clients.block(node.brokerId);
        this.#later(4_000, () => clients.unblock(node.brokerId));
        return true;
      case 'breakConnections':
        return clients.breakSome(random, random.pick([0.1, 0.5, 1])) > 0;
      case 'slowDisk':
        this.#spareOneVolume(node);
        node.slowDiskMs = random.pick([5, 50, 300]);
        this.#later(3_000, () => {
          node.slowDiskMs = 0;
        });
        return true;
      case 'slowReads':
        node.slowReadMs = random.pick([30, 300, 2_000]);
        this.#later(10_000, () => {
          node.slowReadMs = 0;
        });
        return true;
      case 'stalledDisk':
        this.#spareOneVolume(node);
        node.stalledUntilMs = time.now + random.next() * 6_000;
        return true;
      case 'failedDisk':
        if (node.state !== 'running') return false;
        node.failNext = random.pick(['write', 'sync', 'sync', 'read']);
        this.#failing.add(node);
        this.#haveFailed.add(node.brokerId);
        return false;
      case 'clockJump': {
        const byMs = node === this.#liar && nodes.length > 1 ? random.pick([-40 * DAY_MS, 40 * DAY_MS]) : 2_000;
        node.jumpClock(random.chance(0.5) ? byMs : -byMs);
        return true;
      }
      case 'transferLeadership': {
        const led = [...(node.driver?.all() ?? [])].filter(({ role }) => role === 'leader');
        if (led.length === 0) return false;
        random.pick(led).transferLeadership().catch(fail);
        return true;
      }
      case 'recreateTopic':
        if (!workload.recreateTopic()) return false;
        // Its old replica is then still being removed when the new one comes.
        if (random.chance(0.5)) {
          other.slowDiskMs = random.pick([100, 300]);
          this.#later(4_000, () => {
            other.slowDiskMs = 0;
          });
        }
        return true;
      case 'addPartitions':
        return workload.addPartitions();
      case 'groupChurn':
        return workload.churnGroup();
      case 'fullDisk':
        if (this.#full.has(node)) return false;
        this.#fill(node, random.pick([0, 20_000, 100_000, 600_000]));
        this.#later(4_000, () => this.#makeRoom(node));
        return true;
      case 'fullWalDisk':
        if (this.#full.has(node) || node.walDisk === undefined) return false;
        this.#fill(node, random.pick([0, 0, 20_000, 300_000]), node.walDisk);
        this.#later(4_000, () => this.#makeRoom(node));
        return true;
      case 'wrongVolumes':
        // Counted when they are refused.
        if (node.state !== 'running') return false;
        node.wrongVolumes = drawWrongVolumes(node, other, random);
        if (node.wrongVolumes !== undefined) this.#restart(node, false);
        return false;
      case 'staleData':
        return this.#staleData(node);
      case 'moveWal':
        if (node.state !== 'running' || node.walDisk !== undefined) return false;
        node.walDisk = node.newDisk();
        this.#crash(node, random.chance(0.5));
        if (random.chance(0.5)) node.haltAfter = random.below(150);
        return true;
      case 'crowdedDisks': {
        if (this.#full.size > 0) return false;
        const leaveBytes =
          Number(this.#options.plan.properties['disk.free.min.bytes']) + random.pick([5_000, 20_000, 200_000]);
        for (const each of nodes) this.#fill(each, leaveBytes);
        this.#later(2_000, () => {
          for (const each of nodes) this.#makeRoom(each);
        });
        return true;
      }
      case 'damageWal':
        return this.#damage(node, flipBitsInWal);
      case 'damageFiles':
        return this.#damage(node, flipBitsInPartitions);
      case 'staleSectors':
        return this.#damage(node, staleSectors);
      case 'misdirectedWrites':
        return this.#damage(node, misdirectedWrite);
      case 'loseFiles':
        return this.#damage(node, loseFiles);
      case 'wipe':
        return this.#wipe(node);
      case 'amnesia':
        return this.#amnesia();
      case 'killAtFailpoint':
        if (node.state === 'paused') return false;
        // A node that is down halts during its next start.
        node.haltAt = random.pick(random.chance(0.5) ? RARE_FAILPOINTS : FAILPOINTS);
        return false;
      case 'killOnCommit':
      case 'killOnGeneration':
        this.#armed = fault;
        return false;
      case 'cutLeader': {
        const leader = this.#aLeader();
        if (leader === undefined) return false;
        const isMute = random.chance(0.5);
        for (const { brokerId } of nodes) {
          if (brokerId === leader.brokerId) continue;
          const [from, to] = isMute ? [leader.brokerId, brokerId] : [brokerId, leader.brokerId];
          network.block(toBrokerId(from), toBrokerId(to));
        }
        this.#later(4_000, () => this.#setPeersBlocked(leader, false));
        return true;
      }
      case 'reassign':
        return reassign(nodes, random, log);
      case 'upgrade':
        return this.#upgrade.begin(() => this.#isActive);
      case 'corruptWire':
        this.#wire.corruptNext(some);
        return false;
      case 'muteChannel':
        return node !== other && network.muteChannel(some, another, random.pick([CHANNEL.append, CHANNEL.bulk]));
      case 'narrowLinks': {
        const bytesPerSecond = random.pick([50_000, 200_000, 1_000_000]);
        for (const { brokerId } of random.chance(0.5) ? [node] : this.#options.nodes)
          network.bandwidth.limit(brokerId, bytesPerSecond);
        this.#later(20_000, () => network.bandwidth.lift());
        return true;
      }
      case 'longSlowDisk':
        node.slowDiskMs = random.pick([20, 100]);
        this.#later(20_000, () => {
          node.slowDiskMs = 0;
        });
        return true;
      case 'recreateIsolated': {
        const leader = this.#leaderOf(this.#groupsOf(random.pick(['metadata', 'offsets'])));
        if (leader === undefined || leader === other || !workload.recreateTopic()) return false;
        const [from, to] = random.shuffle([toBrokerId(leader.brokerId), another]) as [BrokerId, BrokerId];
        network.block(from, to);
        this.#later(5_000, () => network.unblock(from, to));
        return true;
      }
      case 'deleteRecords':
        return workload.deleteRecords();
      case 'copyNodeId':
        return this.#copy(node);
    }
  }

  // -------------------------------------------------------------- finding leaders

  /** The controller, a coordinator or any partition leader. */
  #aLeader(): SimulatedNode | undefined {
    return this.#leaderOf(this.#groupsOf(this.#options.random.pick(['metadata', 'offsets', 'any'])));
  }

  #leaderOf(groups: readonly GroupId[] | undefined): SimulatedNode | undefined {
    const { nodes, random } = this.#options;
    const leads = ({ role, groupId }: RaftGroup): boolean =>
      role === 'leader' && (groups === undefined || groups.includes(groupId));
    const leaders = nodes.filter(({ driver }) => [...(driver?.all() ?? [])].some(leads));
    return leaders.length === 0 ? undefined : random.pick(leaders);
  }

  /** Undefined: all. */
  #groupsOf(kind: 'metadata' | 'offsets' | 'any'): readonly GroupId[] | undefined {
    if (kind === 'any') return undefined;
    if (kind === 'metadata') return [METADATA_GROUP_ID];
    for (const node of this.#options.nodes) {
      const topic = imageOf(node)?.topics.get(CONSUMER_OFFSETS_TOPIC);
      if (topic !== undefined) return topic.partitions.map(({ groupId }) => groupId);
    }
    return [];
  }

  // -------------------------------------------------------------- lost and corrupt data

  #wipe(node: SimulatedNode, restarts = true): boolean {
    const { plan, random, willEnd } = this.#options;
    if (!this.#losses.mayLose(node)) return false;
    willEnd(node);
    node.wipe(random);
    this.#losses.lost(node);
    if (plan.faults.includes('killAtFailpoint') && random.chance(0.5))
      node.haltAt = random.pick(FIRST_START_FAILPOINTS);
    this.#failing.delete(node);
    if (restarts) this.#restartLater(node);
    return true;
  }

  /** One broker lags, one loses its data, and the up-to-date one is unreachable. The first two must wait for it. */
  #amnesia(): boolean {
    const { nodes, random, time, network, clients } = this.#options;
    const leader = this.#leaderOf(this.#groupsOf(random.pick(['metadata', 'any'])));
    if (!this.#losses.mayLoseAny() || leader === undefined) return false;
    const [behind, lost] = random.shuffle(nodes.filter((node) => node !== leader)) as [SimulatedNode, SimulatedNode];
    this.#setPeersBlocked(behind, true);
    time.after(random.between(50, 500), () => {
      // Links that are still blocked after the healing must stay blocked.
      if (!this.#isActive) return;
      if (leader.state !== 'running' || !this.#wipe(lost, false)) {
        this.#setPeersBlocked(behind, false);
        return;
      }
      this.#count('amnesia');
      this.#setPeersBlocked(leader, true);
      clients.block(leader.brokerId);
      for (const node of nodes) {
        if (node !== leader && node !== behind) {
          network.unblock(toBrokerId(node.brokerId), toBrokerId(behind.brokerId));
          network.unblock(toBrokerId(behind.brokerId), toBrokerId(node.brokerId));
        }
      }
      this.#startNode(lost);
      time.after(random.between(1_500, 4_000), () => {
        if (!this.#isActive) return;
        this.#setPeersBlocked(leader, false);
        clients.unblock(leader.brokerId);
      });
    });
    return false;
  }

  #damage(node: SimulatedNode, damage: Damage): boolean {
    const { random, log } = this.#options;
    const damaged = this.#losses.victim(node);
    if (damaged === undefined) return false;
    // Partition files are corrupted while in use. WAL corruption is found at the next start.
    if (damage !== flipBitsInPartitions && damaged.state !== 'down') this.#crash(damaged, random.chance(0.5));
    const { disk, walDisk } = damaged;
    const hitsWal =
      walDisk !== undefined && (damage === flipBitsInWal || (IN_ANY_FILE.has(damage) && random.chance(0.5)));
    const what = damage(hitsWal ? walDisk : disk, random);
    if (what === undefined) return false;
    log(`broker ${damaged.brokerId}: ${what}`);
    return true;
  }

  /** The data volume goes back by some seconds, and the WAL does not. The broker may refuse that, or repair it. */
  #staleData(node: SimulatedNode): boolean {
    const { random, log } = this.#options;
    const victim = node.walDisk === undefined ? undefined : this.#losses.victim(node);
    if (victim?.walDisk === undefined || victim.state !== 'running') return false;
    const { disk } = victim;
    const snapshot = victim.snapshotOf(disk);
    this.#later(1_500, () => {
      if (victim.disk !== disk) return;
      this.#crash(victim, random.chance(0.5));
      victim.disk = snapshot;
      victim.wrongVolumes = undefined;
      snapshot.capacityBytes = disk.capacityBytes;
      log(`broker ${victim.brokerId}: its data volume is restored from a snapshot`);
      this.#count('staleData');
    });
    return false;
  }

  #spareOneVolume(node: SimulatedNode): void {
    if (node.walDisk !== undefined) node.spared = this.#options.random.pick(['data', 'wal', undefined] as const);
  }

  /** The fault is counted when the copy is rejected. */
  #copy(node: SimulatedNode): boolean {
    const { nodes, time, random, peers, fail, log } = this.#options;
    const isRegistered = nodes.some((each) => imageOf(each)?.brokers.has(toBrokerId(node.brokerId)) === true);
    // A copy of the only broker forms a cluster of its own, if that one is down.
    if (nodes.length === 1 || !isRegistered || this.#copies.has(node)) return false;
    const ended = (): void => {
      this.#count('copyNodeId');
      this.#later(500, () => copy.start());
    };
    const copy = new CopiedBroker({ node, time, random: random.fork(), peers, ended, fail, log });
    this.#copies.set(node, copy);
    copy.start();
    return false;
  }

  // -------------------------------------------------------------- nodes and links

  #fill(node: SimulatedNode, leaveBytes: number, disk = node.disk): void {
    this.#full.add(node);
    disk.capacityBytes = disk.usedBytes + leaveBytes;
  }

  #makeRoom(node: SimulatedNode): void {
    node.disk.capacityBytes = ROOMY_BYTES;
    if (node.walDisk !== undefined) node.walDisk.capacityBytes = ROOMY_BYTES;
    this.#full.delete(node);
  }

  #setPeersBlocked(node: SimulatedNode, isBlocked: boolean): void {
    const { nodes, network } = this.#options;
    const own = toBrokerId(node.brokerId);
    for (const { brokerId } of nodes) {
      const peer = toBrokerId(brokerId);
      if (peer === own) continue;
      if (isBlocked) {
        network.block(own, peer);
        network.block(peer, own);
      } else {
        network.unblock(own, peer);
        network.unblock(peer, own);
      }
    }
  }

  #halted(node: SimulatedNode, operation: string, isNamed: boolean): void {
    const { random, log } = this.#options;
    if (node.state === 'down') return;
    log(`broker ${node.brokerId} dies in a disk operation: ${operation}`);
    this.#count(isNamed ? 'killAtFailpoint' : 'killInDiskOperation');
    this.effects[`kill at ${operation}`] = (this.effects[`kill at ${operation}`] ?? 0) + 1;
    this.#crash(node, random.chance(0.5));
  }

  #crash(node: SimulatedNode, power: boolean, restarts = true): void {
    if (node.state === 'down') return;
    this.#options.willEnd(node);
    node.crash(this.#options.random, power);
    this.#failing.delete(node);
    if (restarts) this.#restartLater(node);
  }

  /** Restarts with little delay. */
  #restart(node: SimulatedNode, gracefully: boolean): void {
    const { time, random, fail } = this.#options;
    const start = (): void => {
      if (this.#isActive && node.state === 'down') this.#startNode(node);
    };
    if (gracefully && node.state === 'running') {
      node.stop().then(start, fail);
      return;
    }
    this.#crash(node, false, false);
    time.after(random.below(100), start);
  }

  #restartLater(node: SimulatedNode): void {
    const { random } = this.#options;
    this.#later(random.pick([200, 1_000, 4_000]), () => {
      if (node.state === 'down') this.#startNode(node);
    });
  }

  #startNode(node: SimulatedNode): void {
    this.#options.log(`start broker ${node.brokerId}`);
    node.start();
  }

  /** Within `maxMs`, unless everything is healed before. */
  #later(maxMs: number, callback: () => void): void {
    const { time, random, tempo } = this.#options;
    time.after(random.next() * maxMs * tempo.faultScale, () => {
      if (this.#isActive) callback();
    });
  }
}

function isDiskError(error: unknown): boolean {
  for (let at: unknown = error; at instanceof Error; at = at.cause) if (at instanceof DiskError) return true;
  return false;
}
