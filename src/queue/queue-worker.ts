/** A worker from its start to its stop. It keeps a session with each leader that has its jobs or its locks. */
import type { KafkaClient } from '../client/kafka-client.ts';
import { Routes } from '../client/routes.ts';
import { ErrorCode } from '../kafka-protocol/error-codes.ts';
import type { LogRecord } from '../kafka-protocol/records.ts';
import { entryOf } from '../std/entry-of.ts';
import type { TimerHandle } from '../std/environment.ts';
import { messageOf } from '../std/message-of.ts';
import { bootstrapOf, type ClientMachine, type Clients, clientsFor, suggestSecurity } from './clients.ts';
import { divideSlots } from './divide-slots.ts';
import { type JobMachine, JobRunner } from './job-runner.ts';
import { TICK_MS } from './leader-link.ts';
import { LeaderSession, type SessionHost } from './leader-session.ts';
import { Membership } from './membership.ts';
import { handBack, type Lock, PartitionLocks } from './partition-locks.ts';
import { needs } from './permissions.ts';
import { type GroupRules, QueueSetup } from './prepare-queue.ts';
import { PreparedTopics } from './prepared-topics.ts';
import type { Handler, StopOptions, Worker, WorkerOptions, WorkerState } from './queue.d.cts';
import { type Print, Reporter } from './reporter.ts';

/** A worker counts as disconnected after this many ticks without a leader, which is longer than a failover. */
const DISCONNECTED_TICKS = 50;
/** How long a stopping worker looks for a leader that takes its last acknowledgements. */
const STOP_TICKS = { withoutLeader: 30, afterDeadline: 10 };

export interface WorkerMachine extends JobMachine, ClientMachine {
  readonly print?: Print;
}

interface Parts {
  readonly clients: Clients;
  readonly client: KafkaClient;
  readonly reporter: Reporter;
  readonly setup: QueueSetup;
  readonly rules: GroupRules;
}

export class QueueWorker {
  readonly #machine: WorkerMachine;
  readonly #host: SessionHost;
  readonly #runner: JobRunner;
  readonly #reporter: Reporter;
  readonly #prepared: PreparedTopics;
  /** By the leader's address. */
  readonly #sessions = new Map<string, LeaderSession>();
  readonly #locks = new Map<string, PartitionLocks>();
  #phase: Exclude<WorkerState, 'disconnected'> = 'running';
  #timer: TimerHandle | undefined;
  #isAwake = false;
  #ticks = 0;
  /** The last tick in which a leader served the worker. While it stops, only a leader with its jobs counts. */
  #servedTick = 0;
  #stopped: Promise<void> | undefined;
  #onDrained: ((isConnected: boolean) => void) | undefined;
  readonly #deadlines: TimerHandle[] = [];
  /** The tick at which a stop whose deadline has passed no longer waits for the leaders. */
  #lastTick = Number.POSITIVE_INFINITY;

  /** The options must be valid. */
  static async start(options: WorkerOptions, handler: Handler, machine: WorkerMachine): Promise<Worker> {
    const clients = clientsFor(options, machine);
    const client = clients.pooled();
    const reporter = new Reporter(options.onError, machine);
    const setup = new QueueSetup(client, options, reporter.report);
    // After the start, the timer of the ticks does this.
    const keepAlive = machine.keepAlive?.();
    try {
      const metadata = await client.metadata([options.topic]).catch((error) => suggestSecurity(error, options));
      const rules = await setup.prepare();
      const worker = new QueueWorker(options, handler, machine, { clients, client, reporter, setup, rules });
      await worker.#host.membership.join(rules.sessionMs).catch(needs(`Read on group ${options.group}`));
      await setup.warnOfOtherTopics();
      // A queue that was opened at the same time may have created the topic by now.
      const wasMissing = metadata.topics[0]!.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
      const latest = wasMissing ? await client.metadata([options.topic]).catch(() => metadata) : metadata;
      worker.#prepared.add(latest.topics[0]!.topicId);
      worker.#host.routes.learn(latest);
      worker.#tick();
      return worker.#controls();
    } catch (error) {
      client.close();
      throw error;
    } finally {
      keepAlive?.cancel();
    }
  }

