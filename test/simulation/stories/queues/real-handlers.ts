/**
 * Production workers run handlers of every kind, while each fault that a lease should outlast occurs once, in a random
 * order. Only a crash of its process or the deadline of a stop explains that a job runs more often than its kind says.
 */
import { alterPartitionReassignmentsApi } from '../../../../src/kafka-protocol/messages/alter-partition-reassignments.ts';
import { RejectJobError, RetryJobError } from '../../../../src/queue/job-errors.ts';
import type { Job, StopOptions } from '../../../../src/queue/queue.d.cts';
import type { WorkerProcess } from '../../cluster/queues/worker-process.ts';
import { Violation } from '../../raft-oracle.ts';
import { JOBS } from './queue-stage.ts';
import { WorkerStage } from './worker-stage.ts';

const ATTEMPTS = 3;
const LOCK_MS = 8_000;
const TIMEOUT_MS = 20_000;
const BLOCK_MS = 2_000;
const CRASHED = /crashed|expired/;

interface Kind {
  readonly runs: number;
  /** What its dead letter says. Without it, the job must be accepted. */
  readonly reason?: RegExp;
  work(process: WorkerProcess, run: number): unknown;
}

const fail = (error: Error): Promise<never> => Promise.reject(error);
const KINDS: Readonly<Record<string, Kind>> = {
  quick: { runs: 1, work: () => undefined },
  short: { runs: 1, work: (process) => process.sleep(300) },
  long: { runs: 1, work: (process) => process.sleep(1.7 * LOCK_MS) },
  blocking: { runs: 1, work: (process) => process.block(BLOCK_MS) },
  flaky: { runs: 2, work: (_, run) => run > 1 || fail(new Error('Not yet')) },
  limited: {
    runs: 5,
    work: (_, run) => run > 4 || fail(new RetryJobError('Later', { delayMs: 500, countsAsAttempt: false })),
  },
  invalid: { runs: 1, reason: /^It is invalid$/, work: () => fail(new RejectJobError('It is invalid')) },
  failing: { runs: ATTEMPTS, reason: /^It has failed$/, work: () => fail(new Error('It has failed')) },
  hung: { runs: ATTEMPTS, reason: /timeoutMs/, work: () => new Promise(() => undefined) },
  crashing: { runs: 0, reason: CRASHED, work: (process) => process.sleep(100).then(() => process.crash()) },
};
const RARE_KINDS = ['long', 'long', 'flaky', 'limited', 'invalid', 'failing'];

interface Run {
  readonly process: WorkerProcess;
  readonly signal: AbortSignal;
}

export async function realHandlers(seed: number): Promise<void> {
  const stage = await WorkerStage.form(seed);
  const { cluster } = stage;
  const fleet = new Fleet(stage);
  await cluster.join();
  await stage.setLock(LOCK_MS);
  await cluster.step(fleet.start());
  await stage.add(1, 'hung');
  const faults = cluster.random.shuffle(Object.values(faultsOf(stage, fleet)));
  const crashAt = seed % 2 === 0 ? cluster.random.below(faults.length) : -1;
  for (const [at, fault] of faults.entries()) {
    await cluster.step(stage.send(['long', 'blocking', ...(at === crashAt ? ['crashing'] : [])]));
    await cluster.step(whileJobsArrive(stage, cluster.client.sleep(cluster.random.below(2_000)).then(fault)));
  }
  await stage.untilFinished(120_000);
  fleet.check(await stage.reasons());
}

async function whileJobsArrive(stage: WorkerStage, fault: Promise<unknown>): Promise<void> {
  const { random, client } = stage.cluster;
  let isOver = false;
  const ended = fault
    .then(() => client.sleep(1_500))
    .finally(() => {
      isOver = true;
    });
  while (!isOver) {
    await stage.send(['quick', 'short', ...(random.chance(0.2) ? [random.pick(RARE_KINDS)] : [])]);
    await client.sleep(random.below(400));
  }
  await ended;
}

