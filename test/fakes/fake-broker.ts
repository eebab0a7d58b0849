/** An in-memory cluster for handler tests. It responds at once, with outcomes that the test chooses. */

import type { PlanContext } from '../../src/broker/cluster/changes/plan.ts';
import type { Cluster } from '../../src/broker/cluster/cluster.ts';
import { planChange } from '../../src/broker/cluster/controller/change-executor.ts';
import type { Outcome } from '../../src/broker/cluster/controller/change-outcomes.ts';
import type { ConfigChange, NewTopic, NewTopicOutcome } from '../../src/broker/cluster/controller/change-requests.ts';
import { commandDefinition } from '../../src/broker/cluster/metadata/metadata-command.ts';
import type {
  BrokerRegistration,
  MetadataImage,
  TopicImage,
} from '../../src/broker/cluster/metadata/metadata-image.ts';
import { MetadataState } from '../../src/broker/cluster/metadata/metadata-state.ts';
import { NO_SECURITY, type SecurityState } from '../../src/broker/cluster/metadata/security-state.ts';
import { parseBrokerConfig } from '../../src/broker/config/parse-broker-config.ts';
import type { CoordinatorCore } from '../../src/broker/coordinator/coordinator.ts';
import { FetchSessions } from '../../src/broker/handlers/fetch/fetch-sessions.ts';
import { type HandlerServices, RecordCounters } from '../../src/broker/handlers/handler-services.ts';
import type { RequestContext } from '../../src/broker/network/dispatch.ts';
import { MemoryBudget } from '../../src/broker/network/memory-budget.ts';
import type {
  Isolation,
  PartitionLog,
  ProduceOptions,
  ProduceResult,
  ReadResult,
} from '../../src/broker/partition/partition-log.ts';
import type { ColdWaiter } from '../../src/broker/partition/tier/cold-reader.ts';
import type { TimestampAndOffset } from '../../src/broker/partition/timestamp-lookup.ts';
import { AuditLog } from '../../src/broker/security/audit-log.ts';
import { type Authorizer, type Client, NO_AUTHORIZER } from '../../src/broker/security/authorizer.ts';
import { ANONYMOUS, type Principal } from '../../src/broker/security/principal.ts';
import type { Right } from '../../src/broker/security/rights.ts';
import { ErrorCode } from '../../src/kafka-protocol/error-codes.ts';
import type { TransactionCoordinator } from '../../src/modules/transactions/transaction-coordinator.ts';
import type { LeaderAnnouncement, RaftGroup, RaftGroups } from '../../src/raft/raft-group.ts';
import {
  type BrokerId,
  brokerId,
  type GroupId,
  groupId,
  type Offset,
  offset,
  replicaId,
  term,
} from '../../src/std/brands.ts';
import { FLOOR_LEVEL, HIGHEST_FEATURE_LEVEL } from '../../src/std/feature-level.ts';
import { SILENT_LOG } from '../../src/std/log.ts';
import { SeededRandom } from '../../src/std/seeded-random.ts';
import { SimulatedTime } from '../simulation/simulated-clock.ts';
import { fakeQuorum } from './fake-quorum.ts';
import { fakeTransactions } from './fake-transactions.ts';
import { NO_LIMITS } from './no-limits.ts';

export class FakePartition implements PartitionLog {
  readonly group: RaftGroup;
  readonly groupId: GroupId;
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
  logStartOffset: Offset = offset(0);
  leaderEpoch = term(5);
  isLeader = true;
  isReady = true;
  inSyncMin = 1;
  incomingBytes = 0;
  confirms = true;
  exportedOffset: number | undefined;
  readonly records: { bytes: Uint8Array; timestampMs: number }[] = [];
  readonly produced: { records: Uint8Array; options: ProduceOptions; done: (result: ProduceResult) => void }[] = [];
  readonly listeners = new Set<() => void>();
  reads = 0;
  isReadOnFollowers = false;
  /** The number of records that are only in the bucket. */
  coldRecords = 0;
  readonly prepared: number[] = [];
  isBucketAway = false;
  /** If set, reads wait for this promise, as if they went to disk. */
  files: Promise<void> | undefined;

