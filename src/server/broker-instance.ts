/**
 * One broker, put together from its parts on the machine that it is given: the order in which they start and stop is the content of this file.
 *
 * Start: store identity → WAL → cluster identity → replicas and links → cluster services → Kafka listener. The Raft port answers from the beginning, because others need this broker's word to form
 * the cluster; HTTP answers from the beginning, too, so that a broker that waits for the others can be seen waiting.
 * Stop: no new requests → leaderships move away → checkpoints → links, WAL and files close.
 */

import { BACKUP } from '../admin-api/backup.ts';
import { DOCTOR } from '../admin-api/doctor.ts';
import type { Finding } from '../admin-api/finding.ts';
import { LAKE } from '../admin-api/lake.ts';
import { RESTORE } from '../admin-api/restore.ts';
import { refuseAll, serve } from '../admin-api/serve.ts';
import type { Cluster } from '../broker/cluster/cluster.ts';
import { ClusterServices } from '../broker/cluster/cluster-services.ts';
import { ClusterTime } from '../broker/cluster/cluster-time.ts';
import { securityLevelRefusal } from '../broker/cluster/level-refusals.ts';
import { MetadataFreshness } from '../broker/cluster/metadata-freshness.ts';
import type { MetadataState } from '../broker/cluster/metadata-state.ts';
import { MetadataStateMachine } from '../broker/cluster/metadata-state-machine.ts';
import { introduceToAll, introductionTask, PeerDirectory } from '../broker/cluster/peer-directory.ts';
import { registeredBrokers } from '../broker/cluster/registered-brokers.ts';
import { encodeReplicaDescriptor } from '../broker/cluster/replica-descriptor.ts';
import { StoreClaims } from '../broker/cluster/store-claims.ts';
import { refuseStore } from '../broker/cluster/store-policy.ts';
import { createAuthorizer } from '../broker/config/authorizer-properties.ts';
import type { BrokerConfig } from '../broker/config/broker-config.ts';
import { hasLake } from '../broker/config/lake-properties.ts';
import { HTTP_LISTENER } from '../broker/config/listener.ts';
import { openListeners } from '../broker/config/open-listeners.ts';
import { replicationFactor } from '../broker/config/replication-factor.ts';
import type { Coordinator } from '../broker/coordinator/coordinator.ts';
import { ClusterObserver } from '../broker/events/cluster-observer.ts';
import { EventLog } from '../broker/events/event-log.ts';
import { eventStream } from '../broker/events/event-stream.ts';
import { raftReport } from '../broker/events/raft-report.ts';
import { findProblems, findProblemsInSteps } from '../broker/findings/find-problems.ts';
import { activityOf, RecentActivity } from '../broker/findings/recent-activity.ts';
import { AdminHttp } from '../broker/http/admin-http.ts';
import { httpAddress, refuseStranger } from '../broker/http/http-access.ts';
import { ownNamesOf, refuseHttpRequest } from '../broker/http/refuse-http-request.ts';
import { brokerLoad } from '../broker/metrics/broker-load.ts';
import { createMetricsRegistry, createProcessRegistry } from '../broker/metrics/broker-metrics.ts';
import { EventLoopMonitor } from '../broker/metrics/event-loop-monitor.ts';
import type {
  GroupPosition,
  ListenerSources,
  MetricSources,
  ProcessFacts,
  ProcessSources,
} from '../broker/metrics/metric-sources.ts';
import { scrape } from '../broker/metrics/scrape.ts';
import { sumOf } from '../broker/metrics/sum-of.ts';
import type { ClientListener } from '../broker/network/client-listener.ts';
import type { MemoryBudget } from '../broker/network/memory-budget.ts';
import type { ReadKeySet } from '../broker/network/sasl-servers.ts';
import { firstUsersOf } from '../broker/network/sasl-servers.ts';
import { dropIndexes } from '../broker/partition/log/drop-indexes.ts';
import { RetentionHold } from '../broker/partition/retention-hold.ts';
import { Recovery } from '../broker/recovery/recovery.ts';
import type { DescriptorShares } from '../broker/replicas/descriptor-shares.ts';
import { Partitions } from '../broker/replicas/partitions.ts';
import { PatientDisk } from '../broker/replicas/patient-disk.ts';
import { SpaceWatcher } from '../broker/replicas/space-watcher.ts';
import { type Authorizer, NO_AUTHORIZER } from '../broker/security/authorizer.ts';
import { ClientQuotas } from '../broker/security/client-quotas.ts';
import { GroupCoordinator } from '../modules/groups/group-coordinator.ts';
import type { Lake } from '../modules/lake/export/lake.ts';
import { lakeCommands } from '../modules/lake/lake-commands.ts';
import { lakeSources } from '../modules/lake/lake-sources.ts';
import type { TopicExportsOptions } from '../modules/lake/topic-exports.ts';
import { serveTopicSources } from '../modules/lake/topic-source.ts';
import type { RemoteStorage, RemoteStorageOptions } from '../modules/remote/remote-storage.ts';
import { tieredTopics } from '../modules/remote/tiered-topics.ts';
import { RestoreSource } from '../modules/restore/restore-source.ts';
import { Restores } from '../modules/restore/restores.ts';
import { UncopiedRecords } from '../modules/restore/uncopied-records.ts';
import { OrphanedTransactions } from '../modules/transactions/orphaned-transactions.ts';
import { TransactionCoordinator } from '../modules/transactions/transaction-coordinator.ts';
import { RaftDriver } from '../raft/driver/raft-driver.ts';
import { COMMIT_BUCKETS_MS } from '../raft/driver/raft-driver-metrics.ts';
import { type VoterAddress, voterListProblem } from '../raft/identity/cluster-identity.ts';
import { ClusterFormation, type Formation } from '../raft/identity/formation.ts';
import { PeerSessionFile } from '../raft/identity/peer-session-file.ts';
import { refusedStoreMessage, Store } from '../raft/identity/store.ts';
import { directoryId, examining, StoreRetiredError } from '../raft/identity/store-claim.ts';
import { WalWitness } from '../raft/identity/wal-witness.ts';
import type { PeerNetwork } from '../raft/peer-network.ts';
import type { RaftGroup } from '../raft/raft-group.ts';
import type { StateMachine } from '../raft/state-machine.ts';
import { isSamePlace } from '../raft/transport.ts';
import { BackgroundTask } from '../std/background-task.ts';
import { type BrokerId, brokerId, METADATA_GROUP_ID, replicaId } from '../std/brands.ts';
import type { Disk } from '../std/disk.ts';
import type { Environment } from '../std/environment.ts';
import { HIGHEST_FEATURE_LEVEL } from '../std/feature-level.ts';
import { fromHex } from '../std/hex.ts';
import type { HttpReply, HttpRequest, HttpServer } from '../std/http.ts';
import type { Log } from '../std/log.ts';
import type { MemoryPool } from '../std/memory-pool.ts';
import type { Listener, Network } from '../std/network.ts';
import type { OpenStore } from '../std/object-store.ts';
import { Pace } from '../std/pace.ts';
import { releasedEntryBytesMax } from '../std/size-limits.ts';
import { sleep } from '../std/sleep.ts';
import { usualSegmentBytes } from '../wal/segment-size.ts';
import { Wal } from '../wal/wal.ts';
import { ClientFront } from './client-front.ts';

