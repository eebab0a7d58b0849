/** What the cluster knows about the mirrors that copy into it. */
import { MIRROR, type MirrorStatus } from '../../admin-api/mirror.ts';
import { commandRequest, commandResult } from '../../client/admin/run-command.ts';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';

/** Why there is no status. `unsupported`: Kafka, or a cluster below the feature level of mirrors. */
export type MirrorGap = 'unsupported' | 'forbidden' | 'no-controller';

/** Does not look for another controller, because an election must not hold up the poll. */
export async function mirrorStatusAt(client: KafkaClient, controller: number): Promise<MirrorStatus | MirrorGap> {
  try {
    const response = await client.askBroker(controller, commandRequest(MIRROR.status, {}));
    return response.errorCode === ErrorCode.CLUSTER_AUTHORIZATION_FAILED
      ? 'forbidden'
      : commandResult(MIRROR.status, response);
  } catch {
    return 'no-controller';
  }
}
