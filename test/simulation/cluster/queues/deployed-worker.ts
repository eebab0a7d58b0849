/**
 * A production worker among the model members of a whole-cluster seed, deployed again and again. The seed's faults can
 * last longer than a lock, so only a lease that ends before its time is a violation.
 *
 * The ledger checks that a key has one lease at a time. Here, a handler of an ordered group must run only within its
 * lease, unless its signal has fired or its process is blocked or dead. So no two handlers of one key overlap unawares.
 */
import type { Settlement } from '../../../../src/broker/partition/shares/settlement.ts';
import { RejectJobError, RetryJobError } from '../../../../src/queue/job-errors.ts';
import type { Job } from '../../../../src/queue/queue.d.cts';
import type { VirtualClient } from '../virtual-client.ts';
import type { BrokerClocks } from './broker-clocks.ts';
import type { QueueOracle } from './queue-oracle.ts';
import { WorkerProcess } from './worker-process.ts';

const TIMEOUT_MS = 4_000;
const LIFE_MS = 10_000;
const POLL_MS = 200;
/** With a faster clock, a broker ends the leases of these seeds before their grace can make up for it. */
const CLOCK_RATE_MAX = 1.25;

interface Lease {
  readonly atMs: number;
  readonly attempt: number;
  /** The process that runs the job, unless the attempt has failed or was interrupted. */
  holder?: WorkerProcess | undefined;
  hasRun?: true;
  /** The job's signal, while its handler runs. */
  signal?: AbortSignal | undefined;
}

export class DeployedWorker {
  phase: 'erratic' | 'draining' | 'stopped' = 'erratic';
  readonly #client: VirtualClient;
  readonly #topic: string;
  readonly #oracle: QueueOracle;
  readonly #clocks: BrokerClocks;
  /** By partition and offset. */
  readonly #leases = new Map<string, Lease>();

  constructor(client: VirtualClient, topic: string, oracle: QueueOracle, clocks: BrokerClocks) {
    this.#clocks = clocks;
    this.#client = client;
    this.#topic = topic;
    this.#oracle = oracle;
    oracle.checkSettlement = (name, offset, settlement) => this.#settled(`${name} ${offset}`, settlement);
  }

  async run(): Promise<void> {
    const { random, time, tempo } = this.#client.options;
    while (this.phase === 'erratic') {
      const process = new WorkerProcess(this.#client.options);
      const options = { topic: this.#topic, concurrency: random.pick([1, 5, 30]), timeoutMs: TIMEOUT_MS };
      let endMs = time.now + random.next() * LIFE_MS * tempo.scale;
      process
        .start(options, (job) => this.#handle(job, process))
        .catch(() => {
          endMs = 0;
        });
      do await this.#client.sleep(POLL_MS);
      while (this.phase === 'erratic' && process.state !== 'killed' && time.now < endMs);
      void process.worker?.stop({ timeoutMs: POLL_MS });
      await this.#client.sleep(random.pick([1, 4]) * POLL_MS);
      void process.crash();
    }
  }

  get #mustKeepKeys(): boolean {
    return this.#oracle.rules.ordersByKey === true && this.#clocks.fastestRate <= CLOCK_RATE_MAX;
  }

  async #handle({ topic, partition, offset, attempt, signal }: Job, process: WorkerProcess): Promise<void> {
    const name = `${topic}-${partition}`;
    const found = this.#leases.get(`${name} ${offset}`);
    const lease: Lease = found?.attempt === attempt ? found : { atMs: 0, attempt };
    this.#oracle.check(name, offset, (ledger) =>
      lease.hasRun ? 'runs twice under one lease' : ledger.run(offset, attempt),
    );
    if (this.#mustKeepKeys && lease !== found)
      this.#oracle.check(name, offset, () => 'starts after its lease has ended');
    if (lease === found) this.#oracle.check(name, offset, () => this.#oracle.limitChecks?.startLeased(lease.atMs));
    Object.assign(lease, { hasRun: true, holder: process, signal });
    try {
      await this.#work(process);
      this.#oracle.check(name, offset, (ledger) => void ledger.send(offset, 'accept'));
    } catch (error) {
      lease.holder = undefined;
      if (error instanceof RejectJobError)
        this.#oracle.check(name, offset, (ledger) => void ledger.send(offset, 'reject'));
      throw error;
    } finally {
      lease.signal = undefined;
    }
  }

  async #work(process: WorkerProcess): Promise<void> {
    const { random } = this.#client.options;
    if (random.chance(0.002)) await process.crash();
    if (random.chance(0.005)) await new Promise(() => undefined);
    if (random.chance(0.01)) await process.block(random.below(500));
    await process.sleep(random.below(random.chance(0.1) ? 3_000 : 100));
    if (random.chance(0.1)) throw new Error('The job has failed');
    if (random.chance(0.03)) throw new RejectJobError('The job is invalid');
    if (random.chance(0.03)) throw new RetryJobError('Later', { delayMs: 100, countsAsAttempt: random.chance(0.5) });
  }

  #settled(key: string, { outcome, deliveries }: Settlement): string | undefined {
    const { now } = this.#client.options.time;
    const { holder, signal, atMs = 0 } = this.#leases.get(key) ?? {};
    if (outcome === 'leased') this.#leases.set(key, { atMs: now, attempt: deliveries });
    else this.#leases.delete(key);
    if (this.#mustKeepKeys && holder?.state === 'running' && signal?.aborted === false)
      return `is ${outcome} while its handler runs, and before its signal has fired`;
    const isHeld = holder?.state === 'running' && holder.worker?.state === 'running';
    // The lease's margin makes up for the fastest clock.
    const isEarly = isHeld && outcome !== 'accepted' && now - atMs < this.#oracle.rules.lockMs;
    return isEarly ? `is ${outcome} ${Math.round(now - atMs)} ms after a healthy worker got it` : undefined;
  }
}