const WAL_DIRECTORY = 'wal';
const WAL_POSITION_INTERVAL_MS = 10_000;
/** After a start; until then nobody is missed. */
const LINKS_EXPECTED_MS = 2_000;
const METADATA_ATTEMPTS_UNSAID = 3;
const METADATA_REFRESH_TIMEOUT_MS = 2_000;
const METADATA_RETRY_MS = 50;

export interface BrokerMachine extends Environment {
  readonly network: Network;
  /** For this broker alone, not listening yet. */
  readonly peers: PeerNetwork;
  readonly http: HttpServer;
  readonly log: Log;
  /** Undefined: who logged in, was denied or changed what is said in the log, too. */
  readonly auditLog?: Log | undefined;
  /** For tests of rolling upgrades: the broker knows no higher feature level. */
  readonly highestFeatureLevel?: number;
  /** Undefined: tables have no place (`hasLake`), and nothing of the export is loaded. */
  createExports?(options: TopicExportsOptions): Lake;
  /** The public keys at an address, with which logins by tokens are checked. */
  readonly readKeySet?: ReadKeySet;
  /** Where backups are that a restore asks for; undefined: this broker reads none. */
  readonly openStore?: OpenStore;
  /** Undefined: without remote.storage.url, and nothing of it is loaded. */
  createRemoteStorage?(options: RemoteStorageOptions): RemoteStorage;
  /** Undefined: as many as the configuration wants. */
  readonly descriptors?: DescriptorShares;
  /** Shows each replica's state machine before it is used, to whoever watches over several brokers. */
  watchStateMachine?(group: RaftGroup, stateMachine: StateMachine): void;
  processFacts(): Omit<ProcessFacts, 'eventLoopDelayMs'>;
}

/** The data directory must not be used as it is; the message is the line to print. */
export class StoreError extends Error {
  override name = 'StoreError';
}

interface Identity {
  readonly id: BrokerId;
  readonly store: Store;
  readonly sessions: PeerSessionFile;
  readonly witness: WalWitness;
}

interface Membership {
  readonly formation: ClusterFormation;
  readonly formed: Formation;
  readonly voters: readonly VoterAddress[];
  introduce(place: VoterAddress): Promise<void>;
}

interface Replicas {
  readonly driver: RaftDriver;
  readonly partitions: Partitions;
  readonly stateMachine: MetadataStateMachine;
  readonly time: ClusterTime;
  readonly quotas: ClientQuotas;
  readonly events: EventLog;
}

export class BrokerInstance {
  readonly #config: BrokerConfig;
  readonly #machine: BrokerMachine;
  readonly #onFailure: (error: unknown) => void;
  readonly #front: ClientFront;
  readonly #eventLoop: EventLoopMonitor;
  readonly #disk: PatientDisk;
  readonly #impatientDisk: Disk;
  readonly #space: SpaceWatcher;
  #admin: AdminHttp | undefined;
  #findProblems: (() => readonly Finding[]) | undefined;
  #activity: RecentActivity | undefined;
  #httpListener: Listener | undefined;
  #formation: ClusterFormation | undefined;
  #peerDirectory: PeerDirectory | undefined;
  #introduction: BackgroundTask | undefined;
  #claims: StoreClaims | undefined;
  #condemned: Promise<void> | undefined;
  #recovery: Recovery | undefined;
  #wal: Wal | undefined;
  #closeWal: (() => Promise<void>) | undefined;
  #driver: RaftDriver | undefined;
  #partitions: Partitions | undefined;
  #services: ClusterServices | undefined;
  #coordinator: GroupCoordinator | undefined;
  #transactions: TransactionCoordinator | undefined;
  #lake: Lake | undefined;
  #hold: RetentionHold | undefined;
  #restores: Restores | undefined;
  #restoreSource: RestoreSource | undefined;
  #remote: RemoteStorage | undefined;
  #authorizer: Authorizer = NO_AUTHORIZER;
  #isServing = false;
  #isStopping = false;
  /** How often the store was started. */
  #session = 0;
  #freshness: MetadataFreshness | undefined;