  private constructor(options: WorkerOptions, handler: Handler, machine: WorkerMachine, parts: Parts) {
    const { clients, client, reporter, setup, rules } = parts;
    const { report, reportFailure } = reporter;
    const memberId = Buffer.from(machine.random.bytes(16)).toString('base64url');
    const member = { groupId: options.group, memberId, topic: options.topic, report };
    const wake = (): void => this.#wake();
    this.#machine = machine;
    this.#reporter = reporter;
    this.#runner = new JobRunner(options, handler, machine, { report, reportFailure, rules, wake });
    this.#prepared = new PreparedTopics({
      clock: machine.clock,
      prepare: async () => Object.assign(rules, await setup.prepare()),
      onFailure: (cause) => {
        const message = `Topic ${options.topic} is new, and its jobs wait until the worker has set up its group`;
        if (this.#stopped === undefined) report(new Error(`${message}. ${messageOf(cause)}`, { cause }));
      },
    });
    this.#host = {
      ...member,
      clock: machine.clock,
      rules,
      clients,
      wake,
      membership: new Membership(client, member),
      routes: new Routes(clients.pooled(), bootstrapOf(options), {
        ...member,
        admit: (topicId) => this.#prepared.admit(topicId),
        onLearned: ({ name, errorCode }) => {
          if (errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
            report(new Error(`Topic ${name} does not exist. The worker waits for it`));
        },
      }),
      locksOf: (target) =>
        entryOf(this.#locks, `${target.topicId} ${target.partition}`, () => new PartitionLocks(target, this.#host)),
      run: (lock, record) => this.#run(lock, record),
    };
  }

