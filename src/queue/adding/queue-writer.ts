/**
 * A queue from `openQueue` to `close`. Calls are checked against the topic and handed to the partitions in their order.
 * From there on, no partition waits for another. A queue without jobs sends nothing.
 */

import { addressOf, type KafkaClient } from '../../client/kafka-client.ts';
import { PartitionWriter, type WriterHost } from '../../client/partition-writer.ts';
import { produceRequest } from '../../client/produce-requests.ts';
import { entryOf } from '../../std/entry-of.ts';
import type { TimerHandle } from '../../std/environment.ts';
import { bootstrapOf, type ClientMachine, clientsFor, suggestSecurity } from '../clients.ts';
import { IDLE_MS_MAX } from '../connections/broker-pool.ts';
import { TICK_MS } from '../leader-link.ts';
import type { NewJob, Queue, QueueOptions, StoredJob } from '../queue.d.cts';
import { AddCall, AddJobError } from './add-call.ts';
import { IdTurns } from './id-turns.ts';
import { type AddTime, hasId, isDelayed, type JobRecord, recordsOf } from './job-record.ts';
import { OpenCalls } from './open-calls.ts';
import { prepareTopic } from './prepare-topic.ts';
import { TopicLayout } from './topic-layout.ts';
import { confirmDelays, confirmIds, needsOwnBrokers, problemOf, readRules, type TopicRules } from './topic-rules.ts';

const DEFAULTS = { timeoutMs: 30_000, maxBufferBytes: 256 * 2 ** 20 };
/** A broker reads a whole batch for each delayed job in it that becomes due. */
const BATCH_BYTES = { immediate: 512 * 1024, delayed: 64 * 1024 };
const ATTEMPT_MS = { first: 5000, max: 60_000 };
/**
 * After the wall clock has stepped back by up to this much, delays still start at its earlier reading, so that jobs with
 * equal delays keep their order. A larger step is taken for the correction of a wrong clock, and is followed.
 */
const STEP_BACK_MS_MAX = 10_000;
/** When jobs have waited for this many ticks, the queue checks whether their partition has another leader. */
const LATE_TICKS = 3;

export interface OpenWriter extends Pick<Queue, 'add' | 'close'> {
  readonly turns: Pick<IdTurns, 'take'>;
}

export class QueueWriter {
  readonly #machine: ClientMachine;
  readonly #timeoutMs: number;
  readonly #bufferBytesMax: number;
  /** The client for metadata and configs. It borrows shared connections, so its requests do not wait for batches. */
  readonly #lookups: KafkaClient;
  readonly #layout: TopicLayout;
  readonly #host: WriterHost<JobRecord>;
  readonly #writers = new Map<number, PartitionWriter<JobRecord>>();
  readonly #calls = new OpenCalls();
  readonly #turns = new IdTurns(this.#calls);
  /** The latest calls, whose jobs have not been handed to the partitions yet. */
  #unplaced: AddCall[] = [];
  #unplacedTicks = 0;
  /** The topic that the writers and the rules belong to. */
  #topicId: string | undefined;
  /** The number of partitions by which the writers' job ids were placed, once they have had one. */
  #idPartitions: number | undefined;
  #rules: TopicRules | undefined;
  /**
   * The calls that were made before the rules were read. Only these are rejected for breaking a rule. For a later call,
   * the rules are read again, because the topic's configs may just have been fixed.
   */
  #judged = new WeakSet<AddCall>();
  #isReadingRules = false;
  #bufferBytes = 0;
  #steadyMs = 0;
  /** The wall clock's time when the queue last had work. The monotonic clock may stop while a process is frozen. */
  #usedMs: number;
  #isAwake = false;
  #timer: TimerHandle | undefined;
  #keepAlive: TimerHandle | undefined;
  #closed: Promise<void> | undefined;
  #onDrained: (() => void) | undefined;

