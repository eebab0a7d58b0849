import type { ConfigChange } from '../client/configs.ts';
import type { KafkaClient, Metadata } from '../client/kafka-client.ts';
import { RequestError } from '../client/request-error.ts';
import { ErrorCode } from '../kafka-protocol/error-codes.ts';
import { metadataApi } from '../kafka-protocol/messages/metadata.ts';

const OPERATION_BITS = { read: 1 << 3, write: 1 << 4 };
export const DENIED = [ErrorCode.TOPIC_AUTHORIZATION_FAILED, ErrorCode.GROUP_AUTHORIZATION_FAILED];

/** A problem that trying again does not solve. */
export class SetupError extends Error {}

/** A `catch` handler that names the permission if the request was denied. */
export function needs(
  permission: string,
  changes: readonly ConfigChange[] = [],
  who: 'worker' | 'queue' = 'worker',
): (cause: unknown) => never {
  const purpose = changes.map(({ name, value }) => `${name}=${value}`).join(' ');
  return (cause) => {
    if (!hasCode(cause, ...DENIED)) throw cause;
    throw new SetupError(`The ${who} needs the permission ${permission}${purpose && `, to set ${purpose}`}`, { cause });
  };
}

/** A missing topic passes. */
export async function expectAllowed(client: KafkaClient, name: string, operation: 'read' | 'write'): Promise<Metadata> {
  const body = { topics: [{ name }], allowAutoTopicCreation: false, includeTopicAuthorizedOperations: true };
  const metadata = await client.ask({ api: metadataApi, body });
  const { errorCode, topicAuthorizedOperations } = metadata.topics[0]!;
  const denied = ErrorCode.TOPIC_AUTHORIZATION_FAILED;
  const isAllowed = (topicAuthorizedOperations & OPERATION_BITS[operation]) !== 0;
  if (errorCode === denied || (errorCode === ErrorCode.NONE && !isAllowed))
    throw new RequestError(`Topic ${name}`, denied);
  return metadata;
}

export function hasCode(error: unknown, ...codes: readonly number[]): boolean {
  return error instanceof RequestError && codes.includes(error.code);
}
