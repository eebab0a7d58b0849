/** Retries setting a topic's configs until the feature level is high enough for them. */
import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import { incrementalAlterConfigsApi } from '../../../src/kafka-protocol/messages/incremental-alter-configs.ts';
import { Violation } from '../raft-oracle.ts';
import { Actor, type ActorContext } from './actor.ts';

const TOPIC = 2;
const SET = 0;
const TEMPORARY: ReadonlySet<number> = new Set([
  ErrorCode.INVALID_CONFIG,
  ErrorCode.REQUEST_TIMED_OUT,
  ErrorCode.NOT_CONTROLLER,
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
]);

export interface TopicConfig {
  readonly name: string;
  readonly value: string;
}

export class ConfigSwitch extends Actor {
  readonly #topic: string;
  readonly #configs: readonly TopicConfig[];

  constructor(context: ActorContext, topic: string, configs: readonly TopicConfig[]) {
    super(context);
    this.#topic = topic;
    this.#configs = configs;
  }

  protected async run(): Promise<void> {
    while (this.isRunning && !(await this.#turnOn())) await this.pace();
  }

  async #turnOn(): Promise<boolean> {
    const { client } = this.context;
    const configs = this.#configs.map(({ name, value }) => ({ name, configOperation: SET, value }));
    const answer = await client.ask(incrementalAlterConfigsApi, 1, {
      resources: [{ resourceType: TOPIC, resourceName: this.#topic, configs }],
      validateOnly: false,
    });
    const result = answer?.responses[0];
    if (result?.errorCode === ErrorCode.NONE) return true;
    client.switchBroker();
    if (result !== undefined && !TEMPORARY.has(result.errorCode)) {
      throw new Violation(`The configs of ${this.#topic} are refused: ${result.errorCode} ${result.errorMessage}`);
    }
    return false;
  }
}