  /** Its functions need no `this`, so that they can be passed as listeners. */
  #controls(): Worker {
    const worker = this;
    return {
      get state() {
        const isCutOff = worker.#ticks - worker.#servedTick >= DISCONNECTED_TICKS;
        return worker.#phase === 'running' && isCutOff ? 'disconnected' : worker.#phase;
      },
      get runningJobs() {
        return worker.#runner.size;
      },
      pause: () => this.#enter('paused'),
      resume: () => this.#enter('running'),
      stop: (options?: unknown) => this.#stop(Object(options)),
      [Symbol.asyncDispose]: () => this.#stop({}),
    } as Worker;
  }

  #enter(phase: 'running' | 'paused' | 'stopping'): void {
    const isFinal = this.#phase !== 'running' && this.#phase !== 'paused';
    if (phase === this.#phase || (isFinal && phase !== 'stopping')) return;
    this.#phase = phase;
    this.#servedTick = this.#ticks;
    if (phase !== 'running') this.#runner.handBackUnstarted();
    this.#wake();
  }

  /** An unwanted job without a lease is run anyway, because handing it back would cost it an attempt. */
  #run(lock: Lock, record: LogRecord): void {
    const isWanted = this.#phase === 'running' && this.#runner.vacant > 0;
    const isOverdue = Number.isFinite(this.#lastTick);
    if (isWanted || (!lock.isLease && !isOverdue)) this.#runner.add(lock, record);
    else handBack(lock);
  }

  #stop({ timeoutMs }: StopOptions): Promise<void> {
    this.#stopped ??= this.#drain();
    if (Number(timeoutMs ?? Number.NaN) >= 0 && this.#onDrained !== undefined) {
      const abort = (): void => {
        this.#lastTick = Math.min(this.#lastTick, this.#ticks + STOP_TICKS.afterDeadline);
        this.#runner.abortAll(new Error(`The worker stops, and hands the job back after waiting ${timeoutMs} ms`));
      };
      this.#deadlines.push(this.#machine.timers.after(Number(timeoutMs), abort));
    }
    return this.#stopped;
  }

  async #drain(): Promise<void> {
    const { routes, membership } = this.#host;
    this.#enter('stopping');
    const isConnected = await new Promise<boolean>((resolve) => {
      this.#onDrained = resolve;
    });
    this.#onDrained = undefined;
    for (const timer of [this.#timer, ...this.#deadlines]) timer?.cancel();
    for (const locks of this.#locks.values()) locks.lose('No leader responded before the worker stopped');
    for (const session of this.#sessions.values()) session.close();
    this.#reporter.sumUp();
    routes.close();
    if (isConnected) await membership.leave();
    membership.close();
    this.#phase = 'stopped';
  }

  #tick(): void {
    const { clock, timers } = this.#machine;
    const sessions = [...this.#sessions.values()];
    const nowMs = clock.monotonicMs();
    this.#timer = timers.after(TICK_MS, () => {
      this.#explainBlock(clock.monotonicMs() - nowMs);
      this.#tick();
    });
    this.#ticks++;
    this.#reporter.sumUpIfDue();
    for (const [key, locks] of this.#locks) {
      locks.expire(nowMs);
      if (locks.size === 0 && locks.owner === undefined && this.#host.routes.isReplaced(locks.target))
        this.#locks.delete(key);
    }
    for (const session of sessions) session.tick();
    if (this.#isServedBy(sessions.filter(({ isResponsive }) => isResponsive))) this.#servedTick = this.#ticks;
    this.#host.routes.refreshIfDue(sessions.some(({ isLate }) => isLate) || this.#isInDoubt);
    this.#wake();
  }

  #explainBlock(blockedMs: number): void {
    if (blockedMs < this.#host.rules.lockMs || ![...this.#locks.values()].some(({ size }) => size > 0)) return;
    this.#host.report(
      new Error(
        `The event loop was blocked for ${Math.round(blockedMs / 1000)} s, so jobs may lose their locks. The blocks of concurrent jobs add up: lower concurrency, or raise the group's share.record.lock.duration.ms`,
      ),
    );
  }

  #isServedBy(sessions: readonly LeaderSession[]): boolean {
    if (this.#phase !== 'stopping') return sessions.some(({ targets }) => targets.length > 0);
    return this.#runner.size > 0 || sessions.some(({ hasLocks, expected }) => hasLocks || expected.slots > 0);
  }

  get #isInDoubt(): boolean {
    return [...this.#locks.values()].some(({ isInDoubt }) => isInDoubt);
  }

  /** Jobs that end in the same turn share a request. */
  #wake(): void {
    if (this.#isAwake) return;
    this.#isAwake = true;
    this.#machine.timers.soon(() => {
      this.#isAwake = false;
      this.#runner.review();
      this.#reviewSessions();
      divideSlots([...this.#sessions.values()], {
        vacant: this.#phase === 'running' ? this.#runner.vacant : 0,
        holdsSuspect: () => [...this.#locks.values()].some((locks) => locks.has(({ isSuspect }) => isSuspect)),
        nowMs: this.#machine.clock.monotonicMs(),
      });
      if (this.#phase === 'stopping' && this.#runner.size === 0) this.#stopIfDone();
    });
  }

  #stopIfDone(): void {
    const lastTick = this.#deadlines.length > 0 ? this.#lastTick : this.#servedTick + STOP_TICKS.withoutLeader;
    if (this.#sessions.size === 0 && !this.#isInDoubt) this.#onDrained?.(true);
    else if (this.#ticks >= lastTick) this.#onDrained?.(false);
  }

  #reviewSessions(): void {
    const { routes, locksOf } = this.#host;
    const isNeeded = (address: string): boolean =>
      routes.byLeader.get(address)?.some((route) => this.#phase === 'running' || locksOf(route).size > 0) === true;
    for (const [address, session] of this.#sessions) {
      const isUnused = !isNeeded(address) && session.expected.slots === 0 && !session.hasLocks;
      // While the leader of some leases is unknown, it may be this broker, and closing the session would end them.
      if (isUnused && !this.#isInDoubt) session.close();
      if (session.isClosed && (this.#phase === 'stopping' || !session.isPaused)) this.#sessions.delete(address);
    }
    for (const [address, [route]] of routes.byLeader) {
      if (!this.#sessions.has(address) && isNeeded(address))
        this.#sessions.set(address, new LeaderSession(route!.leader, this.#host));
    }
  }
}
