import type { DecodedResponseOf } from '../kafka-protocol/api.ts';
import type { CommandApi } from '../kafka-protocol/command-api.ts';
import type { KafkaClient, Question } from './kafka-client.ts';
import { expectNone } from './request-error.ts';

interface Call {
  readonly command: string;
  readonly options: object;
}

/** Asks the broker that leads the metadata. Throws its sentence if it refuses. */
export async function askController<Answer>(client: KafkaClient, api: CommandApi, call: Call): Promise<Answer> {
  return commandResult<Answer>(api, await client.askController(commandQuestion(api, call)));
}

export function commandQuestion(api: CommandApi, { command, options }: Call): Question<CommandApi> {
  const body = { command, options: Buffer.from(JSON.stringify(options)) };
  return { api, body, codeOf: (response) => response.errorCode };
}

export function commandResult<Answer>(api: CommandApi, response: DecodedResponseOf<CommandApi>): Answer {
  const { errorCode, errorMessage, result } = response;
  if (errorMessage !== null) throw new Error(errorMessage);
  expectNone(api.name, errorCode);
  return JSON.parse(Buffer.from(result).toString()) as Answer;
}
