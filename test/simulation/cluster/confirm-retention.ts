import type { PausedTopic } from '../../../src/admin-api/recovery.ts';
import { recoveryApi } from '../../../src/kafka-protocol/command-api.ts';
import { ErrorCode } from '../../../src/kafka-protocol/error-codes.ts';
import type { VirtualClient } from './virtual-client.ts';

const ANSWER_MS = 6_000;
const RETRY_MS = 100;

/**
 * Does what `flotilla topics confirm-retention --all` does. Without it, no check of retention or compaction could fail
 * after a restore or a recovery.
 */
export async function confirmRetention(client: VirtualClient, isWanted = (): boolean => true): Promise<void> {
  const ask = async <Result>(command: string, request: object): Promise<Result | undefined> => {
    const options = Buffer.from(JSON.stringify(request));
    const answer = await client.ask(recoveryApi, 0, { command, options }, ANSWER_MS);
    return answer?.errorCode === ErrorCode.NONE ? JSON.parse(Buffer.from(answer.result).toString()) : undefined;
  };
  while (isWanted()) {
    const paused = await ask<{ topics: PausedTopic[] }>('pausedTopics', {});
    const topicIds = paused?.topics.map(({ topicId }) => topicId);
    if (topicIds !== undefined && (await ask('confirmRetention', { topicIds })) !== undefined) return;
    client.switchBroker();
    await client.sleep(RETRY_MS);
  }
}
