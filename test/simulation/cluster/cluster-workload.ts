/** The clients of a simulated cluster: producers and consumers for each partition, groups, and an admin client. */
import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import { alterClientQuotasApi } from '../../../src/kafka-protocol/messages/alter-client-quotas.ts';
import { createAclsApi } from '../../../src/kafka-protocol/messages/create-acls.ts';
import { createPartitionsApi } from '../../../src/kafka-protocol/messages/create-partitions.ts';
import { createTopicsApi } from '../../../src/kafka-protocol/messages/create-topics.ts';
import { deleteTopicsApi } from '../../../src/kafka-protocol/messages/delete-topics.ts';
import { metadataApi } from '../../../src/kafka-protocol/messages/metadata.ts';
import type { SeededRandom } from '../../../src/std/seeded-random.ts';
import type { Violation as Finding } from '../../chaos/checker/violation.ts';
import { nameOfCode } from '../../chaos/clients/outcome.ts';
import { isClientEvent, pairOperations, type SendMop } from '../../chaos/history/history.ts';
import { Violation } from '../raft-oracle.ts';
import type { SimulatedTime } from '../simulated-clock.ts';
import type { Actor, ActorContext } from './actor.ts';
import { CHURNED_MEMBERS_MAX, type ClusterPlan } from './cluster-plan.ts';
import type { ClusterTruth } from './cluster-truth.ts';
import { ConfigSwitch, type TopicConfig } from './config-switch.ts';
import { type ListKeys, SessionReader } from './fetch/session-reader.ts';
import { GroupAssignments, GroupMember, OffsetRegister } from './group-clients.ts';
import { EndOffsetReader, Follower, NO_TOPIC_ID, Poller } from './partition-reader.ts';
import { PlainSender } from './plain-sender.ts';
import { type PartitionCounts, RestartWatch } from './restart-watch.ts';
import { RevocationWatch } from './revocations.ts';
import { RogueSender } from './rogue-sender.ts';
import { type SequencedProducer, SequencedSender } from './sequenced-sender.ts';
import type { SimulatedClientNetwork } from './simulated-client-network.ts';
import { type Key, SimulatedHistory } from './simulated-history.ts';
import type { SimulatedNode } from './simulated-node.ts';
import type { Tempo } from './tempo.ts';
import { TrimmedPartitionReader } from './trimmed-partition.ts';
import { ADMIN_USER, WORKLOAD_USER } from './users-plan.ts';
import { VirtualClient } from './virtual-client.ts';

export interface ClusterWorkloadOptions {
  readonly time: SimulatedTime;
  readonly network: SimulatedClientNetwork;
  readonly random: SeededRandom;
  readonly plan: ClusterPlan;
  readonly history: SimulatedHistory;
  readonly nodes: readonly SimulatedNode[];
  readonly truth: ClusterTruth;
  readonly tempo: Tempo;
  readonly fail: (error: unknown) => void;
  readonly log: (line: string) => void;
}

interface Topic {
  readonly name: string;
  /** Deleted and recreated during the run, so its name alone is ambiguous. */
  readonly isVolatile: boolean;
  readonly isTrimmed?: boolean;
  topicId: string | undefined;
  keys: Key[];
  actors: Actor[];
}

const ADMIN_TIMEOUT_MS = 5_000;
const RETRY_MS = 100;
const CONFIG_RETRY_MS = 200;
const ALL_OPERATIONS = 2;
const ALLOW = 3;
const TIMELINE_EVENTS = 60;
const PATIENCE = 4;
export const TRIMMED = 'trimmed';
const VOLATILE = 'volatile';
export const TOPIC_NAMES = ['topic-0', 'topic-1', TRIMMED, VOLATILE] as const;
const TRIMMED_CONFIGS: readonly TopicConfig[] = [
  { name: 'retention.bytes', value: '30000' },
  { name: 'retention.ms', value: '20000' },
];
/** For an exported topic: only the export holds back retention. */
const SOON_TRIMMED_CONFIGS: readonly TopicConfig[] = [{ name: 'retention.bytes', value: '0' }];

