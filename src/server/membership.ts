/** The first phase of the start: opens the data directory and its WAL, and forms or joins the cluster. */

import { introduceToAll, type PeerDirectory } from '../broker/cluster/membership/peer-directory.ts';
import type { StoreClaims } from '../broker/cluster/membership/store-claims.ts';
import { budgetShare } from '../broker/config/memory-budgets.ts';
import { Keeper } from '../broker/partition/kept/keeper.ts';
import { KeptFiles } from '../broker/partition/kept/kept-files.ts';
import { dropIndexes } from '../broker/partition/log/drop-indexes.ts';
import { SalvagedReplicas } from '../broker/salvage/salvaged-replicas.ts';
import type { VoterAddress } from '../raft/identity/cluster-identity.ts';
import { voterListProblem } from '../raft/identity/cluster-identity.ts';
import type { Formation } from '../raft/identity/formation.ts';
import { ClusterFormation } from '../raft/identity/formation.ts';
import { PeerSessionFile } from '../raft/identity/peer-session-file.ts';
import { Store } from '../raft/identity/store.ts';
import { examining, StoreRetiredError } from '../raft/identity/store-claim.ts';
import { WAL_FOLDER } from '../raft/identity/wal-directory.ts';
import { WalMarker } from '../raft/identity/wal-marker.ts';
import { isSamePlace } from '../raft/transport.ts';
import { BackgroundTask } from '../std/background-task.ts';
import type { BrokerId } from '../std/brands.ts';
import { brokerId } from '../std/brands.ts';
import { fromHex } from '../std/hex.ts';
import { firstSegmentBytes, usualSegmentBytes } from '../wal/segment-size.ts';
import { DEFAULT_CACHE_BYTES, Wal, type WalOptions } from '../wal/wal.ts';
import { replaceLostWal } from './replace-lost-wal.ts';
import type { StartContext } from './start-context.ts';

const WAL_POSITION_INTERVAL_MS = 10_000;

export class Membership {
  readonly store: Store;
  readonly sessions: PeerSessionFile;
  readonly walMarker: WalMarker;
  readonly voters: readonly VoterAddress[];
  readonly formation: ClusterFormation;
  readonly keeper: Keeper;
  /** Other brokers introduce themselves from the start. Later phases set these two, which need the metadata. */
  claims: StoreClaims | undefined;
  peers: PeerDirectory | undefined;
  readonly #context: StartContext;
  #condemned: Promise<void> | undefined;
  #closeWal: (() => Promise<void>) | undefined;

  static async open(context: StartContext): Promise<Membership> {
    const { disk, random, log } = context.machine;
    const files = await dropIndexes(disk);
    if (files > 0) log.warn({ files }, 'Removed index files to start on a full disk; they are rebuilt when needed');
    const store = await Store.open(disk, random, brokerId(context.config['node.id']));
    const sessions = await PeerSessionFile.open(disk);
    const walMarker = await WalMarker.open(context.rawDisk, store);
    if (context.walVolume !== undefined) await context.walVolume.prepare(store, walMarker.durableLsn);
    return new Membership(context, store, sessions, walMarker);
  }

  private constructor(context: StartContext, store: Store, sessions: PeerSessionFile, walMarker: WalMarker) {
    const { config, machine } = context;
    this.#context = context;
    this.store = store;
    this.sessions = sessions;
    this.walMarker = walMarker;
    this.voters = config['controller.quorum.voters'].map((voter) => ({ ...voter, brokerId: brokerId(voter.brokerId) }));
    this.keeper = new Keeper({
      files: new KeptFiles(machine.disk, context.fail, {
        settleMs: 2 * config['log.retention.check.interval.ms'],
        ...machine.keptSettings,
      }),
      clock: machine.clock,
      log: machine.log,
      session: store.session,
      segmentBytes: usualSegmentBytes(config['wal.segment.bytes']),
      freeMinBytes: config['disk.free.min.bytes'],
      freeBytes: () => context.space.freeBytes,
    });
    this.formation = new ClusterFormation({
      store,
      voters: this.voters,
      address: config.raftAdvertised,
      brokerHost: config['broker.host'],
      replaces: config['replaced.directory.id'],
      network: machine.peers.formation,
      judge: (asker) => (this.claims === undefined ? examining(asker.storeId) : this.claims.judge(asker)),
      timers: machine.timers,
      log: machine.log,
    });
  }

