/**
 * The context of a nemesis (fault injector). `fault` records each fault in the history, with evidence that it took
 * effect. A run without such evidence is inconclusive.
 */
import type { SeededRandom } from '../../../src/std/seeded-random.ts';
import { type ClientNetwork, pause } from '../clients/network.ts';
import type { ChaosCluster } from '../cluster/chaos-cluster.ts';
import { Mark } from '../history/history.ts';
import type { Recorder } from '../history/recorder.ts';
import type { LakeServer } from '../lake/lake-server.ts';
import type { KafkajsLoad } from '../workload/kafkajs-load.ts';
import type { ShrinkingTopic } from '../workload/shrinking-topic.ts';
import type { TopicChurn } from '../workload/topic-churn.ts';
import { TRANSACTIONAL_IDS, type TransactionalTopics } from '../workload/transactional-topics.ts';
import { GROUP, TOPIC } from '../workload/workload.ts';

/** Leaders notice a lost replica with a delay, so require several healthy checks in a row. */
const WHOLE_LOOKS = 8;

export type Role =
  | 'leader'
  | 'follower'
  | 'metadata-leader'
  | 'coordinator'
  | 'transaction-coordinator'
  | 'exporter'
  | 'gateway'
  | 'any';

export interface FaultRecord {
  readonly kind: string;
  readonly brokers: readonly number[];
  /** Nanoseconds since the run began. */
  readonly from: number;
  to: number;
  /** Undefined if the fault had no effect. */
  evidence: string | undefined;
  /** Where recovery time starts. Use `end` for faults that take the quorum away. */
  recoverFrom: 'begin' | 'end';
  /** When the first broker was restarted after a quorum loss. Recovery time starts here. */
  quorumBackAt?: number;
  /** A client that makes no progress for longer than this during the fault fails the run. */
  readonly pauseMsMax?: number;
}

export interface NemesisOptions {
  readonly cluster: ChaosCluster;
  /** Direct, not through proxies. */
  readonly network: ClientNetwork;
  readonly recorder: Recorder;
  readonly random: SeededRandom;
  readonly durationMs: number;
  readonly consumerAllowanceMs: number;
  readonly kafkajs?: KafkajsLoad;
  readonly churn?: TopicChurn;
  readonly shrinking?: ShrinkingTopic;
  readonly transactional?: TransactionalTopics | undefined;
  readonly lakeServer?: LakeServer | undefined;
}

/** A broker to exclude. */
export interface Exception {
  readonly but?: number;
}

export class NemesisContext {
  readonly cluster: ChaosCluster;
  readonly random: SeededRandom;
  readonly faults: FaultRecord[];
  /** Shown in the report. */
  readonly notes: string[];
  /** Any entry fails the run. */
  readonly failures: string[];
  readonly #options: NemesisOptions;
  readonly #network: ClientNetwork;
  readonly #recorder: Recorder;
  readonly #deadlineMs: number;

  constructor(options: NemesisOptions, parent?: NemesisContext) {
    const { cluster, network, recorder, random, durationMs } = options;
    this.#options = options;
    this.faults = parent?.faults ?? [];
    this.notes = parent?.notes ?? [];
    this.failures = parent?.failures ?? [];
    this.cluster = cluster;
    this.random = random;
    this.#network = network;
    this.#recorder = recorder;
    this.#deadlineMs = performance.now() + durationMs;
  }

  get network(): ClientNetwork {
    return this.#network;
  }

  get consumerAllowanceMs(): number {
    return this.#options.consumerAllowanceMs;
  }