export class ClusterWorkload {
  readonly #options: ClusterWorkloadOptions;
  readonly #topics: Topic[] = [];
  readonly #groupActors: Actor[] = [];
  readonly #members: GroupMember[] = [];
  readonly #trimmed: Topic = {
    name: TRIMMED,
    isVolatile: false,
    isTrimmed: true,
    topicId: undefined,
    keys: [],
    actors: [],
  };
  #trimmedReader: TrimmedPartitionReader | undefined;
  readonly #assignments = new GroupAssignments();
  /** Serializes admin operations. */
  #admin: Promise<void> = Promise.resolve();
  #isAdministering = false;
  #isStopping = false;
  #hasQuota = false;
  /** They outlast {@link stop}, to read what the producers wrote last. */
  readonly sessionReaders: SessionReader[] = [];
  isRunning = false;
  /** A topic had records before it could be exported. */
  exportsLater = false;

  constructor(options: ClusterWorkloadOptions) {
    this.#options = options;
  }

  start(): void {
    const { plan } = this.#options;
    for (let at = 0; at < plan.topics; at++) {
      this.#topics.push({ name: `topic-${at}`, isVolatile: false, topicId: undefined, keys: [], actors: [] });
    }
    if (plan.faults.includes('recreateTopic') || plan.faults.includes('recreateIsolated')) {
      this.#topics.push({ name: VOLATILE, isVolatile: true, topicId: undefined, keys: [], actors: [] });
    }
    if (plan.users !== undefined) this.#watchRevocations();
    this.#administer(async (client) => {
      if (plan.users?.isStrict === true) await this.#allowWorkload();
      if (plan.users?.quota !== undefined) await this.#setQuota(client, plan.users.quota);
      for (const topic of this.#topics) await this.#create(client, topic, new Map());
      if (plan.trims) {
        await this.#create(client, this.#trimmed, new Map());
        this.#startTrimmed();
      }
      this.#startGroups();
      this.#startSessionReaders();
      this.#watchRestarts();
      this.isRunning = true;
    });
  }

  /** Must run first, because clients start without permissions. */
  async #allowWorkload(): Promise<void> {
    const { client } = this.#context(RETRY_MS, 1, this.#options.history, ADMIN_USER);
    const creations = [
      [2, '*'],
      [3, '*'],
      [4, 'kafka-cluster'],
      [5, '*'],
    ].map(([resourceType, resourceName]) => ({
      resourceType: resourceType as number,
      resourceName: resourceName as string,
      principal: `User:${WORKLOAD_USER}`,
      host: '*',
      operation: ALL_OPERATIONS,
      permissionType: ALLOW,
    }));
    for (;;) {
      const answer = await client.ask(createAclsApi, 2, { creations }, 2 * ADMIN_TIMEOUT_MS);
      if (answer?.results.every(({ errorCode }) => errorCode === ErrorCode.NONE) === true) break;
      client.switchBroker();
      await client.rest(RETRY_MS);
    }
    client.close();
  }

  /** Sets or removes the quota of the user that all clients share. Does nothing if the cluster has no quotas yet. */
  async #setQuota(client: VirtualClient, limit: number | undefined): Promise<void> {
    this.#hasQuota = limit !== undefined;
    const ops = ['producer_byte_rate', 'consumer_byte_rate'].map((key) => ({
      key,
      value: limit ?? 0,
      remove: limit === undefined,
    }));
    const entries = [{ entity: [{ entityType: 'user', entityName: WORKLOAD_USER }], ops }];
    for (;;) {
      const answer = await client.ask(alterClientQuotasApi, 1, { entries, validateOnly: false }, 2 * ADMIN_TIMEOUT_MS);
      const code = answer?.entries[0]?.errorCode;
      this.#options.log(`quota ${limit}: ${nameOfAnswer(code)}`);
      if (code === ErrorCode.NONE || code === ErrorCode.UNSUPPORTED_VERSION) return;
      client.switchBroker();
      await client.rest(RETRY_MS);
    }
  }

  #watchRevocations(): void {
    const { nodes, history, fail } = this.#options;
    const { client: guest } = this.#context(RETRY_MS, 1, history, 'guest');
    const watch = new RevocationWatch(this.#context(200, 1, history, ADMIN_USER), guest, nodes);
    watch.start(fail);
    this.#groupActors.push(watch);
  }

  #watchRestarts(): void {
    const { nodes, fail } = this.#options;
    const acknowledged = (): PartitionCounts =>
      new Map(this.#topics.filter(({ isVolatile }) => !isVolatile).map(({ name, keys }) => [name, keys.length]));
    for (const node of nodes) {
      const watch = new RestartWatch(this.#context(50), node, acknowledged);
      watch.start(fail);
      this.#groupActors.push(watch);
    }
  }

  adminClient(): VirtualClient {
    return this.#context(RETRY_MS).client;
  }

  /** Resolves when no administration is under way. */
  settled(): Promise<void> {
    this.#isStopping = true;
    // The quota must not slow down the rest of the run.
    if (this.#hasQuota) this.#administer((client) => this.#setQuota(client, undefined));
    return this.#admin;
  }

  /** Resolves when every partition acknowledged something that was sent after this call. */
  async probe(): Promise<void> {
    const partitions = this.#topics.flatMap((topic) => topic.keys.map((key) => ({ topic, key })));
    await Promise.all(
      partitions.map(async ({ topic, key }) => {
        const sender = new PlainSender(this.#context(50), {
          ...this.#senderOptions(topic, key),
          recordBytesMax: 20,
          largeRecordBytes: 0,
        });
        const from = this.#options.history.events.length;
        sender.start(this.#options.fail);
        while (!this.#isAcknowledged(key, from)) await this.#sleep(50);
        await sender.stop();
      }),
    );
  }

  /** Resolves when all clients ended and every request has an outcome. */
  async stop(): Promise<void> {
    const topics = [...this.#topics, this.#trimmed];
    const actors = [...topics.flatMap((topic) => topic.actors), ...this.#groupActors, ...this.#members];
    await Promise.all(actors.map((actor) => actor.stop()));
  }

  #startTrimmed(): void {
    const { plan, time, fail } = this.#options;
    const { name } = this.#trimmed;
    if (this.#trimmed.topicId === undefined) return;
    const history = new SimulatedHistory(time);
    const key = history.newKey(name, 0);
    const reader = new TrimmedPartitionReader(this.#context(60, 1, history), key);
    const sender = new SequencedSender(
      this.#context(plan.senderPaceMs, 1, history),
      this.#senderOptions(this.#trimmed, key),
    );
    this.#trimmedReader = reader;
    this.#trimmed.actors.push(reader, sender);
    for (const actor of this.#trimmed.actors) actor.start(fail);
  }

  /** Reads every live key from its beginning to its end with fresh clients. Gives their numbers. */
  async readEverything(): Promise<number[]> {
    const read: number[] = [];
    if (this.#trimmedReader !== undefined) {
      await new TrimmedPartitionReader(this.#context(10), {
        key: -1,
        topic: TRIMMED,
        partition: 0,
        topicId: undefined,
      }).readEverything();
    }
    for (const topic of this.#topics) {
      for (const key of topic.keys) {
        const context = this.#context(10);
        const ends = new EndOffsetReader(context, [key]);
        let end: number | undefined;
        while (end === undefined) {
          end = await ends.endOf(key);
          if (end === undefined) await this.#sleep(RETRY_MS);
        }
        const { history } = this.#options;
        const process = history.newProcess();
        history.client(process, 'invoke', 'assign', [key.key]);
        history.client(process, 'ok', 'assign', [key.key]);
        const poller = new Poller(context, key, { process, version: 11, attributes: { final: true } });
        while (poller.position < end) if (!(await poller.poll(20))) await this.#sleep(RETRY_MS);
        // No record may follow the reported end offset.
        await poller.poll(20);
        poller.close();
        ends.close();
        context.client.close();
        read.push(key.key);
      }
    }
    return read;
  }

  // -------------------------------------------------------------- actions for faults

  recreateTopic(): boolean {
    const topic = this.#topics.find(({ isVolatile }) => isVolatile);
    if (topic?.topicId === undefined || this.#isAdministering || this.#isStopping) return false;
    this.#administer(async (client) => {
      await Promise.all(topic.actors.map((actor) => actor.stop()));
      const senders = topic.actors.filter((actor) => actor instanceof SequencedSender);
      const producers = new Map(senders.map(({ partition, producer }) => [partition, producer]));
      topic.actors = [];
      const late = this.#unknownValues(topic.keys);
      await this.#delete(client, topic);
      await this.#create(client, topic, late, producers);
    });
    return true;
  }

  /** Deletes the oldest records of the trimmed topic. */
  deleteRecords(): boolean {
    return !this.#isStopping && (this.#trimmedReader?.deleteRecords() ?? false);
  }

  addPartitions(): boolean {
    const { random, plan } = this.#options;
    const topic = random.pick(this.#topics.length === 0 ? [undefined] : this.#topics);
    if (topic?.topicId === undefined || topic.isVolatile || topic.keys.length > 4) return false;
    if (this.#isAdministering || this.#isStopping) return false;
    this.#administer(async (client) => {
      const count = topic.keys.length + 1;
      let isForced = false;
      for (;;) {
        const answer = await client.ask(
          createPartitionsApi,
          isForced ? 2 : 1,
          {
            topics: [{ name: topic.name, count, assignments: null }],
            timeoutMs: ADMIN_TIMEOUT_MS,
            validateOnly: false,
            isForced,
          },
          2 * ADMIN_TIMEOUT_MS,
        );
        const code = answer?.results[0]?.errorCode;
        this.#options.log(`partition ${count - 1} of ${topic.name}: ${nameOfAnswer(code)}`);
        // A retry gets INVALID_PARTITIONS if the first response was lost.
        if (code === ErrorCode.NONE || code === ErrorCode.INVALID_PARTITIONS) break;
        if (this.#isHopeless(code)) return;
        // An ordered group has unfinished jobs.
        if (code === ErrorCode.POLICY_VIOLATION) isForced = true;
        client.switchBroker();
        await client.rest(RETRY_MS);
      }
      this.#startPartition(topic, count - 1);
    });
    return plan.partitions > 0;
  }

  /** Stops or adds a member. */
  churnGroup(): boolean {
    const { random } = this.#options;
    if (this.#members.length === 0 || this.#isStopping) return false;
    const active = this.#members.filter(({ isEnded }) => !isEnded);
    if (active.length > 1 && random.chance(0.5)) void random.pick(active).stop();
    else if (active.length < CHURNED_MEMBERS_MAX) this.#addMember();
    return true;
  }

  // -------------------------------------------------------------- failure reports

  /** The last client events on the partition of a finding. */
  timelineOf(finding: Finding): string[] {
    const { events } = this.#options.history;
    const key = /\bkey (\d+)/.exec(finding.detail)?.[1];
    const values = new Set(/\b(?:value|record) (\d+)/i.exec(finding.detail)?.slice(1));
    const lines: string[] = [];
    for (const event of events.slice(0, finding.index + 1)) {
      if (!isClientEvent(event)) continue;
      const text = JSON.stringify(event.value);
      const isAbout =
        key === undefined ||
        text.includes(`["send",${key},`) ||
        text.includes(`"${key}":`) ||
        [...values].some((value) => text.includes(value));
      if (!isAbout) continue;
      const error = event.error === undefined ? '' : ` ${JSON.stringify(event.error)}`;
      lines.push(
        `${(event.time / 1e6).toFixed(1)} client ${event.process} ${event.type} ${event.f} ${text.slice(0, 200)}${error}`,
      );
    }
    return lines.slice(-TIMELINE_EVENTS);
  }

  // -------------------------------------------------------------- topics

  #administer(work: (client: VirtualClient) => Promise<void>): void {
    const { client } = this.#context(RETRY_MS);
    this.#isAdministering = true;
    this.#admin = this.#admin
      .then(() => work(client))
      .catch(this.#options.fail)
      .then(() => {
        this.#isAdministering = false;
        client.close();
      });
  }

  /** `late`: values whose sending has an unknown outcome and that may still land in a partition of this name. */
  async #create(
    client: VirtualClient,
    topic: Topic,
    late: ReadonlyMap<number, readonly number[]>,
    producers: ReadonlyMap<number, SequencedProducer | undefined> = new Map(),
  ): Promise<void> {
    const { plan, log } = this.#options;
    const { name } = topic;
    const partitions = topic.isTrimmed === true ? 1 : plan.partitions;
    const deletedId = topic.topicId;
    topic.topicId = undefined;
    topic.keys = [];
    let laterConfigs = this.#laterConfigs(topic);
    const trimmedConfigs = plan.lake === undefined ? TRIMMED_CONFIGS : SOON_TRIMMED_CONFIGS;
    for (;;) {
      const answer = await client.ask(
        createTopicsApi,
        4,
        {
          topics: [
            {
              name,
              numPartitions: partitions,
              replicationFactor: plan.replicationFactor,
              assignments: [],
              configs: [...(topic.isTrimmed === true ? trimmedConfigs : []), ...laterConfigs],
            },
          ],
          timeoutMs: ADMIN_TIMEOUT_MS,
          validateOnly: false,
        },
        2 * ADMIN_TIMEOUT_MS,
      );
      const code = answer?.topics[0]?.errorCode;
      log(`creation of ${name}: ${nameOfAnswer(code)}`);
      if (code === ErrorCode.NONE || code === ErrorCode.TOPIC_ALREADY_EXISTS) {
        const topicId = await this.#topicIdEverywhere(client, name, deletedId);
        if (topicId !== undefined) {
          topic.topicId = topicId;
          break;
        }
      }
      if (this.#isHopeless(code)) return;
      // The feature level is too low for these configs. They are set later, and then cover the existing records.
      if (code === ErrorCode.INVALID_CONFIG) laterConfigs = [];
      client.switchBroker();
      await client.rest(RETRY_MS);
    }
    log(`topic ${name} is ${topic.topicId}`);
    if (laterConfigs.length < this.#laterConfigs(topic).length) this.#configureLater(topic);
    if (topic.isTrimmed === true) return;
    for (let partition = 0; partition < partitions; partition++) {
      this.#startPartition(topic, partition, late, producers.get(partition));
    }
  }

  /** Configs that may need a higher feature level than the cluster has. */
  #laterConfigs({ name: topic, isTrimmed }: Topic): readonly TopicConfig[] {
    const { lake, tier, backup } = this.#options.plan;
    // Local retention must not exceed total retention.
    const trimmed = tier !== undefined && isTrimmed === true ? { 'local.retention.bytes': '0' } : {};
    const excluded = backup?.excludedTopic === topic ? { 'backup.enable': 'false' } : {};
    const configs = { ...lake?.topicConfigs, ...tier?.topicConfigs, ...trimmed, ...excluded };
    return Object.entries(configs).map(([name, value]) => ({ name, value }));
  }

  #configureLater(topic: Topic): void {
    const actor = new ConfigSwitch(this.#context(CONFIG_RETRY_MS), topic.name, this.#laterConfigs(topic));
    actor.start(this.#options.fail);
    topic.actors.push(actor);
    this.exportsLater = true;
  }

  /** The topic's new id once all responding brokers but one know it, otherwise undefined. */
  async #topicIdEverywhere(
    client: VirtualClient,
    name: string,
    deletedId: string | undefined,
  ): Promise<string | undefined> {
    let found: string | undefined;
    let silent = 0;
    for (const { port, driver } of this.#options.nodes) {
      const connection = await client.connect(port);
      const answer = await connection
        ?.request(metadataApi, 12, { topics: [{ name, topicId: NO_TOPIC_ID }] }, client.options.requestTimeoutMs)
        .catch(() => undefined);
      connection?.close();
      const known = answer?.topics[0];
      // A broker with no room even for metadata learns nothing new, like one that is down.
      const isOutdated = known?.errorCode !== ErrorCode.NONE || known.topicId === deletedId;
      if (answer === undefined || (isOutdated && driver?.diskFull === true)) {
        silent++;
        continue;
      }
      if (known?.errorCode !== ErrorCode.NONE) return undefined;
      const { topicId } = known;
      if (topicId === deletedId || (found !== undefined && found !== topicId)) return undefined;
      found = topicId;
    }
    return silent <= 1 ? found : undefined;
  }

  async #delete(client: VirtualClient, topic: Topic): Promise<void> {
    for (;;) {
      const answer = await client.ask(
        deleteTopicsApi,
        6,
        {
          topics: [{ name: null, topicId: topic.topicId! }],
          topicNames: [],
          timeoutMs: ADMIN_TIMEOUT_MS,
        },
        2 * ADMIN_TIMEOUT_MS,
      );
      const code = answer?.responses[0]?.errorCode;
      this.#options.log(`deletion of ${topic.name}: ${nameOfAnswer(code)}`);
      if (code === ErrorCode.NONE || code === ErrorCode.UNKNOWN_TOPIC_ID) return;
      client.switchBroker();
      await client.rest(RETRY_MS);
    }
  }

  /** If a broker stays broken, there may be too few brokers for new replicas. */
  #isHopeless(code: number | undefined): boolean {
    return this.#isStopping && code === ErrorCode.INVALID_REPLICATION_FACTOR;
  }

  #startPartition(
    topic: Topic,
    partition: number,
    late: ReadonlyMap<number, readonly number[]> = new Map(),
    continues?: SequencedProducer,
  ): void {
    const { history, random, plan } = this.#options;
    const key = history.newKey(topic.name, partition, topic.isVolatile ? topic.topicId : undefined);
    topic.keys.push(key);
    for (const value of late.get(partition) ?? []) {
      history.client(history.newProcess(), 'invoke', 'send', [['send', key.key, value] satisfies SendMop]);
    }
    const fetchVersion = random.pick([4, 7, 11, 12]);
    const actors: Actor[] = [
      new SequencedSender(this.#context(plan.senderPaceMs), { ...this.#senderOptions(topic, key), continues }),
      new Follower(this.#context(60), key, fetchVersion),
    ];
    if (random.chance(0.5))
      actors.push(new PlainSender(this.#context(plan.senderPaceMs), this.#senderOptions(topic, key)));
    if (random.chance(0.3))
      actors.push(new SequencedSender(this.#context(plan.senderPaceMs), this.#senderOptions(topic, key)));
    if (random.chance(0.3)) actors.push(new RogueSender(this.#context(100), this.#senderOptions(topic, key)));
    if (random.chance(0.7)) actors.push(new EndOffsetReader(this.#context(50, PATIENCE), [key]));
    for (const actor of actors) actor.start(this.#options.fail);
    topic.actors.push(...actors);
  }

  #startSessionReaders(): void {
    const { plan, fail } = this.#options;
    const listKeys: ListKeys = () =>
      this.#topics.flatMap(({ keys, topicId }) => keys.map((key) => [key, topicId!] as const));
    for (const kind of plan.fetch?.consumers ?? []) {
      const reader = new SessionReader(this.#context(60), kind, listKeys);
      this.sessionReaders.push(reader);
      reader.start(fail);
    }
  }

  #senderOptions({ topicId }: Topic, key: Key) {
    const { random, plan } = this.#options;
    return {
      key,
      topicId: topicId!,
      produceVersion: random.pick([3, 7, 8, 9, 11, 13]),
      recordBytesMax: plan.recordBytesMax,
      largeRecordBytes: plan.largeRecordBytes,
      compresses: plan.compresses,
      recordMode: plan.lake?.mode ?? 'raw',
      deadlineMs: random.pick([3_000, 20_000]),
    };
  }

  // -------------------------------------------------------------- groups

  #startGroups(): void {
    const { plan } = this.#options;
    const [topic] = this.#topics;
    const [key] = topic!.keys;
    // The topic could not be created, because a broker stayed broken.
    if (key === undefined) return;
    const register = [true, false].map(
      (isWriter) => new OffsetRegister(this.#context(60, isWriter ? 1 : PATIENCE), 'register', key, isWriter),
    );
    for (const actor of register) actor.start(this.#options.fail);
    this.#groupActors.push(...register);
    for (let at = 0; at < plan.groupMembers; at++) this.#addMember();
  }

  #addMember(): void {
    const { random, plan, fail } = this.#options;
    const member = new GroupMember(this.#context(30), {
      group: 'members',
      keys: this.#topics.filter(({ isVolatile }) => !isVolatile).flatMap((topic) => topic.keys.slice(0, 2)),
      sessionTimeoutMs: random.pick([600, 2_000]) * (plan.calmMs > 0 ? 10 : 1),
      fetchVersion: random.pick([4, 11]),
      instanceId: plan.hasStaticMembers ? this.#freeInstanceId() : null,
      assignments: this.#assignments,
      violated: (what) => fail(new Violation(what)),
    });
    this.#members.push(member);
    member.start(fail);
  }

  /** Reuses the instance id of a stopped member if there is one. */
  #freeInstanceId(): string {
    const taken = new Set(this.#members.filter(({ isEnded }) => !isEnded).map(({ instanceId }) => instanceId));
    let number = 0;
    while (taken.has(`static-${number}`)) number++;
    return `static-${number}`;
  }

  // -------------------------------------------------------------- utilities

  /** A patient client still waits for an old leader after others have found the new one, which exposes stale reads. */
  #context(paceMs: number, patience = 1, history = this.#options.history, user = WORKLOAD_USER): ActorContext {
    const { time, network, random, plan, nodes, truth, tempo, fail } = this.#options;
    const client = new VirtualClient({
      time,
      network,
      random: random.fork(),
      bootstrap: nodes.map(({ port }) => port),
      requestTimeoutMs: patience * plan.requestTimeoutMs,
      tempo,
      user,
      broken: fail,
    });
    return {
      client,
      history,
      truth,
      plan,
      get paceMs() {
        return paceMs * tempo.scale;
      },
    };
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.#options.time.after(ms, () => resolve()));
  }

  #isAcknowledged({ key }: Key, from: number): boolean {
    const { events } = this.#options.history;
    for (let at = from; at < events.length; at++) {
      const event = events[at]!;
      if (!isClientEvent(event) || event.type !== 'ok' || event.f !== 'send') continue;
      if ((event.value as SendMop[])[0]?.[1] === key) return true;
    }
    return false;
  }

  /** Values with an unknown outcome, by partition. */
  #unknownValues(keys: readonly Key[]): Map<number, number[]> {
    const partitions = new Map(keys.map(({ key, partition }) => [key, partition]));
    const late = new Map<number, number[]>();
    for (const operation of pairOperations(this.#options.history.events)) {
      if (operation.f !== 'send' || operation.type !== 'info') continue;
      for (const [, key, value] of operation.invoke.value) {
        const partition = partitions.get(key);
        if (partition === undefined) continue;
        late.set(partition, [...(late.get(partition) ?? []), typeof value === 'number' ? value : value[1]]);
      }
    }
    return late;
  }
}

function nameOfAnswer(code: number | undefined): string {
  return code === undefined ? 'no answer' : nameOfCode(code);
}