  /** `onFailure`: the broker can not go on and its process has to end, without a graceful stop. */
  constructor(config: BrokerConfig, machine: BrokerMachine, onFailure: (error: unknown) => void) {
    this.#config = config;
    this.#impatientDisk = machine.disk;
    this.#disk = new PatientDisk(machine.disk, machine.timers, machine.log);
    this.#machine = { ...machine, disk: this.#disk };
    this.#onFailure = onFailure;
    this.#front = new ClientFront({ config, machine: this.#machine, onFailure });
    this.#eventLoop = new EventLoopMonitor(machine.clock, machine.timers);
    this.#space = new SpaceWatcher({
      disk: machine.disk,
      timers: machine.timers,
      log: machine.log,
      freeMinBytes: config['disk.free.min.bytes'],
      reserveBytes: config['disk.reserve.bytes'],
      isWriteWaiting: () => this.#disk.isWaiting,
      intervalMs: config['disk.check.interval.ms'],
      onChange: (refusesProduce) => {
        if (this.#driver !== undefined) this.#driver.diskFull = refusesProduce;
        if (refusesProduce) this.#partitions?.makeRoom();
      },
      onFailure,
    });
  }

  /** The replicas of this broker, once they run; for whoever watches over several brokers. */
  get driver(): RaftDriver | undefined {
    return this.#driver;
  }

  /** What it holds for clients, other brokers and its disk; nothing before the replicas run. */
  memoryPools(): MemoryPool[] {
    const driver = this.#driver;
    if (driver === undefined) return [];
    const { tail } = this.#partitions!;
    const { entryCache } = this.#wal!;
    const { proposedBytes, receivedBytes, config } = driver;
    return [
      { name: 'requests', ...usageOf(this.#front.requestMemory) },
      { name: 'responses', ...usageOf(this.#front.responseMemory) },
      { name: 'forwarded', ...usageOf(this.#front.forwardedMemory) },
      { name: 'proposed', usedBytes: proposedBytes, limitBytes: config.brokerProposedBytesMax },
      { name: 'received', usedBytes: receivedBytes, limitBytes: config.brokerReceivedBytesMax },
      { name: 'tail', usedBytes: tail.usedBytes, limitBytes: tail.budgetBytes },
      { name: 'entries', usedBytes: entryCache.bytes, limitBytes: entryCache.budgetBytes },
      ...(this.#remote?.tier.memoryPools() ?? []),
      ...(this.#restoreSource === undefined ? [] : [this.#restoreSource.records.memoryPool]),
    ];
  }

  /** Port of the Kafka listener, once started. */
  get kafkaPort(): number {
    return this.#front.listener?.port ?? this.#config.listeners[0]!.port;
  }

  /** Resolves when clients are served. Waits for the other voters if the cluster is new. Rejects with an error whose message is for people. */
  async start(): Promise<void> {
    this.#eventLoop.start();
    const { http } = this.#machine;
    this.#httpListener = await http.listen(httpAddress(this.#config), (request) => this.#answerHttp(request));
    await this.#space.start();
    const identity = await this.#openStore();
    this.#session = identity.store.session;
    const membership = await this.#joinCluster(identity);
    const replicas = this.#createDriver(identity, membership);
    const services = this.#createServices(identity, membership, replicas);
    const coordinator = this.#createCoordinator(replicas, services);
    await this.#takePart(membership, replicas, services);
    await this.#serve(replicas, services, coordinator);
  }

  /** Who this broker is. */
  async #openStore(): Promise<Identity> {
    const { disk, random, log } = this.#machine;
    const id = brokerId(this.#config['node.id']);
    const files = await dropIndexes(disk);
    if (files > 0) log.warn({ files }, 'Removed index files to start on a full disk; they are rebuilt when needed');
    const store = await Store.open(disk, random, id);
    const sessions = await PeerSessionFile.open(disk);
    return { id, store, sessions, witness: await WalWitness.open(this.#impatientDisk, store) };
  }

  /** The Raft port answers from here on: others need this broker's word to form the cluster. */
  async #joinCluster({ id, store, witness }: Identity): Promise<Membership> {
    const config = this.#config;
    const { timers, log, peers: peerNetwork } = this.#machine;
    const voters = config['controller.quorum.voters'].map((voter) => ({
      ...voter,
      brokerId: brokerId(voter.brokerId),
    }));
    const formation = new ClusterFormation({
      store,
      voters,
      address: config.raftAdvertised,
      replaces: config['replaced.directory.id'],
      network: peerNetwork.formation,
      judge: (asker) => (this.#claims === undefined ? examining(asker.storeId) : this.#claims.judge(asker)),
      timers,
      log,
    });
    this.#formation = formation;
    peerNetwork.answer(id, formation, (presence) => this.#peerDirectory?.introduce(presence));
    peerNetwork.reportReadiness?.(this.#processSources().isReady);
    await peerNetwork.listen(config['raft.listener']);
    const introduce = async (place: VoterAddress): Promise<void> => {
      try {
        await formation.introduce(place);
      } catch (error) {
        if (error instanceof StoreRetiredError) this.#condemned ??= store.condemn('the cluster has gone on without it');
        await this.#condemned;
        throw error;
      }
    };
    // Directories that were declared lost can come back as a majority. They must hear of it before they elect a leader.
    const known = store.cluster === undefined ? [] : otherVoters(id, [...voters, ...store.cluster.initialVoters]);
    // The WAL before the store is bound to a cluster: a bound store without a WAL has lost it.
    await Promise.all([this.#openWal(store, witness), introduceToAll(known, introduce)]);
    const formed = await formation.run();
    log.info({ clusterId: formed.clusterId, kind: formed.kind, session: store.session }, 'Member of the cluster');
    const disagreement = voterListProblem(voters, formed.initialVoters);
    if (disagreement !== undefined) log.warn({}, disagreement);
    return { formation, formed, voters, introduce };
  }

  async #openWal(store: Store, witness: WalWitness): Promise<void> {
    const { disk, clock, timers, log } = this.#machine;
    const wal = await Wal.open({
      disk,
      clock,
      timers,
      log,
      directory: WAL_DIRECTORY,
      storeId: fromHex(store.storeId),
      segmentBytes: usualSegmentBytes(this.#config['wal.segment.bytes']),
      bytesLimit: this.#config['wal.max.bytes'],
      check: (lastLsn) => witness.check(lastLsn),
    });
    this.#wal = wal;
    const run = (): Promise<void> => witness.record(wal.flushedLsn);
    await run();
    const task = new BackgroundTask({ timers, intervalMs: WAL_POSITION_INTERVAL_MS, run, fail: this.#onFailure });
    task.start();
    this.#closeWal = async () => {
      task.stop();
      await wal.close();
      await run();
    };
  }

  /** The replicas of this broker and its links, which do nothing yet. */
  #createDriver({ id, store, sessions, witness }: Identity, { formed }: Membership): Replicas {
    const config = this.#config;
    const { disk, random, clock, timers, log, peers: peerNetwork } = this.#machine;
    const highestFeatureLevel = this.#machine.highestFeatureLevel ?? HIGHEST_FEATURE_LEVEL;
    const stateMachine = new MetadataStateMachine({ clusterId: formed.clusterId, disk, timers, highestFeatureLevel });
    const transport = peerNetwork.createTransport({
      local: {
        brokerId: id,
        storeId: store.storeId,
        session: store.session,
        incarnation: store.incarnation,
        openedLsn: witness.openedLsn,
        clusterId: formed.clusterId,
        featureLevel: highestFeatureLevel,
        clientAddresses: config.advertised,
      },
      sessions,
      timers,
      random,
      log,
      acceptPeer: (peer) => refuseStore(stateMachine.image, peer, (broker) => this.#driver?.liveStoreOf(broker)),
      refuseRollback: (peer) => witness.refuseRollback(peer),
      ownStoreIsStale: (reason) => {
        this.#condemned ??= store.condemn(reason);
        this.#condemned.then(
          () => this.#onFailure(new StoreError(refusedStoreMessage(reason))),
          (error: unknown) => this.#onFailure(error),
        );
      },
      fatal: this.#onFailure,
    });
    this.#authorizer = createAuthorizer(config, () => stateMachine.image.security.acls);
    const quotas = new ClientQuotas({
      quotas: () => stateMachine.image.security.quotas,
      clock,
      burstMs: (config['quota.window.num'] - 1) * config['quota.window.size.seconds'] * 1000,
    });
    this.#remote = this.#machine.createRemoteStorage?.({
      clusterId: formed.clusterId,
      config,
      environment: this.#machine,
      log,
    });
    this.#restoreSource = this.#createRestoreSource(() => stateMachine.image);
    const source = this.#restoreSource;
    stateMachine.onImageChanged(() => source?.forget());
    const refresh = async (): Promise<boolean> =>
      this.#services?.controller.refresh(METADATA_REFRESH_TIMEOUT_MS) ?? false;
    const partitions = new Partitions({
      machine: this.#machine,
      config,
      hold: this.#createHold(),
      cold: this.#remote?.tier.cold,
      confirmTiered: this.#remote?.tier.confirm,
      backups: source,
      isSpaceShort: () => this.#space.refusesProduce,
      filesMax: this.#machine.descriptors?.partitionFiles,
      image: () => stateMachine.image,
      refresh,
      onFailure: this.#onFailure,
      coordinatorOf: (topic) => this.#coordinatorOf(topic),
      onRemoteDamage: (partition, damage) => this.#remote?.tier.foundDamage(partition, damage),
    });
    this.#partitions = partitions;
    const driver = new RaftDriver({
      brokerId: id,
      storeId: store.storeId,
      featureLevel: highestFeatureLevel,
      clientAddresses: config.advertised,
      clusterLevel: () => stateMachine.image.featureLevel,
      refreshClusterLevel: refresh,
      clock,
      timers,
      random,
      log,
      storage: this.#wal!,
      transport,
      createStateMachine: (group, descriptor) => {
        const created = partitions.createStateMachine(group, descriptor, stateMachine);
        this.#machine.watchStateMachine?.(group, created);
        return created;
      },
      onPeerFlushed: (peer, flushedLsn) => witness.heard(peer, flushedLsn),
      destroyRemains: (_, removed) => partitions.destroyRemains(removed),
      ...(source === undefined ? {} : { readSeed: (group) => source.read(partitions.find(group)) }),
      fatal: this.#onFailure,
      config: {
        electionTimeoutMs: config['raft.election.timeout.ms'],
        heartbeatIntervalMs: config['raft.heartbeat.interval.ms'],
        livenessTimeoutMs: config['raft.liveness.timeout.ms'],
        flushWaitMaxMs: config['raft.disk.stall.limit.ms'],
        replicaLagTimeMaxMs: config['replica.lag.time.max.ms'],
        releasedEntryBytesMax: releasedEntryBytesMax(config['wal.segment.bytes']),
        groupProposedBytesMax: config['raft.group.max.uncommitted.bytes'],
        brokerProposedBytesMax: config['raft.max.uncommitted.bytes'],
      },
    });
    this.#driver = driver;
    const events = new EventLog(store.session, clock);
    const tell = events.add.bind(events);
    new ClusterObserver({ raft: driver, image: () => stateMachine.image, clock, tell }).start();
    const time = new ClusterTime({
      brokerId: id,
      raft: driver,
      clock,
      committedMs: () => stateMachine.image.clusterTimeMs,
      registeredBrokers: () => stateMachine.image.brokers.values(),
    });
    partitions.useDriver(driver, time);
    driver.diskFull = this.#space.refusesProduce;
    return { driver, partitions, stateMachine, time, quotas, events };
  }

  /** Undefined: this broker reads no backups. */
  #createRestoreSource(image: () => MetadataState): RestoreSource | undefined {
    const { openStore } = this.#machine;
    if (openStore === undefined) return undefined;
    const records = new UncopiedRecords({
      environment: this.#machine,
      cacheBytes: this.#config['remote.fetch.cache.bytes'],
      pace: new Pace(this.#machine, this.#config['remote.log.manager.fetch.max.bytes.per.second']),
    });
    return new RestoreSource({ openStore, records, image });
  }

  /** Undefined: no topic can be exported. */
  #createHold(): RetentionHold | undefined {
    if (!hasLake(this.#config)) return undefined;
    const { clock, log } = this.#machine;
    const bytesMax = this.#config['iceberg.retention.hold.bytes'];
    this.#hold = new RetentionHold({ clock, log, bytesMax, isSpaceShort: () => this.#space.refusesProduce });
    return this.#hold;
  }

  #createServices({ id, store }: Identity, { formation, formed }: Membership, replicas: Replicas): ClusterServices {
    const config = this.#config;
    const { driver, partitions, stateMachine, time } = replicas;
    const { random, clock, timers, log, peers: peerNetwork } = this.#machine;
    const claims = new StoreClaims({
      initialVoters: formed.initialVoters,
      image: () => stateMachine.image,
      isCurrent: () => {
        const metadata = driver.leaderOf(METADATA_GROUP_ID);
        return metadata?.ready === true && (metadata.leader === id || metadata.inSync.includes(id));
      },
      ask: (place) => peerNetwork.formation.ask(place, formation.presence()),
    });
    this.#claims = claims;
    const services = new ClusterServices({
      broker: {
        brokerId: id,
        storeId: store.storeId,
        host: config.advertised[0]!.host,
        port: config.advertised[0]!.port,
        raftHost: config.raftAdvertised.host,
        raftPort: config.raftAdvertised.port,
        rack: config['broker.rack'] ?? null,
      },
      raft: driver,
      stateMachine,
      time,
      clock,
      timers,
      random,
      defaults: {
        partitionCount: config['num.partitions'],
        get replicationFactor() {
          return replicationFactor(config, 'default.replication.factor', stateMachine.image.brokers.size);
        },
        allowsTopicDeletion: config['delete.topic.enable'],
        fileValues: config.fileValues,
        hasLake: hasLake(config),
        hasBucket: config['remote.storage.url'] !== undefined,
        isRestoreExpected: config['restore.expected'],
      },
      replaces: config['replaced.directory.id'],
      judgeStore: (store) => claims.judge(store),
      authorizer: this.#authorizer,
      quotas: replicas.quotas,
      openPartition: (group, topic, partition) => partitions.open(group, topic, partition),
      configure: (log, topic) => partitions.configure(log, topic),
      closePartition: (log) => partitions.close(log),
      beforeDeletion: async (topicIds, timeoutMs) => {
        await this.#remote?.backup?.beforeDeletion(topicIds, timeoutMs);
      },
      firstUsers: firstUsersOf(config),
      needsClusterTime: (image) => image.topics.size > 0,
      log,
      founders: formed.initialVoters.length,
      replaceAfterMs: config['auto.replace.after.ms'],
      rebalances: config['auto.rebalance.enable'],
      replicasWanted: (topic) => this.#coordinatorOf(topic)?.replicationFactor,
      isDiskFull: (broker) => isDiskFull(driver, broker),
      damagedReplicas: () => driver.damagedReplicas(),
      fail: this.#onFailure,
    });
    this.#services = services;
    return services;
  }

  #createCoordinator({ driver, partitions, time }: Replicas, { controller }: ClusterServices): GroupCoordinator {
    const environment = this.#machine;
    const core = { cluster: controller, raft: driver, config: this.#config, environment, time, log: environment.log };
    this.#coordinator = new GroupCoordinator(core);
    this.#transactions = new TransactionCoordinator(core);
    partitions.useTransactions(this.#transactions.ask);
    return this.#coordinator;
  }

  #coordinatorOf(topic: string): Coordinator | undefined {
    return [this.#coordinator, this.#transactions].find((each) => each?.definition.topic === topic);
  }

  /** Replicas are restored, links are made, and what this broker does for the cluster begins. */
  async #takePart({ formed, voters, introduce }: Membership, replicas: Replicas, services: ClusterServices) {
    const { driver, partitions, stateMachine } = replicas;
    const { clock, timers } = this.#machine;
    const id = driver.brokerId;
    const peers = new PeerDirectory({
      brokerId: id,
      initialVoters: formed.initialVoters,
      configuredVoters: voters,
      image: () => stateMachine.image,
      setPeers: (addresses) => driver.setPeers(addresses),
    });
    this.#peerDirectory = peers;
    stateMachine.onImageChanged(() => peers.update());
    peers.update();
    await driver.start();
    if (formed.kind === 'formed') createMetadataGroup(driver, formed);
    peers.update();
    // The voters were asked before the start. In a larger cluster the survivors of a recovery may be others.
    const asked = new Set([...voters, ...formed.initialVoters].map((voter) => voter.brokerId));
    await introduceToAll(
      [...peers.places()].filter((place) => !asked.has(place.brokerId)),
      introduce,
    );
    services.start();
    const startedMs = clock.monotonicMs();
    this.#introduction = introductionTask({
      places: () => {
        const unlinked = [...peers.places()].filter((place) => driver.peers.get(place.brokerId)?.link === undefined);
        // An initial voter is expected without being registered; it has something to say only if it moved.
        const isKnown =
          services.registrar.isRegistered || (formed.kind === 'formed' && !stateMachine.image.brokers.has(id));
        if (!isKnown) return unlinked;
        // One that lost its disk may know of nobody; unless somebody tells it, it forms a cluster of its own. And one that
        // refuses the link may know that this store was declared lost.
        return clock.monotonicMs() - startedMs < LINKS_EXPECTED_MS ? [] : unlinked;
      },
      timers,
      introduce,
      fail: this.#onFailure,
    });
    this.#introduction.start();
    partitions.start();
    const { log } = this.#machine;
    const cluster = services.controller;
    serveTopicSources(driver, cluster);
    this.#recovery = new Recovery({
      raft: driver,
      stateMachine,
      changes: cluster.changes,
      transactions: new OrphanedTransactions({ cluster, raft: driver, coordinator: this.#transactions! }),
      coordinatorOf: (topic) => this.#coordinatorOf(topic),
      lostStoreIds: this.#config['recovery.lost.directory.ids'] ?? [],
      timers,
      log,
      fail: this.#onFailure,
    });
    this.#recovery.task.start();
    this.#restores = this.#createRestores(replicas, services);
    this.#lake = this.#machine.createExports?.({
      cluster,
      raft: driver,
      config: this.#config,
      environment: this.#machine,
      log,
      recordRefusal: () => this.#remote?.ownership.refusal,
    });
    this.#lake?.start();
    this.#remote?.start({
      cluster,
      openStore: this.#machine.openStore,
      raft: driver,
      time: replicas.time,
      metadata: () => stateMachine.image,
      partitions: () => partitions.tierable(),
    });
  }

  #createRestores(
    { driver, partitions, time, stateMachine }: Replicas,
    { controller }: ClusterServices,
  ): Restores | undefined {
    const { openStore, log } = this.#machine;
    const source = this.#restoreSource;
    if (openStore === undefined || source === undefined) return undefined;
    const restores = new Restores({
      openStore,
      source,
      replicas: () => partitions.replicas(),
      staysInBucket: (topic) => partitions.staysInBucket(topic),
      controller,
      driver,
      time,
      environment: this.#machine,
      log,
      freeBytesMin: this.#config['disk.free.min.bytes'],
      config: this.#config,
      ownBackup: this.#config['remote.storage.url'],
      isBackedUp: (partitions) => this.#remote === undefined || this.#remote.backup?.hasWhole(partitions) === true,
      fail: this.#onFailure,
    });
    stateMachine.onImageChanged(() => restores.start());
    restores.start();
    return restores;
  }

  async #serve(replicas: Replicas, services: ClusterServices, coordinator: GroupCoordinator): Promise<void> {
    await this.#untilMetadataIsCurrent(services.controller);
    if (this.#isStopping) return;
    const listener = this.#front.prepare({
      services,
      raft: replicas.driver,
      forwarding: replicas.driver.forwarding,
      isDiskWorking: () => !replicas.driver.diskFull && !replicas.driver.isDiskStalled,
      authorizer: this.#authorizer,
      quotas: replicas.quotas,
      coordinator,
      transactions: this.#transactions!,
      remote: this.#remote,
      commands: [
        ...services.mover.commands(),
        ...this.#recovery!.commands(),
        ...(this.#lake
          ? lakeCommands(this.#lake)
          : refuseAll(LAKE, 'Neither iceberg.warehouse nor iceberg.catalog.uri is set, so no topic is exported')),
        ...(this.#restores?.commands ?? refuseAll(RESTORE, 'This broker reads no backups')),
        ...(this.#remote?.backup?.commands() ??
          refuseAll(BACKUP, 'This cluster has no backup: set remote.storage.url in the properties of all brokers')),
        serve(DOCTOR.events, ({ after = 0 }) => replicas.events.page(after)),
        serve(DOCTOR.raft, () => raftReport(replicas.driver, services.controller.image, replicas.events.state)),
        serve(DOCTOR.tiers, () => tieredTopics({ tier: this.#remote?.tier, cluster: services.controller })),
        serve(DOCTOR.problems, () => ({ problems: this.#findProblems!() })),
        serve(DOCTOR.status, () => ({
          ...this.#admin!.status(),
          brokers: registeredBrokers(services.controller, replicas.driver),
          load: brokerLoad(
            this.#processSources().process(),
            this.#wal!.stats.flushDurationMs,
            this.#config['disk.free.min.bytes'],
          ),
        })),
      ],
    });
    this.#admin = this.#createAdmin(services, replicas, coordinator);
    await this.#remote?.beforeServing(services.controller.image.ownership.owner);
    await listener.open();
    if (!this.#isStopping) this.#front.gateway?.start();
    this.#watchFreshness(services.controller, listener);
    coordinator.start();
    this.#transactions?.start();
    this.#isServing = true;
  }

  #watchFreshness(cluster: Cluster, listener: ClientListener): void {
    const { clock, timers, log } = this.#machine;
    const maxMs = this.#config['authorizer.stale.max.ms'];
    if (maxMs < 0) return;
    this.#freshness = new MetadataFreshness({
      cluster,
      clock,
      timers,
      maxMs,
      onChange: (isStale) => {
        if (isStale)
          log.error({ 'authorizer.stale.max.ms': maxMs }, 'Serving no clients: users and ACLs may be out of date');
        else log.info({}, 'Serving clients again');
        listener.suspend(isStale);
      },
      fail: this.#onFailure,
    });
    this.#freshness.start();
  }

  /**
   * Who was deleted, or lost a right, while this broker was away must not get in here; and clients take a first user that does not exist yet for a wrong one. Without users and ACLs there is nothing to
   * wait for.
   */
  async #untilMetadataIsCurrent(cluster: Cluster): Promise<void> {
    const needsFirstUsers = firstUsersOf(this.#config) !== undefined;
    if (!needsFirstUsers && !this.#authorizer.isEnabled) return;
    const { timers, log } = this.#machine;
    for (let attempt = 1; !this.#isStopping; attempt++) {
      const isCurrent = await cluster.refresh(METADATA_REFRESH_TIMEOUT_MS);
      const { image } = cluster;
      const live = new Set(cluster.liveBrokers());
      const away = [...image.brokers.values()].filter((broker) => !live.has(broker.brokerId));
      if (!isCurrent && attempt === METADATA_ATTEMPTS_UNSAID && away.length > 0) {
        const [ids, directories] = [away.map((each) => each.brokerId), away.map((each) => directoryId(each.storeId))];
        log.warn(
          {},
          `No client is served before a controller confirms the users and ACLs. Start brokers ${ids.join(', ')}. If their data is lost for good, restart this broker with recovery.lost.directory.ids=${directories.join(',')}`,
        );
      }
      const hasUsers = image.security.secret !== undefined || securityLevelRefusal(image) !== undefined;
      if (isCurrent && (hasUsers || !needsFirstUsers)) return;
      await sleep(timers, METADATA_RETRY_MS);
    }
  }

  /** The configuration was read again: users in it come and go. */
  reloadUsers(config: BrokerConfig): void {
    this.#front.reloadUsers(config);
  }

  /** Graceful: what was accepted is answered, leaderships move away first, and a later start has nothing to replay. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    this.#isServing = false;
    this.#front.gateway?.resign();
    this.#freshness?.stop();
    this.#formation?.stop();
    this.#introduction?.stop();
    this.#recovery?.task.stop();
    const transferTimeoutMs = this.#config['shutdown.transfer.timeout.ms'];
    this.#coordinator?.stop();
    this.#transactions?.stop();
    this.#restores?.stop();
    this.#remote?.stop();
    await this.#lake?.stop();
    this.#services?.stop();
    this.#partitions?.stop();
    await this.#driver?.transferAll(transferTimeoutMs);
    await this.#front.close();
    // A checkpoint that finds no room is made by the next start.
    this.#disk.giveUp();
    await this.#driver?.close();
    this.#machine.peers.close();
    await this.#closeWal?.();
    await this.#httpListener?.close();
    this.#space.stop();
    this.#activity?.stop();
    this.#eventLoop.stop();
  }

  async #answerHttp(request: HttpRequest): Promise<HttpReply> {
    const refusal = refuseHttpRequest(request, ownNamesOf(this.#config)) ?? refuseStranger(request, this.#config);
    if (refusal !== undefined) return refusal;
    const { path } = request;
    if (this.#admin !== undefined) return this.#admin.answer(path, request.lastEventId);
    if (path === '/healthz') return { status: 200, contentType: 'text/plain', body: 'ok\n' };
    if (path === '/metrics') {
      const registry = createProcessRegistry(this.#processSources());
      return { status: 200, contentType: registry.contentType, body: await registry.metrics() };
    }
    return { status: 503, contentType: 'text/plain', body: `${this.#formation?.obstacle ?? 'It is starting'}\n` };
  }

  #processSources(): ProcessSources {
    return {
      process: () => ({ ...this.#machine.processFacts(), eventLoopDelayMs: this.#eventLoop.delayMs }),
      disk: () => this.#space,
      isReady: () => this.#admin !== undefined && this.#admin.reasonNotReady() === undefined,
    };
  }

  #listenerSources(): ListenerSources {
    const listener = this.#front.listener!;
    const http = this.#httpListener;
    const { clock } = this.#machine;
    return {
      get certificates() {
        const ofClients = [...listener.certificates()];
        const certificate = http?.certificate;
        return certificate === undefined ? ofClients : [...ofClients, { listener: HTTP_LISTENER, certificate }];
      },
      arrivals: listener.arrivals,
      openCount: openListeners(this.#config).filter(({ isAnonymous }) => isAnonymous).length,
      wallMs: () => clock.wallMs(),
    };
  }

  #createAdmin(
    services: ClusterServices,
    { driver, time, quotas, events }: Replicas,
    coordinator: GroupCoordinator,
  ): AdminHttp {
    const config = this.#config;
    const wal = this.#wal!.stats;
    const activity = new RecentActivity(() => activityOf(sources), this.#machine.timers);
    const sources: MetricSources = {
      ...this.#processSources(),
      findProblemsInSteps: () => findProblemsInSteps(sources),
      requests: this.#front.requests,
      logins: this.#front.logins,
      listeners: this.#listenerSources(),
      denials: this.#front.denials,
      quotas,
      records: this.#front.records,
      gateway: this.#front.gatewayMetrics,
      cluster: services.controller,
      raft: driver,
      driver: driver.metrics,
      plaintextLinks: () =>
        sumOf(driver.peers.values(), ({ link }) => (link === undefined || link.isEncrypted === true ? 0 : 1)),
      commitBoundsMs: COMMIT_BUCKETS_MS,
      wal,
      walFlush: wal.flushDurationMs,
      walBatch: wal.flushSizeBytes,
      memoryPools: () => this.memoryPools(),
      isDiskFull: (broker) => isDiskFull(driver, broker),
      scrub: () => this.#partitions?.scrubber,
      isDiskStalled: () => driver.isDiskStalled,
      lastMinute: () => activity.lastMinute(),
      cleaner: () => this.#partitions?.cleaner,
      producerBudget: this.#partitions?.producerBudget,
      replacedReplicas: () => services.replacement.replaced,
      barredReplicas: () => this.#driver?.damagedReplicas().length ?? 0,
      groupPositions: () => groupPositions(coordinator),
      transactions: this.#transactions,
      time,
      backup: this.#remote?.backup,
      tier: this.#remote?.tier,
      lake: this.#lake && lakeSources({ lake: this.#lake, hold: this.#hold!, cluster: services.controller, config }),
    };
    this.#activity = activity;
    activity.start();
    this.#findProblems = () => findProblems(sources);
    const registry = createMetricsRegistry(sources);
    return new AdminHttp({
      cluster: services.controller,
      raft: driver,
      session: this.#session,
      // Whoever restarts brokers one by one waits for this one to be able to lead at once.
      isServing: () => this.#isServing && !driver.isReplaying,
      scrub: () => this.#partitions?.scrubber,
      events: (lastEventId, closed) => eventStream(events, { timers: this.#machine.timers, lastEventId, closed }),
      metrics: () => scrape(registry, this.#machine),
      metricsContentType: registry.contentType,
      openListeners: openListeners(config).flatMap(({ name, isAnonymous }) => (isAnonymous ? [name] : [])),
    });
  }
}

function usageOf({ usedBytes, limitBytes }: MemoryBudget): { usedBytes: number; limitBytes: number } {
  return { usedBytes, limitBytes };
}

/** Each place once. */
function otherVoters(own: BrokerId, voters: readonly VoterAddress[]): VoterAddress[] {
  return voters.filter(
    (voter, at) => voter.brokerId !== own && voters.findIndex((other) => isSamePlace(other, voter)) === at,
  );
}

/** First start of an initial voter. Later ones find the replica in the WAL. */
function createMetadataGroup(driver: RaftDriver, formed: Formation): void {
  const voters = formed.initialVoters.map((voter, position) => ({
    replicaId: replicaId(position + 1),
    brokerId: voter.brokerId,
    storeId: voter.storeId,
  }));
  const own = voters.find((voter) => voter.brokerId === driver.brokerId);
  if (own === undefined || driver.get(METADATA_GROUP_ID) !== undefined) return;
  const group = driver.create({
    groupId: METADATA_GROUP_ID,
    replicaId: own.replicaId,
    membership: { voters, votersOutgoing: [], learners: [] },
    descriptor: encodeReplicaDescriptor({ kind: 'metadata' }),
  });
  // Nobody has voted yet, so one of them need not wait for an election timeout.
  if (own === voters[0]) group.campaign();
}

function* groupPositions(coordinator: GroupCoordinator): Generator<GroupPosition> {
  for (const { groupId, topic, partition, committedOffset: offset, highWatermark } of coordinator.positions()) {
    const lag = highWatermark === undefined ? undefined : Math.max(0, highWatermark - offset);
    yield { group: groupId, topic, partition, offset, lag };
  }
}

function isDiskFull({ brokerId, diskFull, peers }: RaftDriver, broker: BrokerId): boolean {
  return broker === brokerId ? diskFull : peers.get(broker)?.diskFull === true;
}