  get kafkajs(): KafkajsLoad {
    if (this.#options.kafkajs === undefined) throw new Error('This run has no kafkajs producers');
    return this.#options.kafkajs;
  }

  get churn(): TopicChurn {
    if (this.#options.churn === undefined) throw new Error('This scenario has no topic churn');
    return this.#options.churn;
  }

  get shrinking(): ShrinkingTopic {
    if (this.#options.shrinking === undefined) throw new Error('This scenario has no topic whose records are deleted');
    return this.#options.shrinking;
  }

  get transactional(): TransactionalTopics {
    if (this.#options.transactional === undefined) throw new Error('This scenario has no transactions');
    return this.#options.transactional;
  }

  get lakeServer(): LakeServer {
    if (this.#options.lakeServer === undefined) throw new Error('This scenario has no server for tables');
    return this.#options.lakeServer;
  }

  /** False when the time for faults is over. */
  get hasTime(): boolean {
    return performance.now() < this.#deadlineMs;
  }

  get remainingMs(): number {
    return Math.max(0, this.#deadlineMs - performance.now());
  }

  /** The same with less time, for one of several nemeses that take turns. */
  within(durationMs: number): NemesisContext {
    const options = { ...this.#options, random: this.random.fork() };
    return new NemesisContext({ ...options, durationMs: Math.min(durationMs, this.remainingMs) }, this);
  }

  sleep(ms: number): Promise<void> {
    return pause(ms);
  }

  sleepBetween(low: number, high: number): Promise<void> {
    return pause(this.random.between(low, high));
  }

  /** Records `act` as a fault. It returns evidence that the fault took effect, or undefined. */
  async fault(
    kind: string,
    brokers: readonly number[],
    act: () => Promise<string | undefined>,
    options: { recoverFrom?: 'begin' | 'end'; pauseMsMax?: number } = {},
  ): Promise<void> {
    const recorder = this.#recorder;
    const record: FaultRecord = {
      kind,
      brokers,
      from: recorder.now(),
      to: Number.POSITIVE_INFINITY,
      evidence: undefined,
      recoverFrom: 'begin',
      ...options,
    };
    this.faults.push(record);
    recorder.nemesis(Mark.faultBegins, { kind, brokers });
    try {
      record.evidence = await act();
    } finally {
      record.to = recorder.now();
      recorder.nemesis(Mark.faultEnds, { kind, brokers, evidence: record.evidence ?? null });
    }
  }

  /** Call once the quorum is gone. A send that starts and succeeds before `quorumBack` is a violation. */
  quorumLost(): void {
    this.#recorder.nemesis(Mark.quorumLost, null);
  }

  /** Call before anything is done that may bring a majority back. */
  quorumBack(): void {
    const fault = this.faults.at(-1);
    if (fault !== undefined) fault.quorumBackAt = this.#recorder.now();
    this.#recorder.nemesis(Mark.quorumBack, null);
  }

  /** A running broker in this role, or any running broker if none is known. */
  async who(role: Role, { but }: Exception = {}): Promise<number> {
    const running = this.cluster.alive.filter((id) => id !== but && !this.cluster.isPaused(id));
    const chosen = await this.#find(role, running);
    return chosen !== undefined && running.includes(chosen) ? chosen : this.random.pick(running);
  }

  async #find(role: Role, running: readonly number[]): Promise<number | undefined> {
    switch (role) {
      case 'any':
        return this.random.pick(running);
      case 'metadata-leader':
        return this.#network.controllerId();
      case 'coordinator':
        return (await this.#network.coordinatorOf(GROUP))?.id;
      case 'transaction-coordinator':
        return (await this.#network.coordinatorOf(this.random.pick(TRANSACTIONAL_IDS), 1))?.id;
      case 'gateway': {
        const used = this.kafkajs.gatewayPorts.flatMap((port) =>
          running.filter((id) => this.cluster.kafkaPort(id) === port),
        );
        return used.length === 0 ? undefined : this.random.pick(used);
      }
      case 'exporter':
        return (await this.#network.leaderIds(TOPIC))?.get(0);
      case 'leader':
      case 'follower': {
        const leaders = await this.#network.leaderIds(TOPIC);
        if (leaders === undefined) return undefined;
        const partition = this.random.below(leaders.size);
        const leader = leaders.get(partition);
        if (role === 'leader') return leader;
        const others = running.filter((id) => id !== leader);
        return others.length === 0 ? undefined : this.random.pick(others);
      }
    }
  }

  /** Waits until no partition is under-replicated. Returns false on timeout. */
  async awaitFullyReplicated(timeoutMs: number): Promise<boolean> {
    const deadlineMs = performance.now() + timeoutMs;
    for (let times = 0; times < WHOLE_LOOKS;) {
      if (performance.now() > deadlineMs) return false;
      const missing = await Promise.all(this.cluster.ids.map((id) => this.#missingReplicas(id)));
      times = missing.every((count) => count === 0) ? times + 1 : 0;
      await pause(250);
    }
    return this.awaitReady(Math.max(0, deadlineMs - performance.now()));
  }

  async #missingReplicas(id: number): Promise<number> {
    const metrics = (await this.cluster.http(id, '/metrics'))?.body;
    if (metrics === undefined) return Number.POSITIVE_INFINITY;
    let sum = 0;
    for (const line of metrics.split('\n')) {
      const match = /^\w*partitions_(?:under_replicated|leaderless)(?:\{[^}]*\})? (\S+)$/.exec(line);
      if (match !== null) sum += Number(match[1]);
    }
    return sum;
  }

  /** Sums the series whose names end in `name`. Undefined if the broker does not respond. */
  async metric(id: number, name: string): Promise<number | undefined> {
    const metrics = (await this.cluster.http(id, '/metrics'))?.body;
    if (metrics === undefined) return undefined;
    let sum = 0;
    for (const [, value] of metrics.matchAll(new RegExp(`^\\w*${name}(?:\\{[^}]*\\})? (\\S+)$`, 'gm')))
      sum += Number(value);
    return sum;
  }

  async reasonsNotReady(): Promise<string> {
    const reasons = await Promise.all(
      this.cluster.ids.map(async (id) => {
        const answer = await this.cluster.http(id, '/readyz');
        return answer?.status === 200 ? undefined : `broker ${id}: ${answer?.body.trim() ?? 'no answer'}`;
      }),
    );
    return reasons.filter((reason) => reason !== undefined).join('; ');
  }

  /** Waits until all running brokers are ready; false if that takes too long. */
  async awaitReady(timeoutMs: number): Promise<boolean> {
    const deadlineMs = performance.now() + timeoutMs;
    for (;;) {
      const ready = await Promise.all(this.cluster.alive.map((id) => this.cluster.isReady(id)));
      if (ready.every((isReady) => isReady)) return true;
      if (performance.now() > deadlineMs) return false;
      await pause(100);
    }
  }
}
