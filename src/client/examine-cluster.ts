/** What brokers say is wrong, which `flotilla doctor` shows and `flotilla upgrade` heeds. */

import type { DecodedResponseOf } from '../kafka-protocol/api.ts';
import { doctorApi } from '../kafka-protocol/messages/doctor.ts';
import type { Finding } from '../std/finding.ts';
import type { KafkaClient } from './kafka-client.ts';
import { expectNone } from './request-error.ts';

export type Problem = Finding;

export async function askDoctor<Answer>(
  client: KafkaClient,
  id: number,
  command: string,
  options: object = {},
): Promise<Answer> {
  const body = { command, options: Buffer.from(JSON.stringify(options)) };
  return doctorResult<Answer>(await client.askBroker(id, { api: doctorApi, body }));
}

export function doctorResult<Answer>({ errorCode, errorMessage, result }: DecodedResponseOf<typeof doctorApi>): Answer {
  if (errorMessage !== null) throw new Error(errorMessage);
  expectNone('Doctor', errorCode);
  return JSON.parse(Buffer.from(result).toString()) as Answer;
}

export async function problemsOf(client: KafkaClient, id: number): Promise<readonly Problem[]> {
  return (await askDoctor<{ problems: readonly Problem[] }>(client, id, 'problems')).problems;
}
