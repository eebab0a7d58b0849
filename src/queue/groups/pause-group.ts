import { setGroupPaused } from '../../client/admin/group-limits.ts';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { checkGroup } from '../options.ts';
import { needs } from '../permissions.ts';

export async function pauseGroup(client: KafkaClient, group: string, isPaused: boolean): Promise<void> {
  checkGroup(group);
  await setGroupPaused(client, group, isPaused).catch(needs(`AlterConfigs on group ${group}`, [], 'queue'));
}