  /** Opens the Raft port, because the other voters need this broker's response to form the cluster. */
  async join(): Promise<Member> {
    const { config, machine, processSources, shutdown } = this.#context;
    const { store, voters, formation } = this;
    const { log, peers } = machine;
    const id = brokerId(config['node.id']);
    shutdown.first(() => formation.stop());
    shutdown.defer(() => this.#closeWal?.());
    shutdown.defer(() => peers.close());
    peers.answer(id, formation, (presence) => this.peers?.introduce(presence));
    peers.reportReadiness?.(processSources.isReady);
    await peers.listen(config['raft.listener']);
    // Directories that were declared lost can return as a majority. They must learn of it before they elect a leader.
    const known = store.cluster === undefined ? [] : otherVoters(id, [...voters, ...store.cluster.initialVoters]);
    // The WAL exists before the directory is bound to a cluster, so a bound directory without a WAL has lost it.
    const [wal] = await Promise.all([this.#openWal(), introduceToAll(known, this.introduce)]);
    const salvaged = await SalvagedReplicas.open(machine.disk);
    const formed = await formation.run();
    log.info({ clusterId: formed.clusterId, kind: formed.kind, session: store.session }, 'Joined the cluster');
    const disagreement = voterListProblem(voters, formed.initialVoters);
    if (disagreement !== undefined) log.warn({}, disagreement);
    return { id, membership: this, formed, wal, salvaged };
  }

  readonly introduce = async (place: VoterAddress): Promise<void> => {
    try {
      await this.formation.introduce(place);
    } catch (error) {
      await (error instanceof StoreRetiredError ? this.condemn('the cluster has retired it') : this.#condemned);
      throw error;
    }
  };

  /** Marks the data directory, so that no broker starts on it again. */
  condemn(reason: string): Promise<void> {
    this.#condemned ??= this.store.condemn(reason);
    return this.#condemned;
  }

  async #openWal(): Promise<Wal> {
    const { config, machine, walVolume, fail } = this.#context;
    const { store, walMarker, keeper } = this;
    const { disk, clock, timers, log } = machine;
    const { segmentBytes } = keeper;
    const { checkMs, lapMs } = (await keeper.files.load()).settings;
    const options: WalOptions = {
      disk: walVolume?.disk ?? disk,
      clock,
      timers,
      log,
      directory: walVolume === undefined ? WAL_FOLDER : '.',
      storeId: fromHex(store.storeId),
      segmentBytes,
      firstSegmentBytes: firstSegmentBytes(segmentBytes),
      bytesLimit: walVolume?.bytesLimit ?? config['wal.max.bytes'],
      cacheBytes: Math.floor(DEFAULT_CACHE_BYTES * Math.max(0.5, budgetShare(config))),
      otherStallMs: walVolume && (() => walVolume.dataStallMs()),
      keeping: { keeper, checkMs, lapMs },
    };
    await replaceLostWal(disk, walMarker, options);
    const wal = await Wal.open({ ...options, check: (lastLsn) => walMarker.check(lastLsn) });
    if (walVolume !== undefined) await walVolume.opened(wal);
    const run = (): Promise<void> => walVolume?.record(walMarker, wal.flushedLsn) ?? walMarker.record(wal.flushedLsn);
    await run();
    const task = new BackgroundTask({ timers, intervalMs: WAL_POSITION_INTERVAL_MS, run, fail });
    task.start();
    this.#closeWal = async () => {
      task.stop();
      disk.giveUp();
      walVolume?.disk.giveUp();
      await wal.close();
      await run();
    };
    return wal;
  }
}

export interface Member {
  readonly id: BrokerId;
  readonly membership: Membership;
  readonly formed: Formation;
  readonly wal: Wal;
  readonly salvaged: SalvagedReplicas;
}

/** Each address once. */
function otherVoters(own: BrokerId, voters: readonly VoterAddress[]): VoterAddress[] {
  return voters.filter(
    (voter, at) => voter.brokerId !== own && voters.findIndex((other) => isSamePlace(other, voter)) === at,
  );
}