  /** The options must be valid. */
  static async open(options: QueueOptions, machine: ClientMachine): Promise<OpenWriter> {
    const queue = new QueueWriter(options, machine);
    const close = (): Promise<void> => (queue.#closed ??= queue.#close());
    const keepAlive = machine.keepAlive?.();
    try {
      const metadata = await queue.#lookups.metadata([options.topic]).catch((error) => suggestSecurity(error, options));
      queue.#layout.routes.learn(await prepareTopic(queue.#lookups, options, metadata));
      return { add: queue.#add.bind(queue) as Queue['add'], close, turns: queue.#turns };
    } catch (error) {
      await close();
      throw error;
    } finally {
      keepAlive?.cancel();
    }
  }

  private constructor(options: QueueOptions, machine: ClientMachine) {
    const { topic } = options;
    const clients = clientsFor(options, machine);
    const wake = (): void => this.#wake();
    const firstTurn = Buffer.from(machine.random.bytes(2)).readUInt16BE();
    this.#machine = machine;
    this.#usedMs = machine.clock.wallMs();
    this.#timeoutMs = options.timeoutMs ?? DEFAULTS.timeoutMs;
    this.#bufferBytesMax = options.maxBufferBytes ?? DEFAULTS.maxBufferBytes;
    this.#lookups = clients.pooled();
    this.#layout = new TopicLayout(this.#lookups, { topic, bootstrap: bootstrapOf(options), firstTurn, wake });
    const client = clients.own();
    this.#host = {
      client,
      topic,
      routes: this.#layout.routes,
      attemptMs: ATTEMPT_MS,
      conditions: [
        { appliesTo: isDelayed, confirm: (leader) => confirmDelays(client, leader, topic) },
        { appliesTo: hasId, confirm: (leader) => confirmIds(client, leader) },
      ],
      bytesMaxWith: (record) =>
        Math.min(this.#rules!.bytesMax, BATCH_BYTES[isDelayed(record) ? 'delayed' : 'immediate']),
      produce: ({ leader, topicId }, batch, timeoutMs) => {
        const target = { name: topic, topicId, partitionCount: this.#idPartitions ?? -1 };
        return client.askOnce(leader, produceRequest(target, [batch], timeoutMs), timeoutMs);
      },
      wake,
    };
  }

  #add(jobs: NewJob | readonly NewJob[], extra?: unknown): Promise<StoredJob | StoredJob[]> {
    const isArray = Array.isArray(jobs);
    return new Promise((resolve, reject) => {
      // BullMQ takes the delay in a further argument. A number comes from `jobs.map(queue.add)`.
      if (typeof extra === 'object' && extra !== null)
        throw new TypeError('add takes one argument: a job such as { value, delayMs }, or an array of jobs');
      const records = recordsOf(jobs, this.#now());
      if (records.length === 0) return resolve([]);
      const call = new AddCall(records, (result) => {
        if (result instanceof AddJobError) reject(result);
        else resolve(isArray ? result : result[0]!);
        this.#calls.noteEnd();
        this.#bufferBytes -= chargedBytes;
        if (this.#calls.size === 0) this.#onDrained?.();
      });
      // A call counts as half the limit at most, so that one huge array does not make the others fail.
      const chargedBytes = Math.min(call.sizeBytes, Math.ceil(this.#bufferBytesMax / 2));
      const refusal = this.#refusal();
      if (this.#calls.size === 0) this.#dropIdleConnections();
      this.#bufferBytes += chargedBytes;
      this.#calls.add(call);
      if (refusal !== undefined) return call.reject(new Error(refusal));
      this.#turns.hold(call, this.#host.wake);
      this.#unplaced.push(call);
      this.#wake();
    });
  }

  #refusal(): string | undefined {
    if (this.#closed !== undefined) return 'The queue is closed';
    if (this.#bufferBytes < this.#bufferBytesMax) return undefined;
    return `The queue's buffer is full. Await earlier calls of add, or raise maxBufferBytes=${this.#bufferBytesMax}`;
  }

  #dropIdleConnections(): void {
    if (this.#machine.clock.wallMs() - this.#usedMs < IDLE_MS_MAX) return;
    this.#host.client.disconnect();
  }

  #now(): AddTime {
    const wallMs = Math.ceil(this.#machine.clock.wallMs());
    if (wallMs > this.#steadyMs || wallMs < this.#steadyMs - STEP_BACK_MS_MAX) this.#steadyMs = wallMs;
    return { wallMs, steadyMs: this.#steadyMs };
  }

  async #close(): Promise<void> {
    if (this.#calls.size > 0) {
      await new Promise<void>((resolve) => {
        this.#onDrained = resolve;
      });
    }
    this.#rest();
    this.#lookups.close();
    this.#host.client.close();
  }

  #rest(): void {
    this.#timer?.cancel();
    this.#keepAlive?.cancel();
    this.#timer = undefined;
    this.#keepAlive = undefined;
  }

  /** Calls of the same turn share a batch. */
  #wake(): void {
    if (this.#isAwake) return;
    this.#isAwake = true;
    this.#machine.timers.soon(() => {
      this.#isAwake = false;
      if (this.#calls.size > 0) this.#advance();
    });
  }

  #advance(): void {
    this.#usedMs = this.#machine.clock.wallMs();
    this.#keepAlive ??= this.#machine.keepAlive?.();
    this.#timer ??= this.#machine.timers.after(TICK_MS, () => this.#tick());
    const { topicId, partitionCount } = this.#layout;
    if (this.#topicId !== topicId || (this.#idPartitions ?? partitionCount) !== partitionCount) {
      if ([...this.#writers.values()].some(({ hasRequest }) => hasRequest)) return;
      this.#changeTopic();
    }
    if (this.#layout.isFresh) this.#place();
    let mayHaveMoved = this.#unplacedTicks >= LATE_TICKS;
    for (const [partition, writer] of this.#writers) {
      if (!writer.hasRecords) continue;
      const route = this.#layout.routeOf(partition);
      if (route !== undefined) writer.advance(route);
      mayHaveMoved ||= route === undefined || writer.stalledTicks >= LATE_TICKS;
    }
    this.#layout.refreshIfDue(mayHaveMoved);
  }

  /** The timeout is counted in ticks, so that a blocked event loop does not use it up. */
  #tick(): void {
    const ticksMax = this.#timeoutMs / TICK_MS;
    const timeout = (subject: string, problem?: Error): Error => {
      const cause = this.#layout.problem ?? problem;
      const reason = cause?.message ?? 'No leader has responded';
      return new Error(`${subject} was unavailable for timeoutMs=${this.#timeoutMs}: ${reason}`, { cause });
    };
    for (const writer of this.#writers.values()) {
      if (writer.hasRecords && writer.stalledTicks++ >= ticksMax)
        writer.failAll(timeout(`Partition ${writer.name}`, writer.problem));
    }
    if (this.#unplaced.length > 0 && this.#unplacedTicks++ >= ticksMax) {
      const error = timeout(`Topic ${this.#host.topic}`);
      for (const call of this.#unplaced.splice(0)) call.reject(error);
      this.#unplacedTicks = 0;
    }
    this.#timer = undefined;
    if (this.#calls.size > 0) this.#advance();
    else this.#rest();
  }

  /** A topic that was created again may have other configs, and new partitions move ids. So the waiting jobs start over. */
  #changeTopic(): void {
    const change = this.#topicId === this.#layout.topicId ? 'got more partitions' : 'was deleted and created again';
    for (const writer of this.#writers.values()) writer.failDoubted(new Error(`Topic ${this.#host.topic} ${change}`));
    this.#idPartitions = undefined;
    this.#writers.clear();
    this.#unplaced = this.#calls.all();
    this.#rules = undefined;
    this.#topicId = this.#layout.topicId;
  }

  #place(): void {
    const { topic } = this.#host;
    let count = 0;
    for (const call of this.#unplaced) {
      if (this.#rules === undefined || call.isHeld) break;
      const problem = problemOf(call.records, this.#rules, topic, this.#steadyMs);
      if (problem === undefined) this.#distribute(call);
      else if (this.#judged.has(call)) call.reject(new Error(problem));
      else break;
      count++;
    }
    if (count > 0) this.#unplacedTicks = 0;
    this.#unplaced.splice(0, count);
    if (this.#unplaced[0]?.isHeld === false && !this.#isReadingRules) void this.#readRules();
  }

  #distribute(call: AddCall): void {
    for (let index = 0; index < call.records.length; index++) {
      if (!call.isOpen(index)) continue;
      const { key, claim } = call.records[index]!;
      if (claim !== undefined) this.#idPartitions = this.#layout.partitionCount;
      const partition = this.#layout.partitionFor(key ?? claim?.bytes);
      entryOf(this.#writers, partition, () => new PartitionWriter(partition, this.#host)).add(call, index);
    }
  }

  async #readRules(): Promise<void> {
    const [topicId, calls] = [this.#topicId, [...this.#unplaced]];
    // Several leaders are asked, because one may be silent.
    const routes = Array.from(this.#layout.routes.byLeader.values(), ([route]) => route!).slice(0, 3);
    const asksLevel = calls.some(({ records }) => records.some(needsOwnBrokers));
    this.#isReadingRules = true;
    const asked = routes.map((route) =>
      readRules(this.#lookups, route.leader, this.#host.topic, asksLevel).catch((error: Error) => {
        this.#layout.routes.forget(route, addressOf(route.leader));
        throw error;
      }),
    );
    const rules = await Promise.any(asked).catch(() => undefined);
    this.#isReadingRules = false;
    if (rules === undefined || topicId !== this.#topicId) return;
    this.#rules = rules;
    this.#judged = new WeakSet(calls);
    this.#wake();
  }
}