function faultsOf(stage: WorkerStage, fleet: Fleet): Record<string, () => Promise<unknown>> {
  const { cluster } = stage;
  const { nodes, random, client } = cluster;
  return {
    async rollingRestart() {
      for (const node of nodes) {
        await node.stop();
        node.start();
        await client.sleep(2_000);
      }
    },
    async powerLoss() {
      const victims = random.chance(0.3) ? nodes : [random.pick(nodes)];
      for (const node of victims) node.crash(random, true);
      await client.sleep(1_000);
      for (const node of victims) node.start();
      await client.sleep(3_000);
    },
    balancing: () => Promise.all(stage.leaders.map((group) => group.transferLeadership())),
    reassignment() {
      const replicas = nodes.filter((node) => node !== stage.cluster.leaderOf(JOBS)).map(({ brokerId }) => brokerId);
      const topics = [{ name: JOBS, partitions: [{ partitionIndex: 0, replicas }] }];
      return client.ask(alterPartitionReassignmentsApi, 0, { timeoutMs: 1_000, topics });
    },
    stall: () => fleet.withoutBlocking((process) => process.stall(0.98 * LOCK_MS)),
    reset: () => fleet.withoutBlocking((process) => process.resetConnections()),
    async pause() {
      const { worker } = random.pick(fleet.processes);
      worker!.pause();
      await client.sleep(2_000);
      worker!.resume();
    },
    deploy: () => fleet.deploy({ timeoutMs: 2 * TIMEOUT_MS }),
    hastyDeploy: () => fleet.deploy({ timeoutMs: 500 }),
  };
}

/** The workers, and the runs of each job. A worker that has crashed is replaced. */
class Fleet {
  readonly #stage: WorkerStage;
  readonly #processes: WorkerProcess[] = [];
  /** By the job's key. */
  readonly #jobs = new Map<string, { readonly kind: string; readonly runs: Run[] }>();
  #mayBlock = true;

  constructor(stage: WorkerStage) {
    this.#stage = stage;
  }

  get processes(): WorkerProcess[] {
    return this.#processes.filter(({ state, worker }) => state !== 'killed' && !worker!.state.startsWith('stop'));
  }

  async start(): Promise<void> {
    await Promise.all([1, 2, 20].map((concurrency) => this.#spawn(concurrency)));
  }

  async deploy(options: StopOptions): Promise<void> {
    void this.processes.at(-1)!.worker!.stop(options);
    await this.#spawn(20);
  }

  /** A blocked worker cannot reconnect, and a block would add to a stall. */
  async withoutBlocking(fault: (process: WorkerProcess) => unknown): Promise<void> {
    const { client } = this.#stage.cluster;
    this.#mayBlock = false;
    await client.sleep(BLOCK_MS + 500);
    await Promise.all(this.processes.map(fault));
    await client.sleep(1_000);
    this.#mayBlock = true;
  }

  check(reasons: ReadonlyMap<string, string>): void {
    const crashes = this.#processes.filter(({ state }) => state === 'killed').length;
    for (const [key, { kind, runs }] of this.#jobs) {
      const expected = KINDS[kind]!;
      const reason = reasons.get(key);
      const violation = (what: string): Violation =>
        new Violation(
          `The ${kind} job ${key} ${what}. Its signals: ${runs.map(({ signal }) => signal.reason).join('; ')}`,
        );
      const unexplained = runs.filter(
        ({ process, signal }) => process.state !== 'killed' && !/worker stops/.test(signal.reason),
      );
      // A crash also costs the attempts of jobs that have arrived but not started.
      if (unexplained.length > expected.runs || (crashes === 0 && runs.length < expected.runs))
        throw violation(`ran ${runs.length} times`);
      // A job that also fails by itself can be on its last attempt before the crashing one is.
      const mayDieInCrash = crashes > ATTEMPTS || (crashes > 0 && expected.runs > 1);
      if (mayDieInCrash && reason !== undefined) continue;
      if (expected.reason === undefined ? reason !== undefined : !expected.reason.test(reason ?? ''))
        throw violation(reason === undefined ? 'has no dead letter' : `died with the reason "${reason}"`);
    }
  }

  async #spawn(concurrency: number): Promise<void> {
    const options = { concurrency, attempts: ATTEMPTS, backoffMs: 100, timeoutMs: TIMEOUT_MS };
    this.#processes.push(await this.#stage.spawn(options, (job, process) => this.#handle(job, process)));
  }

  #handle({ key, value, signal }: Job, process: WorkerProcess): unknown {
    const job = this.#jobs.get(`${key}`) ?? { kind: `${value}`, runs: [] };
    this.#jobs.set(`${key}`, job);
    job.runs.push({ process, signal });
    if (job.kind === 'crashing') this.#spawn(20).catch((error) => this.#stage.cluster.fail(error));
    return job.kind === 'blocking' && !this.#mayBlock ? undefined : KINDS[job.kind]!.work(process, job.runs.length);
  }
}