  constructor(topic: string, topicId: string, partition: number, group = groupId(1)) {
    this.groupId = group;
    this.topic = topic;
    this.topicId = topicId;
    this.partition = partition;
    this.group = {
      inSyncBrokers: [brokerId(1)],
      membership: { voters: [{ replicaId: replicaId(1), brokerId: brokerId(1), storeId: '1' }], votersOutgoing: [] },
      readBarrier: (done: (confirmed: boolean) => void) => queueMicrotask(() => done(this.confirms)),
    } as unknown as RaftGroup;
  }

  get highWatermark(): Offset {
    return offset(this.records.length);
  }

  /** The first offset of an open transaction. */
  openFrom = Number.POSITIVE_INFINITY;

  get lastStableOffset(): Offset {
    return offset(Math.min(this.openFrom, this.records.length));
  }

  readonly parts = [];
  get localStartOffset(): Offset {
    return offset(Math.max(this.logStartOffset, this.coldRecords));
  }

  get tieredEndOffset(): Offset | undefined {
    return this.coldRecords === 0 ? undefined : offset(this.coldRecords);
  }

  get sizeBytes(): number {
    return this.records.reduce((sum, { bytes }) => sum + bytes.length, 0);
  }

  append(sizeBytes: number, timestampMs = 0): void {
    this.records.push({ bytes: new Uint8Array(sizeBytes).fill(this.records.length), timestampMs });
    this.changed();
  }

  changed(): void {
    for (const listener of [...this.listeners]) listener();
  }

  produce(records: Uint8Array, options: ProduceOptions, done: (result: ProduceResult) => void): void {
    this.produced.push({ records, options, done });
  }

  read(
    fetchOffset: number,
    maxBytes: number,
    atLeastOne: boolean,
    isolation: Isolation = 'uncommitted',
  ): ReadResult | Promise<ReadResult> {
    this.reads++;
    const isMissed = this.isBucketAway && fetchOffset < this.localStartOffset;
    const result = isMissed
      ? {
          errorCode: ErrorCode.REQUEST_TIMED_OUT,
          records: [],
          sizeBytes: 0,
          highWatermark: -1,
          lastStableOffset: -1,
          logStartOffset: -1,
        }
      : this.#read(fetchOffset, maxBytes, atLeastOne, this.#endFor(isolation));
    return this.files === undefined ? result : this.files.then(() => result);
  }

