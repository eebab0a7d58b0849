/**
 * Runs the jobs, and divides the free slots among the leaders. A fetch reserves a slot for each job that it may bring.
 */
import { KafkaClient, type KafkaClientOptions } from '../client/kafka-client.ts';
import { parseEndpoint } from '../client/parse-endpoint.ts';
import type { LogRecord } from '../kafka-protocol/records.ts';
import type { Random, TimerHandle } from '../std/environment.ts';
import { groupBy } from '../std/group-by.ts';
import { Secret } from '../std/secret.ts';
import { LeaderSession, type SessionHost, TICK_MS } from './leader-session.ts';
import { Membership } from './membership.ts';
import type { Lock } from './partition-locks.ts';
import { needs, prepareQueue } from './prepare-queue.ts';
import type { Handler, Job, Worker, WorkerOptions } from './queue.d.cts';
import { Routes } from './routes.ts';

const TIMEOUT_MS = 15_000;
/** An acknowledgement cannot pass a fetch that waits on its connection. */
const WAIT_MS = { withLocks: 50, idle: 250 };
const POLL_MS = 50;
const REPEAT_REPORTS_MS = 30_000;

export interface WorkerMachine extends Pick<KafkaClientOptions, 'clock' | 'timers' | 'connect'> {
  readonly random: Random;
}

export class RejectJobError extends Error {
  override name = 'RejectJobError';
}

export class QueueWorker {
  readonly #options: WorkerOptions;
  readonly #handler: Handler;
  readonly #machine: WorkerMachine;
  readonly #client: KafkaClient;
  readonly #host: SessionHost;
  readonly #sessions = new Map<string, LeaderSession>();
  readonly #reportedMs = new Map<string, number>();
  /** The slots without a running job, including reserved ones. */
  #vacant: number;
  #timer: TimerHandle | undefined;
  #isAwake = false;
  /** It is set once the worker is stopping. */
  #onDrained: (() => void) | undefined;

  /** The options must be valid. */
  static async start(options: WorkerOptions, handler: Handler, machine: WorkerMachine): Promise<Worker> {
    const worker = new QueueWorker(options, handler, machine);
    const { membership, routes, report } = worker.#host;
    const client = worker.#client;
    try {
      const metadata = await client.metadata([options.topic]);
      await prepareQueue(client, options, report);
      await membership.heartbeat().catch(needs(`Read on group ${options.group}`));
      routes.learn(metadata);
    } catch (error) {
      client.close();
      throw error;
    }
    worker.#tick();
    let stopped: Promise<void> | undefined;
    return { stop: () => (stopped ??= worker.#drain().then(() => membership.leave())) };
  }

  private constructor(options: WorkerOptions, handler: Handler, machine: WorkerMachine) {
    const { brokers, topic, group, sasl, concurrency = 1, clientId = 'flotilla-queue' } = options;
    const { clock, timers, connect, random } = machine;
    const bootstrap = brokers.map((address) => parseEndpoint(address)!);
    const credentials = sasl && {
      mechanism: sasl.mechanism.toUpperCase(),
      user: sasl.username,
      password: new Secret(sasl.password),
    };
    const login = credentials && { credentials, random };
    const newClient = (): KafkaClient =>
      new KafkaClient({ clock, timers, connect, bootstrap, clientId, login, timeoutMs: TIMEOUT_MS });
    const memberId = Buffer.from(random.bytes(16)).toString('base64url');
    const member = { groupId: group, memberId, topic, report: (error: Error) => this.#reportOnce(error) };
    this.#options = options;
    this.#handler = handler;
    this.#machine = machine;
    this.#vacant = concurrency;
    this.#client = newClient();
    this.#host = {
      ...member,
      newClient,
      membership: new Membership(this.#client, member),
      routes: new Routes(newClient(), bootstrap, member),
      run: (lock, record) => void this.#run(lock, record),
      wake: () => this.#wake(),
    };
  }

  async #drain(): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#onDrained = resolve;
      this.#wake();
    });
    this.#timer?.cancel();
    this.#host.routes.close();
  }

  #tick(): void {
    this.#timer = this.#machine.timers.after(TICK_MS, () => this.#tick());
    for (const session of this.#sessions.values()) session.tick();
    this.#host.routes.refreshIfDue([...this.#sessions.values()].some(({ isLate }) => isLate));
    this.#wake();
  }

