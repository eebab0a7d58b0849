import { recoveryApi } from '../kafka-protocol/messages/recovery.ts';
import { commandQuestion, commandResult } from './ask-controller.ts';
import type { KafkaClient } from './kafka-client.ts';

/** Asks one broker after the other: only the controller answers while there is one, and any broker otherwise. */
export async function askRecovery<Answer>(client: KafkaClient, command: string, options: object): Promise<Answer> {
  return commandResult<Answer>(recoveryApi, await client.ask(commandQuestion(recoveryApi, { command, options })));
}
