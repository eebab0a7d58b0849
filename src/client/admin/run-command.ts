/** The client side of Flotilla's admin commands. */
import type { AdminCommand, Destination } from '../../admin-api/command.ts';
import { CommandRefusal } from '../../admin-api/command-refusal.ts';
import type { OptionShape, OptionsOf } from '../../admin-api/options.ts';
import type { DecodedResponseOf } from '../../kafka-protocol/api.ts';
import type { lakeApi } from '../../kafka-protocol/command-api.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { flotillaCommand } from '../../std/command-text.ts';
import type { ClientRequest, KafkaClient } from '../kafka-client.ts';
import { expectNone } from '../request-error.ts';

type Target<At> = At extends 'broker' ? [broker: number] : At extends 'topic' ? [topic: string] : [];
type Response = DecodedResponseOf<typeof lakeApi>;

/** Sends a command to its destination and waits for the result. Throws a {@link CommandRefusal} if it is rejected. */
export async function runCommand<Shape extends OptionShape, Result extends object, At extends Destination>(
  client: KafkaClient,
  command: AdminCommand<Shape, Result, At>,
  options: OptionsOf<Shape>,
  ...[target]: Target<At>
): Promise<Result> {
  const topic = typeof target === 'string' ? target : null;
  for (;;) {
    const response = await send(client, command.at, target, commandRequest(command, options, topic));
    const result = commandResult(command, response, topic);
    if (!command.isLong || !('isDone' in result) || result.isDone !== false) return result;
  }
}

function send(
  client: KafkaClient,
  at: Destination,
  target: unknown,
  question: ClientRequest<typeof lakeApi>,
): Promise<Response> {
  if (at === 'broker') return client.askBroker(Number(target), question);
  const retried = { ...question, codeOf: ({ errorCode }: Response) => errorCode };
  if (at === 'topic') return client.askLeader(String(target), 0, retried);
  return at === 'controller' ? client.askController(retried) : client.ask(retried);
}

export function commandRequest(
  { api, name }: AdminCommand,
  options: object,
  topic: string | null = null,
): ClientRequest<typeof lakeApi> {
  return { api: api as typeof lakeApi, body: { command: name, topic, options: Buffer.from(JSON.stringify(options)) } };
}

export function commandResult<Result>(
  { api }: AdminCommand<OptionShape, Result>,
  { errorCode, errorMessage, result }: Response,
  topic: string | null = null,
): Result {
  if (topic !== null && errorCode === ErrorCode.NOT_LEADER_OR_FOLLOWER) throw notExported(topic);
  if (errorMessage !== null)
    throw new CommandRefusal(topic === null ? errorMessage : `Topic ${topic}: ${errorMessage}`);
  expectNone(topic === null ? api.name : `Topic ${topic}`, errorCode);
  return JSON.parse(Buffer.from(result).toString()) as Result;
}

export function notExported(topic: string): Error {
  return new Error(
    `Topic ${topic} is not exported: ${flotillaCommand('topics', 'alter', { operand: topic }, 'iceberg.enable=true')}`,
  );
}
