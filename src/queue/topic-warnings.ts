/** Warns when a job shows that the topic ignores delays, or that it will soon delete jobs that have not run. */

import { visibleTopicConfigs } from '../client/configs.ts';
import { alterCommand, DELAYS, whyNoDelays } from '../client/expect-delays.ts';
import { readFeatureLevel } from '../client/feature-level.ts';
import type { KafkaClient } from '../client/kafka-client.ts';
import { ageText } from '../std/age-text.ts';
import { EARLY_MS_MIN, RETENTION_USED } from '../std/job-warnings.ts';
import type { Job } from './queue.d.cts';

const UNFINISHED = 'retention.unfinished.ms';
/** Younger jobs are not worth a request for the topic's retention. */
const OLD_MS_MIN = 5000;
/** For requests, and for each kind of warning. */
const INTERVAL_MS = 600_000;

type Configs = ReadonlyMap<string, string | null>;

export class TopicWarnings {
  readonly #client: KafkaClient;
  readonly #topic: string;
  readonly #report: (error: Error) => void;
  readonly #lastMs = {
    early: Number.NEGATIVE_INFINITY,
    retention: Number.NEGATIVE_INFINITY,
    old: Number.NEGATIVE_INFINITY,
  };
  /** How long the topic keeps unfinished jobs, and the config that extends it. Undefined if unknown or unlimited. */
  #retention: { readonly keptMs: number; readonly config: string } | undefined;
  /** The configs are not requested again, because brokers log each denial. */
  #isDenied = false;

  constructor(client: KafkaClient, topic: string, report: (error: Error) => void) {
    this.#client = client;
    this.#topic = topic;
    this.#report = report;
  }

  /** Gets each job as it starts. A request that fails is ignored, because the sessions report an outage. */
  note({ runAt, timestamp }: Job): void {
    const nowMs = this.#client.clock.wallMs();
    const runAtMs = runAt?.getTime() ?? 0;
    if (runAtMs > nowMs + EARLY_MS_MIN && this.#takeTurn('early')) this.#warnOfEarly().catch(() => undefined);
    // Retention counts the age of a delayed job from its time.
    const ageMs = nowMs - Math.max(timestamp, runAtMs);
    if (timestamp <= 0 || ageMs < OLD_MS_MIN) return;
    if (!this.#takeTurn('retention')) return this.#warnIfOld(ageMs);
    this.#readRetention().then(
      () => this.#warnIfOld(ageMs),
      () => undefined,
    );
  }

  #takeTurn(kind: 'early' | 'retention' | 'old'): boolean {
    const nowMs = this.#client.clock.monotonicMs();
    if (nowMs - this.#lastMs[kind] < INTERVAL_MS) return false;
    this.#lastMs[kind] = nowMs;
    return true;
  }

  async #readConfigs(): Promise<Configs> {
    const configs = this.#isDenied ? new Map() : await visibleTopicConfigs(this.#client, this.#topic);
    this.#isDenied = configs.size === 0;
    return configs;
  }

  /** On a topic with delays, a job only seems early, by a slow clock or after a test has skipped time. */
  async #warnOfEarly(): Promise<void> {
    const configs = await this.#readConfigs();
    const why =
      configs.size === 0
        ? `Topic ${this.#topic} lacks ${DELAYS}=true, or this host's clock is slow`
        : await whyNoDelays(this.#topic, configs, async () => (await readFeatureLevel(this.#client)).before);
    if (why !== undefined) this.#report(new Error(`A job has started before its runAt. ${why}`));
  }

  async #readRetention(): Promise<void> {
    const configs = await this.#readConfigs();
    const retentionMs = Number(configs.get('retention.ms') ?? -1);
    const keptMs = retentionMs + Number(configs.get(UNFINISHED) ?? 0);
    const isDeleted = retentionMs >= 0 && configs.get('cleanup.policy')?.includes('delete');
    this.#retention = isDeleted ? { keptMs, config: configs.has(UNFINISHED) ? UNFINISHED : 'retention.ms' } : undefined;
  }

  #warnIfOld(ageMs: number): void {
    const retention = this.#retention;
    if (retention === undefined || ageMs < RETENTION_USED * retention.keptMs || !this.#takeTurn('old')) return;
    const command = alterCommand(this.#topic, `${retention.config}=MS`);
    const risk = `topic ${this.#topic} deletes unfinished jobs after ${ageText(retention.keptMs)}`;
    this.#report(
      new Error(`A job has waited for ${ageText(ageMs)}, and ${risk}. Start more workers, or run ${command}`),
    );
  }
}
