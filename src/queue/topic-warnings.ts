/** Warns when a job shows that the topic ignores delays, or that it will soon delete jobs that have not run. */
import { visibleTopicConfigs } from '../client/configs.ts';
import { alterCommand, DELAYS, whyNoDelays } from '../client/expect-delays.ts';
import { readFeatureLevel } from '../client/feature-level.ts';
import type { KafkaClient } from '../client/kafka-client.ts';
import type { Job } from './queue.d.cts';

const UNFINISHED = 'retention.unfinished.ms';
/** A smaller lead may come from this host's clock. */
const EARLY_MS_MIN = 2000;
/** Younger jobs are not worth a request for the topic's retention. */
const OLD_MS_MIN = 60_000;
/** Doctor warns at the same point. */
const RETENTION_USED = 0.75;
const CHECK_INTERVAL_MS = 600_000;

type Configs = ReadonlyMap<string, string | null>;

export class TopicWarnings {
  readonly #client: KafkaClient;
  readonly #topic: string;
  readonly #report: (error: Error) => void;
  readonly #checkedMs = { early: Number.NEGATIVE_INFINITY, old: Number.NEGATIVE_INFINITY };
  /** The configs are not requested again, because brokers log each denial. */
  #isDenied = false;

  constructor(client: KafkaClient, topic: string, report: (error: Error) => void) {
    this.#client = client;
    this.#topic = topic;
    this.#report = report;
  }

  /** Gets each job as it starts. */
  note({ runAt, timestamp }: Job): void {
    // Retention counts the age of a delayed job from its time.
    const ageMs = this.#client.clock.wallMs() - Math.max(timestamp, runAt?.getTime() ?? 0);
    if (runAt !== undefined && runAt.getTime() > this.#client.clock.wallMs() + EARLY_MS_MIN)
      this.#check('early', (configs) => this.#whyEarly(configs));
    else if (timestamp > 0 && ageMs > OLD_MS_MIN) this.#check('old', (configs) => this.#whyAtRisk(configs, ageMs));
  }

  #check(
    kind: 'early' | 'old',
    problemOf: (configs: Configs) => Promise<string | undefined> | string | undefined,
  ): void {
    const nowMs = this.#client.clock.monotonicMs();
    if (nowMs - this.#checkedMs[kind] < CHECK_INTERVAL_MS) return;
    this.#checkedMs[kind] = nowMs;
    this.#readConfigs()
      .then(problemOf)
      .then(
        (problem) => problem && this.#report(new Error(problem)),
        // The sessions report an outage.
        () => undefined,
      );
  }

  async #readConfigs(): Promise<Configs> {
    const configs = this.#isDenied ? new Map() : await visibleTopicConfigs(this.#client, this.#topic);
    this.#isDenied = configs.size === 0;
    return configs;
  }

  /** On a topic with delays, a job only seems early, by a slow clock or after a test has skipped time. */
  async #whyEarly(configs: Configs): Promise<string | undefined> {
    const early = 'A job has started before its runAt';
    if (configs.size === 0) return `${early}. Topic ${this.#topic} lacks ${DELAYS}=true, or this host's clock is slow`;
    const why = await whyNoDelays(this.#topic, configs, async () => (await readFeatureLevel(this.#client)).before);
    return why && `${early}. ${why}`;
  }

  #whyAtRisk(configs: Configs, ageMs: number): string | undefined {
    const retentionMs = Number(configs.get('retention.ms') ?? -1);
    const keptMs = retentionMs + Number(configs.get(UNFINISHED) ?? 0);
    const isDeleted = retentionMs >= 0 && configs.get('cleanup.policy')?.includes('delete');
    if (!isDeleted || ageMs < RETENTION_USED * keptMs) return undefined;
    const command = alterCommand(this.#topic, `${configs.has(UNFINISHED) ? UNFINISHED : 'retention.ms'}=MS`);
    return `A job has waited for ${ageMs} ms, and topic ${this.#topic} deletes unfinished jobs after ${keptMs} ms. Start more workers, or run ${command}`;
  }
}
