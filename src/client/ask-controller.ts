import type { CommandApi } from '../kafka-protocol/command-api.ts';
import type { KafkaClient } from './kafka-client.ts';
import { expectNone } from './request-error.ts';

/** Asks the broker that leads the metadata. Throws its sentence if it refuses. */
export async function askController<Answer>(
  client: KafkaClient,
  api: CommandApi,
  { command, options }: { readonly command: string; readonly options: object },
): Promise<Answer> {
  const { errorCode, errorMessage, result } = await client.askController({
    api,
    body: { command, options: Buffer.from(JSON.stringify(options)) },
    codeOf: (response) => response.errorCode,
  });
  if (errorMessage !== null) throw new Error(errorMessage);
  expectNone(api.name, errorCode);
  return JSON.parse(Buffer.from(result).toString()) as Answer;
}
