/** An application that sends with kafkajs, and keeps its producer after an error for as long as kafkajs lets it. */
import type { Tempo } from '../tempo.ts';
import { asFailure } from './client-failure.ts';
import { DEFAULT_SETTINGS } from './client-process.ts';
import type { ClusterView } from './cluster-view.ts';
import type { SenderPlan } from './kafkajs-plan.ts';
import { ModelProducer } from './model-producer.ts';
import { ProducerSession } from './producer-session.ts';
import type { Promises, SendLedger, Transaction } from './send-ledger.ts';

const KEYS = 24;
const ABORTS = 0.25;
/** A sender slows down after this many sends. Otherwise a long wait would take minutes of real time. */
const BRISK_SENDS = 100;
const NAP_MS = 2_000;

export interface ApplicationOptions {
  readonly name: string;
  readonly plan: SenderPlan;
  readonly topics: readonly string[];
  readonly ledger: SendLedger;
  readonly paceMs: number;
  readonly tempo: Tempo;
  /** A client in a new process. */
  readonly newView: () => ClusterView;
  readonly log: (line: string) => void;
}

export class Application {
  readonly options: ApplicationOptions;
  readonly promises: Promises;
  view: ClusterView;
  /** A transaction may be open. */
  isInTransaction = false;
  resolvedSends = 0;
  failedSends = 0;
  #isActive = true;

  constructor(options: ApplicationOptions) {
    this.options = options;
    this.view = options.newView();
    const { kind, isKeyed, concurrency, settings } = options.plan;
    const isIdempotent = kind !== 'default';
    const storesOnce = concurrency === 1 && isIdempotent && isKeyed;
    // A client that times out before its gateway does has two requests in flight.
    const keepsOrder =
      storesOnce || (concurrency === 1 && settings.requestTimeoutMs >= DEFAULT_SETTINGS.requestTimeoutMs);
    this.promises = {
      name: `${options.name} (${kind}, ${isKeyed ? 'keyed' : 'keyless'}, ${concurrency} at a time)`,
      isIdempotent,
      keepsOrder,
      storesOnce,
    };
  }

  /** Undefined before its first Metadata. */
  get gatewayId(): number | undefined {
    return this.view.knownRoutes?.leaders.get(this.options.topics[0]!)?.[0];
  }

  /** Resolves after {@link stop}, when its sends have ended. */
  async run(): Promise<void> {
    while (this.#isActive) {
      const failure = await this.#useProducer().catch(asFailure);
      if (failure !== undefined) this.options.log(`${this.options.name} gives its producer up: ${failure.message}`);
      this.view.process.exit();
      await this.#pace();
      if (this.#isActive) this.view = this.options.newView();
    }
  }

  /** Begins no further send. */
  stop(): void {
    this.#isActive = false;
  }

  async #useProducer(): Promise<void> {
    const { name, plan } = this.options;
    const { view } = this;
    await view.connect();
    const transactionalId = plan.kind === 'transactional' ? name : null;
    const session = plan.kind === 'default' ? undefined : await ProducerSession.open(view, transactionalId);
    const producer = new ModelProducer(view, session);
    if (transactionalId !== null) {
      while (this.#isActive) await this.#transact(producer, session!);
      return;
    }
    await this.#concurrently(async () => {
      while (this.#isActive) {
        await this.#send(producer);
        await this.#pace(plan.concurrency);
      }
    });
  }

  async #transact(producer: ModelProducer, session: ProducerSession): Promise<void> {
    const { random } = this.view.process.options;
    const transaction: Transaction = { outcome: 'aborted' };
    this.isInTransaction = true;
    let isWhole = true;
    for (let rounds = random.between(1, 3); rounds > 0 && isWhole; rounds--) {
      isWhole = (await this.#concurrently(() => this.#send(producer, transaction))).every(Boolean);
      await this.#pace(this.options.plan.concurrency);
    }
    const commits = isWhole && !random.chance(ABORTS);
    if (commits) transaction.outcome = 'unknown';
    await session.endTransaction(commits);
    if (commits) transaction.outcome = 'committed';
    transaction.hasEnded = true;
    this.isInTransaction = false;
  }

  #concurrently<T>(work: () => Promise<T>): Promise<T[]> {
    return Promise.all(Array.from({ length: this.options.plan.concurrency }, work));
  }

  /** True if it resolved. */
  async #send(producer: ModelProducer, transaction?: Transaction): Promise<boolean> {
    const { name, plan, topics, ledger, log } = this.options;
    const { random } = this.view.process.options;
    const drafts = Array.from({ length: plan.count || random.between(1, 40) }, () => ({
      topic: random.pick(topics),
      key: plan.isKeyed ? random.below(KEYS) : undefined,
      sizeBytes: 12,
    }));
    const send = ledger.begin(this.promises, drafts, transaction);
    const failure = await producer.send(send.messages, plan.isCompressed, ledger.watch(send)).catch(asFailure);
    if (failure !== undefined || send.attempts > 1) {
      const outcome = failure?.message ?? `resolved at broker ${this.gatewayId}`;
      log(`send ${send.number} of ${name} after ${send.attempts} attempts: ${outcome}`);
    }
    if (failure !== undefined) {
      this.failedSends++;
      return false;
    }
    this.resolvedSends++;
    ledger.resolved(send);
    return true;
  }

  /** In steps, so that a sender wakes up when a calm stretch ends. */
  async #pace(factor = 1): Promise<void> {
    const { paceMs, tempo, plan } = this.options;
    const { time, random } = this.view.process.options;
    const slowdown = 1 + ((this.resolvedSends + this.failedSends) / (BRISK_SENDS * plan.concurrency)) ** 2;
    const [beganMs, pauseMs] = [time.now, 2 * random.next() * paceMs * factor * slowdown];
    for (let leftMs = Number.POSITIVE_INFINITY; leftMs > NAP_MS && this.#isActive;) {
      leftMs = Math.max(0, beganMs + pauseMs * tempo.scale - time.now);
      await new Promise<void>((resolve) => time.after(Math.min(leftMs, NAP_MS), () => resolve()));
    }
  }
}
