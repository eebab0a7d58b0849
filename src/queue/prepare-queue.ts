/**
 * Turns the options into the group's configs and its dead-letter topic. What is already right needs no permission to
 * alter.
 */

import { LIMIT_CONFIGS } from '../client/admin/group-limits.ts';
import { alterConfigs, type Config, type ConfigChange, describeConfigs, latestConfigs } from '../client/configs.ts';
import type { KafkaClient } from '../client/kafka-client.ts';
import { shareGroupDescribeApi } from '../kafka-protocol/messages/share-group-describe.ts';
import { flotillaCommand } from '../std/command-text.ts';
import {
  clusterPrefix,
  DEFAULT_PREFIX,
  defaultName,
  expectDeadLetters,
  PREFIX,
  prepareDeadLetterTopic,
} from './dead-letter-setup.ts';
import { find, missingDefaults } from './own-configs.ts';
import { expectAllowed, needs, SetupError } from './permissions.ts';
import type { WorkerOptions } from './queue.d.cts';
import { ownBackoff, RETRY_CONFIGS, retryDefaults } from './retry-defaults.ts';

const DEAD_LETTER_TOPIC = 'errors.deadletterqueue.topic.name';
const COPY = 'errors.deadletterqueue.copy.record.enable';
const GROUP_DEFAULTS = { 'share.auto.offset.reset': 'earliest', 'share.isolation.level': 'read_committed' };

/** From the group's configs at the worker's start, or when its topic was last created. */
export interface GroupRules {
  readonly deliveryLimit: number;
  readonly lockMs: number;
  readonly mayRenew: boolean;
  readonly sessionMs: number;
  /** Set if the group lacks a backoff, because the worker may not give it one. */
  readonly ownBackoffMs?: ((attempt: number) => number) | undefined;
}

export class QueueSetup {
  readonly #client: KafkaClient;
  readonly #options: WorkerOptions;
  readonly #report: (error: Error) => void;
  /** The configs that the options have changed. */
  #changed: readonly ConfigChange[] = [];

  constructor(client: KafkaClient, options: WorkerOptions, report: (error: Error) => void) {
    this.#client = client;
    this.#options = options;
    this.#report = report;
  }

