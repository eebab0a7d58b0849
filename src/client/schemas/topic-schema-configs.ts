/** What a topic's configs say about its records, so that the command line and the console agree with its table. */
import { MESSAGE_CONFIGS, type MessageChoice, type RecordPart } from '../../schemas/record-framing.ts';
import { describeConfigs } from '../configs.ts';
import type { KafkaClient } from '../kafka-client.ts';
import { unlessRejected } from '../request-error.ts';

export interface MessageFlags {
  readonly message?: string | undefined;
  readonly keyMessage?: string | undefined;
}

const FLAGS = { key: '--key-message', value: '--message' };
const KEPT_MS = 5_000;

export class TopicSchemaConfigs {
  readonly #client: KafkaClient;
  readonly #flags: MessageFlags | undefined;
  readonly #kept = new Map<string, { readonly untilMs: number; readonly values: Map<string, string | null> }>();

  /** The flags of a command override the configs. */
  constructor(client: KafkaClient, flags?: MessageFlags) {
    this.#client = client;
    this.#flags = flags;
  }

  async message(topic: string, part: RecordPart): Promise<MessageChoice> {
    const config = MESSAGE_CONFIGS[part];
    return {
      name: this.#flags?.[part === 'key' ? 'keyMessage' : 'message'] ?? (await this.#value(topic, config)),
      setting: `${this.#flags ? `${FLAGS[part]} or ` : ''}the topic config ${config}`,
    };
  }

  subject(topic: string): Promise<string | undefined> {
    return this.#value(topic, 'iceberg.schema.subject');
  }

  async #value(topic: string, config: string): Promise<string | undefined> {
    const { clock } = this.#client;
    let kept = this.#kept.get(topic);
    if (kept === undefined || kept.untilMs <= clock.monotonicMs()) {
      // An outage must not end a command that follows the topic.
      const configs = await describeConfigs(this.#client, { kind: 'topic', name: topic }).catch(
        kept ? () => undefined : unlessRejected,
      );
      const values = new Map(configs?.map(({ name, value }) => [name, value] as const) ?? kept?.values);
      kept = { untilMs: clock.monotonicMs() + KEPT_MS, values };
      this.#kept.set(topic, kept);
    }
    return kept.values.get(config)?.trim() || undefined;
  }
}
