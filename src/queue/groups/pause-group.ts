import { setGroupPaused } from '../../client/admin/group-limits.ts';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { LEVEL } from '../../std/feature-level.ts';
import { checkGroup } from '../options.ts';
import { hasCode, needs } from '../permissions.ts';

export async function pauseGroup(client: KafkaClient, group: string, isPaused: boolean): Promise<void> {
  checkGroup(group);
  try {
    await setGroupPaused(client, group, isPaused);
  } catch (cause) {
    if (hasCode(cause, ErrorCode.INVALID_CONFIG)) {
      const need = `Pausing a group needs Flotilla at feature level ${LEVEL.groupLimits}`;
      throw new Error(`${need}. ${(cause as Error).message}`, { cause });
    }
    needs(`AlterConfigs on group ${group}`, [], 'queue')(cause);
  }
}