  async prepare(): Promise<GroupRules> {
    const { topic, group, deadLetterTopic } = this.#options;
    await expectAllowed(this.#client, topic, 'read').catch(needs(`Read on topic ${topic}`));
    const known = await this.#describeGroup();
    const configs = await this.#confirmed(known);
    this.#changed = changesFor(this.#options, configs);
    const isKafka = find(configs, RETRY_CONFIGS.backoffMs) === undefined;
    if (isKafka && deadLetterTopic !== false) await expectDeadLetters(this.#client).catch(explainNoDeadLetters);
    if (deadLetterTopic) await this.#prepareChosenTopic(deadLetterTopic, configs);
    const retries = retryDefaults(this.#options, configs).filter(({ name }) => !find(this.#changed, name));
    const hasRetries = await this.#alterWith([...missingDefaults(configs, GROUP_DEFAULTS), ...this.#changed], retries);
    if (deadLetterTopic === undefined) await this.#prepareDefaultTopic(configs).catch(explainNoDeadLetters);
    const current = (name: string): string | undefined =>
      find([...this.#changed, ...(hasRetries ? retries : []), ...configs], name)?.value ?? undefined;
    if (current(LIMIT_CONFIGS.paused)?.trim().toLowerCase() === 'true') {
      const command = flotillaCommand('groups', 'resume', { operand: group });
      this.#report(new Error(`Group ${group} is paused, so the worker gets no jobs. To resume it, run ${command}`));
    }
    return {
      deliveryLimit: Number(current(RETRY_CONFIGS.attempts) ?? 5),
      lockMs: Number(current('share.record.lock.duration.ms') ?? 30_000),
      mayRenew: current('share.renew.acknowledge.enable')?.toLowerCase() !== 'false',
      sessionMs: Number(current('share.session.timeout.ms') ?? 45_000),
      ownBackoffMs: hasRetries ? undefined : ownBackoff(this.#options, configs),
    };
  }

  /** To be called after the join, so that one of two workers that start at once sees the other. */
  async warnOfOtherTopics(): Promise<void> {
    const { group, topic } = this.#options;
    if (this.#changed.length === 0) return;
    const request = { api: shareGroupDescribeApi, body: { groupIds: [group] } };
    const response = await this.#client.askCoordinator(group, request).catch(() => undefined);
    const topics = new Set(response?.groups[0]?.members.flatMap(({ subscribedTopicNames }) => subscribedTopicNames));
    topics.delete(topic);
    if (topics.size === 0) return;
    const changes = this.#changed.map(({ name, value }) => `${name}=${value}`).join(' ');
    this.#report(
      new Error(
        `Group ${group} also reads ${[...topics].join(', ')}, where the options for ${topic} now apply too (${changes}). Give each topic a group of its own`,
      ),
    );
  }

  /** A default must not replace a value that one broker has not heard of. */
  async #confirmed(known: Config[]): Promise<Config[]> {
    const defaults = [...missingDefaults(known, GROUP_DEFAULTS), ...retryDefaults(this.#options, known)];
    return defaults.length > 0 ? this.#describeGroup(latestConfigs) : known;
  }

  /** Returns false if the worker may not make the `optional` changes, and needs no others. */
  async #alterWith(required: readonly ConfigChange[], optional: readonly ConfigChange[]): Promise<boolean> {
    try {
      await this.#alterGroup([...required, ...optional], required);
      return true;
    } catch (error) {
      if (required.length > 0 || !(error instanceof SetupError)) throw error;
      return false;
    }
  }

  async #prepareChosenTopic(name: string, configs: readonly Config[]): Promise<void> {
    const isNewToGroup = find(configs, DEAD_LETTER_TOPIC)?.value !== name;
    const prefix = isNewToGroup ? await clusterPrefix(this.#client) : '';
    if (prefix !== undefined && !name.startsWith(prefix))
      throw new Error(`The option deadLetterTopic must start with "${prefix}", the cluster's ${PREFIX}`);
    if (prefix === undefined && !name.startsWith(DEFAULT_PREFIX))
      this.#report(
        new Error(`Topic ${name} gets no dead letters unless the cluster's ${PREFIX} was changed from "dlq."`),
      );
    await prepareDeadLetterTopic(this.#client, { name, source: this.#options.topic, isNewToGroup, isChosen: true });
  }

  async #prepareDefaultTopic(configs: readonly Config[]): Promise<void> {
    const config = find(configs, DEAD_LETTER_TOPIC);
    const topic = { source: this.#options.topic, isChosen: false };
    if (config === undefined) throw new SetupError(`This cluster lacks the group config ${DEAD_LETTER_TOPIC}`);
    if (config.source === 'group') {
      const name = defaultName(this.#options, undefined);
      // The topic may have been deleted. While it is missing, the jobs wait and doctor reports them.
      if (config.value === name)
        await prepareDeadLetterTopic(this.#client, { ...topic, name, isNewToGroup: false }).catch(this.#report);
      return;
    }
    const name = defaultName(this.#options, await clusterPrefix(this.#client));
    const defaults = { [DEAD_LETTER_TOPIC]: name, [COPY]: 'true' };
    await prepareDeadLetterTopic(this.#client, { ...topic, name, isNewToGroup: true });
    // Another worker may have chosen a topic meanwhile.
    await this.#alterGroup(missingDefaults(await this.#describeGroup(latestConfigs), defaults));
  }

  #describeGroup(describe: typeof latestConfigs = describeConfigs): Promise<Config[]> {
    const { group: name } = this.#options;
    return describe(this.#client, { kind: 'group', name }).catch(needs(`DescribeConfigs on group ${name}`));
  }

  async #alterGroup(changes: readonly ConfigChange[], purpose = changes): Promise<void> {
    const { group: name } = this.#options;
    if (changes.length === 0) return;
    await alterConfigs(this.#client, { kind: 'group', name }, changes).catch(
      needs(`AlterConfigs on group ${name}`, purpose),
    );
  }
}

/** A worker that started without dead letters would drop its failed jobs. */
function explainNoDeadLetters(cause: unknown): never {
  if (!(cause instanceof SetupError)) throw cause;
  const advice = 'To drop the jobs that fail instead, set deadLetterTopic: false';
  throw new SetupError(`The worker cannot set up its dead letters. ${cause.message}. ${advice}`, { cause });
}

function changesFor(options: WorkerOptions, configs: readonly Config[]): ConfigChange[] {
  const { attempts, backoffMs, maxBackoffMs, orderByKey, rateLimit, groupConcurrency, deadLetterTopic } = options;
  const wanted = [
    // With one attempt, the worker itself rejects a job that fails.
    ['attempts', RETRY_CONFIGS.attempts, attempts === 1 ? undefined : attempts],
    ['backoffMs', RETRY_CONFIGS.backoffMs, backoffMs],
    ['maxBackoffMs', RETRY_CONFIGS.maxBackoffMs, maxBackoffMs],
    ['orderByKey', 'share.key.ordering.enable', orderByKey],
    ['rateLimit', LIMIT_CONFIGS.rateMax, rateLimit === false ? 0 : rateLimit?.max],
    ['rateLimit', LIMIT_CONFIGS.rateIntervalMs, rateLimit ? rateLimit.perMs : undefined],
    ['groupConcurrency', LIMIT_CONFIGS.concurrency, groupConcurrency === false ? 0 : groupConcurrency],
    ['deadLetterTopic', DEAD_LETTER_TOPIC, deadLetterTopic],
    ['deadLetterTopic', COPY, deadLetterTopic ? true : undefined],
  ] as const;
  return wanted.flatMap(([option, name, value]): ConfigChange[] => {
    const config = find(configs, name);
    // The config is deleted, so that removing the option brings the dead letters back.
    if (value === false) return config?.value && config.value !== 'false' ? [{ name, value: null }] : [];
    if (value === undefined || (config?.value ?? '0') === `${value}`) return [];
    if (config === undefined)
      throw new Error(`The option ${option} needs the group config ${name}, which this cluster lacks`);
    return [{ name, value: `${value}` }];
  });
}