  #endFor(isolation: Isolation): number {
    return isolation === 'uncommitted' ? this.highWatermark : this.lastStableOffset;
  }

  #read(fetchOffset: number, maxBytes: number, atLeastOne: boolean, end: number): ReadResult {
    const { highWatermark, lastStableOffset, logStartOffset } = this;
    const facts = { highWatermark, lastStableOffset, logStartOffset };
    if (fetchOffset < this.logStartOffset || fetchOffset > this.highWatermark) {
      return { ...facts, errorCode: ErrorCode.OFFSET_OUT_OF_RANGE, records: [], sizeBytes: 0 };
    }
    const pieces: Uint8Array[] = [];
    let sizeBytes = 0;
    for (const { bytes } of this.records.slice(fetchOffset, end)) {
      if (sizeBytes + bytes.length > maxBytes && !(atLeastOne && pieces.length === 0)) break;
      pieces.push(bytes);
      sizeBytes += bytes.length;
    }
    return { ...facts, errorCode: ErrorCode.NONE, records: pieces, sizeBytes };
  }

  prepareRead(fetchOffset: number, waiter?: ColdWaiter): boolean {
    if (fetchOffset >= this.localStartOffset) return false;
    this.prepared.push(fetchOffset);
    waiter?.ready();
    return true;
  }

  isInFile(fetchOffset: number): boolean {
    return this.files !== undefined && fetchOffset >= this.localStartOffset && fetchOffset < this.highWatermark;
  }

  bytesAvailable(fetchOffset: number, maxBytes: number, isolation: Isolation = 'uncommitted'): number {
    const readable = this.records.slice(fetchOffset, this.#endFor(isolation));
    const sizeBytes = readable.reduce((sum, { bytes }) => sum + bytes.length, 0);
    return sizeBytes > 0 && this.files !== undefined ? maxBytes : Math.min(sizeBytes, maxBytes);
  }

  onChange(listener: () => void): () => void {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  }

  noteFollowerRead(): void {
    this.isReadOnFollowers = true;
  }

  findByTimestamp(timestampMs: number): Promise<TimestampAndOffset | undefined> {
    const found = this.records.findIndex((record) => record.timestampMs >= timestampMs);
    return Promise.resolve(found === -1 ? undefined : this.#at(found));
  }

  findMaxTimestamp(): Promise<TimestampAndOffset | undefined> {
    const times = this.records.map((record) => record.timestampMs);
    return Promise.resolve(times.length === 0 ? undefined : this.#at(times.indexOf(Math.max(...times))));
  }

  endOffsetForEpoch(epoch: number): { leaderEpoch: number; endOffset: number } {
    if (epoch < 1) return { leaderEpoch: -1, endOffset: -1 };
    return { leaderEpoch: Math.min(epoch, this.leaderEpoch), endOffset: this.highWatermark };
  }

  async firstAbortedOffsetAt(): Promise<number> {
    return Number.POSITIVE_INFINITY;
  }

  describeProducers(): readonly [] {
    return [];
  }

  noteExported(next: number): void {
    this.exportedOffset = next;
  }

  moveLogStart(to: Offset, done: (errorCode: ErrorCode) => void): void {
    this.logStartOffset = to;
    done(ErrorCode.NONE);
  }

  #at(position: number): TimestampAndOffset {
    return { timestampMs: this.records[position]!.timestampMs, offset: position, leaderEpoch: this.leaderEpoch };
  }
}

export class FakeBroker {
  readonly time = new SimulatedTime();
  readonly machine = this.time.machine();
  readonly topics = new Map<string, TopicImage>();
  readonly brokers = new Map<number, BrokerRegistration>();
  readonly partitions = new Map<string, FakePartition>();
  readonly leaders = new Map<number, LeaderAnnouncement>();
  readonly brokerConfigs = new Map<string, Map<string, string>>();
  readonly groupConfigs = new Map<string, Map<string, string>>();
  readonly live = new Set<number>([1, 2, 3]);
  readonly changes: ConfigChange[] = [];
  refreshes = 0;
  /** Lets a test deliver new metadata during a refresh. */
  onRefresh: () => void = () => {};
  createOutcome: Outcome = { errorCode: ErrorCode.NONE, errorMessage: null };
  readonly created: NewTopic[] = [];
  featureLevel = FLOOR_LEVEL;
  /** The outcome of cluster-wide changes. */
  clusterOutcome: Outcome = { errorCode: ErrorCode.NONE, errorMessage: null };
  readonly raises: { level: number; validateOnly: boolean }[] = [];
  readonly unregistered: number[] = [];
  /** Partitions whose first replica was asked to lead. */
  readonly elected: GroupId[] = [];
  producerId = 1000;
  security: SecurityState = NO_SECURITY;
  authorizer: Authorizer = NO_AUTHORIZER;
  principal: Principal = ANONYMOUS;
  recordRefusal: string | undefined;
  readonly services: HandlerServices;
  readonly transactions: TransactionCoordinator;
  readonly #livenessChangedAtMs = new Map<BrokerId, number>();
  #nextGroup = 1;

  constructor(properties = '') {
    for (const id of [1, 2, 3]) {
      this.brokers.set(id, {
        brokerId: brokerId(id),
        storeId: `${id}`,
        host: `host${id}`,
        port: 9000 + id,
        raftHost: 'r',
        raftPort: 1,
        rack: null,
        metadataReplicaId: replicaId(id),
      });
    }
    const voters = 'controller.quorum.voters=1@127.0.0.1:9192';
    const { config } = parseBrokerConfig(`node.id=1\n${voters}\nlog.dirs=/data\n${properties}`);
    const cluster = this.#cluster();
    this.transactions = fakeTransactions({ cluster, clock: this.machine, timers: this.machine });
    this.services = {
      cluster,
      raft: {
        ...fakeQuorum(),
        leaderOf: (id: number) => this.leaders.get(id),
        isBrokerLive: (id: number) => this.live.has(id),
        livenessChangedAtMs: this.#livenessChangedAtMs,
      } as unknown as RaftGroups,
      elections: {
        elect: (groupIds) => {
          this.elected.push(...groupIds);
          return Promise.resolve(new Map(groupIds.map((id) => [id, ErrorCode.NONE])));
        },
      },
      config,
      clock: this.machine,
      timers: this.machine,
      records: new RecordCounters(),
      fetchSessions: new FetchSessions(config, this.machine),
      audit: new AuditLog(SILENT_LOG, this.machine, this.time),
      log: SILENT_LOG,
      responseMemory: new MemoryBudget(1_000_000),
      recordRefusal: () => this.recordRefusal,
      space: () => Promise.resolve({ freeBytes: 10, totalBytes: 100 }),
    };
  }

  get core(): CoordinatorCore {
    const environment = { clock: this.machine, timers: this.machine, random: new SeededRandom(1) };
    return { ...this.services, environment, time: { agreedMs: () => undefined, stampNowMs: () => 0 } };
  }

  setLive(id: number, isLive: boolean): void {
    if (isLive) this.live.add(id);
    else this.live.delete(id);
    this.#livenessChangedAtMs.set(brokerId(id), this.machine.monotonicMs());
  }

  /** A topic whose partitions are led as given, by broker id. */
  addTopic(name: string, leaders: readonly (number | undefined)[], configs: Record<string, string> = {}): TopicImage {
    const topicId = Buffer.from(`${name}-topic-id-------`.slice(0, 16)).toString('base64url');
    const partitions = leaders.map((leader, partition) => {
      const id = groupId(this.#nextGroup++);
      if (leader !== undefined) {
        this.leaders.set(id, {
          groupId: id,
          leader: brokerId(leader),
          term: term(5),
          ready: true,
          inSync: [1, 2].map(brokerId),
        });
      }
      const log = new FakePartition(name, topicId, partition, id);
      log.isLeader = leader === 1;
      log.isReady = log.isLeader;
      this.partitions.set(`${name}/${partition}`, log);
      const replicas = [1, 2, 3].map((broker) => ({
        replicaId: replicaId(id * 10 + broker),
        brokerId: brokerId(broker),
        storeId: `${broker}`,
      }));
      return { partition, groupId: id, replicas, version: 0, removing: [] };
    });
    const topic: TopicImage = {
      name,
      topicId,
      isInternal: name.startsWith('__'),
      partitions,
      configs: new Map(Object.entries(configs)),
    };
    this.topics.set(name, topic);
    return topic;
  }

  partition(topic: string, partition = 0): FakePartition {
    return this.partitions.get(`${topic}/${partition}`)!;
  }

  context(apiVersion: number): RequestContext & { closedFor: string[]; disconnect(): void } {
    const listeners = new Set<() => void>();
    const closedFor: string[] = [];
    const client: Client = { principal: this.principal, clientHost: '10.0.0.9', listener: 'PLAINTEXT' };
    const { authorizer } = this;
    const context = {
      ...client,
      get rights() {
        return authorizer.rightsOf(client);
      },
      asker: authorizer.isSuperUser(client) ? undefined : client,
      isAllowed: (right: Right, name?: string) => authorizer.rightsOf(client).has(right, name),
      apiVersion,
      fetchBytesMax: Number.POSITIVE_INFINITY,
      clientId: 'client',
      connectionId: 1,
      connection: { openedMs: 0, apiVersionsVersion: 3 },
      isClosed: false,
      closedFor,
      holdBack: () => undefined,
      closeConnection: (reason: string) => void closedFor.push(reason),
      onClosed: (listener: () => void) => {
        listeners.add(listener);
        return () => listeners.delete(listener);
      },
      disconnect: () => {
        context.isClosed = true;
        for (const listener of [...listeners]) listener();
      },
    };
    return context;
  }

  /** Just enough for users, ACLs and quotas. */
  #planContext(): PlanContext {
    const state = MetadataState.initial('cluster-1').with({
      featureLevel: HIGHEST_FEATURE_LEVEL,
      security: this.security,
    });
    return { state, limits: NO_LIMITS, random: new SeededRandom(1), isAllowed: () => true } as unknown as PlanContext;
  }

  #cluster(): Cluster {
    const level = (): number => this.featureLevel;
    const { live } = this;
    const security = (): SecurityState => this.security;
    const image = {
      clusterId: 'cluster-1',
      appliedIndex: 1,
      brokers: this.brokers,
      drained: new Set(),
      retiredStores: new Set(),
      topics: this.topics,
      topicById: (id: string) => [...this.topics.values()].find((topic) => topic.topicId === id),
      brokerConfigs: this.brokerConfigs,
      groupConfigs: this.groupConfigs,
      get featureLevel() {
        return level();
      },
      clusterTimeMs: undefined,
      get security() {
        return security();
      },
    } as unknown as MetadataImage;
    const unused = (): never => {
      throw new Error('Not expected in this test');
    };
    return {
      brokerId: brokerId(1),
      image,
      listedTopics: () => [...this.topics.values()],
      controllerId: brokerId(2),
      liveBrokers: () => [...this.live].map(brokerId),
      routes: {
        isReachable: (broker) => live.has(broker),
        leaderOf: (id) => this.leaders.get(id),
        onLeadersChanged: () => undefined,
        clientAddressesOf: () => undefined,
        request: async () => unused(),
      },
      get isInMinority() {
        return 2 * live.size <= image.brokers.size;
      },
      get mayBeIsolated() {
        return this.isInMinority;
      },
      hasCaughtUp: true,
      leaderHistory: { presumedLeaderOf: () => undefined, hasChangedWithin: () => false },
      isDegraded: () => false,
      addressOf: (broker) => {
        const { host, port, rack } = image.brokers.get(broker)!;
        return { host, port, rack };
      },
      partition: (topic, partition) => this.partitions.get(`${topic}/${partition}`),
      partitionByGroup: unused,
      partitions: () => this.partitions.values(),
      createTopics: (topics, { validateOnly }) => {
        const outcomes = topics.map((topic): NewTopicOutcome => {
          const { errorCode, errorMessage } = this.createOutcome;
          this.created.push(topic);
          const made = errorCode === ErrorCode.NONE && !validateOnly ? this.addTopic(topic.name, [1]) : undefined;
          return {
            name: topic.name,
            topicId: made?.topicId ?? 'AAAAAAAAAAAAAAAAAAAAAA',
            partitionCount: 1,
            replicationFactor: 3,
            errorCode,
            errorMessage,
          };
        });
        return Promise.resolve(outcomes);
      },
      deleteTopics: (topics) =>
        Promise.resolve(topics.map((topic) => ({ ...topic, errorCode: ErrorCode.NONE, errorMessage: null }))),
      createPartitions: (topics) =>
        Promise.resolve(topics.map(({ name }) => ({ name, errorCode: ErrorCode.NONE, errorMessage: null }))),
      alterConfigs: (changes) => {
        this.changes.push(...changes);
        return Promise.resolve(changes.map(() => ({ errorCode: ErrorCode.NONE, errorMessage: null })));
      },
      raiseFeatureLevel: (level, { validateOnly }) => {
        this.raises.push({ level, validateOnly });
        return Promise.resolve(this.clusterOutcome);
      },
      unregisterBroker: (id) => {
        this.unregistered.push(id);
        return Promise.resolve(this.clusterOutcome);
      },
      change: (change) => {
        const plan = planChange(this.#planContext(), change);
        if (plan.command !== undefined) {
          this.security = commandDefinition(plan.command.kind).apply(
            this.#planContext().state,
            plan.command,
          ).state.security;
        }
        return Promise.resolve({ kind: 'done', result: plan.finish(undefined) as never });
      },
      allocateProducerId: () => Promise.resolve({ errorCode: ErrorCode.NONE, producerId: this.producerId++ }),
      refresh: () => {
        this.refreshes++;
        this.onRefresh();
        return Promise.resolve(true);
      },
      onImageChanged: () => () => undefined,
    };
  }
}