  /** Jobs that end in the same turn share a request. */
  #wake(): void {
    if (this.#isAwake) return;
    this.#isAwake = true;
    this.#machine.timers.soon(() => {
      this.#isAwake = false;
      this.#reviewSessions();
      this.#dispatch();
      if (this.#sessions.size === 0 && this.#vacant === (this.#options.concurrency ?? 1)) this.#onDrained?.();
    });
  }

  #wantsJobsOf(session: LeaderSession): boolean {
    return this.#onDrained === undefined && !session.isClosed && session.targets.length > 0;
  }

  #reviewSessions(): void {
    const isStopping = this.#onDrained !== undefined;
    for (const [address, session] of this.#sessions) {
      if (!this.#wantsJobsOf(session) && session.reserved === 0 && !session.hasLocks) session.close();
      if (session.isClosed && (isStopping || !session.isPaused)) this.#sessions.delete(address);
    }
    for (const [address, [route]] of isStopping ? [] : this.#host.routes.byLeader)
      if (!this.#sessions.has(address)) this.#sessions.set(address, new LeaderSession(route!.leader, this.#host));
  }

  /**
   * The leader that was asked longest ago comes first. Those with a backlog share the slots. The others are polled with
   * one slot each, and may keep it to wait for a job only if no leader would go short.
   */
  #dispatch(): void {
    const nowMs = this.#machine.clock.monotonicMs();
    const sessions = [...this.#sessions.values()].sort((a, b) => a.fetchedMs - b.fetchedMs);
    const sources = sessions.filter((session) => this.#wantsJobsOf(session));
    const backlogs = sources.filter(({ hasBacklog }) => hasBacklog).length;
    const mayWait = sources.length === 1 || (backlogs === 0 && this.#vacant >= sources.length);
    const shareOf = (session: LeaderSession): number => {
      if (!sources.includes(session)) return 0;
      if (session.hasBacklog || sources.length === 1) return Math.ceil(this.#vacant / Math.max(1, backlogs));
      return mayWait || nowMs - session.fetchedMs >= POLL_MS ? 1 : 0;
    };
    let free = sessions.reduce((left, { reserved }) => left - reserved, this.#vacant);
    for (const session of sessions.filter(({ isReady }) => isReady)) {
      session.send(Math.min(free, shareOf(session)), mayWait ? WAIT_MS[session.hasLocks ? 'withLocks' : 'idle'] : 0);
      free -= session.reserved;
    }
  }

  async #run(lock: Lock, record: LogRecord): Promise<void> {
    // A release counts as an attempt, and any but the first could be the job's last.
    if (this.#vacant === 0 || (this.#onDrained !== undefined && lock.attempt === 1)) {
      lock.outcome = 'release';
      return;
    }
    const job = jobOf(this.#options.topic, lock, record);
    this.#vacant--;
    try {
      await this.#handler.call(undefined, job);
      lock.outcome = 'accept';
    } catch (cause) {
      lock.outcome = cause instanceof RejectJobError || this.#options.attempts === 1 ? 'reject' : 'release';
      void this.#report(cause, job);
    }
    this.#vacant++;
    this.#wake();
  }

  #reportOnce(error: Error): void {
    const nowMs = this.#machine.clock.monotonicMs();
    for (const [message, atMs] of this.#reportedMs)
      if (nowMs - atMs >= REPEAT_REPORTS_MS) this.#reportedMs.delete(message);
    if (this.#reportedMs.has(error.message)) return;
    this.#reportedMs.set(error.message, nowMs);
    void this.#report(error);
  }

  async #report(cause: unknown, job?: Job): Promise<void> {
    try {
      await this.#options.onError?.(cause instanceof Error ? cause : new Error(String(cause), { cause }), job);
    } catch {
      // A broken logger must not stop the jobs.
    }
  }
}

/** The bytes are copied, because a handler may change them and the next attempt may use the same decoded batch. */
function jobOf(
  topic: string,
  { partition, offset, attempt, lost }: Lock,
  { timestamp, key, value, headers }: LogRecord,
): Job {
  const named = Array.from(
    groupBy(headers, (header) => header.key),
    ([name, same]) => {
      const values = same.map((header) => Buffer.from(header.value ?? []));
      return [name, values.length === 1 ? values[0] : values];
    },
  );
  return {
    topic,
    partition,
    offset,
    timestamp,
    attempt,
    key: key && Buffer.from(key),
    value: value && Buffer.from(value),
    headers: Object.fromEntries(named),
    // Node creates a signal on first use, which costs more than the rest of a job.
    get signal() {
      return lost.signal;
    },
  };
}
