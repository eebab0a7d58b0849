import { setGroupPaused } from '../../client/admin/group-limits.ts';
import { describeGroup } from '../../client/admin/groups.ts';
import { latestConfigs } from '../../client/configs.ts';
import { OWN_BROKERS } from '../../client/feature-level.ts';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { unlessRejected } from '../../client/request-error.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { checkGroup } from '../options.ts';
import { hasCode, needs } from '../permissions.ts';
import type { PauseOptions } from '../queue.d.cts';

export async function pauseGroup(client: KafkaClient, group: string, options?: PauseOptions): Promise<void> {
  checkGroup(group);
  if (options?.allowUnknownGroup !== true) await expectGroup(client, group).catch(explain(group));
  await setGroupPaused(client, group, true).catch(explain(group));
}

export async function resumeGroup(client: KafkaClient, group: string): Promise<void> {
  checkGroup(group);
  await setGroupPaused(client, group, false).catch(explain(group));
}

/**
 * Brokers store configs for any name, so a mistyped one would seem to succeed. A worker leaves configs in its group,
 * and reading those needs no further permission.
 */
async function expectGroup(client: KafkaClient, group: string): Promise<void> {
  const configs = await latestConfigs(client, { kind: 'group', name: group });
  if (configs.some(({ name, source }) => source === 'group' && name.startsWith('share.'))) return;
  if ((await describeGroup(client, group).catch(unlessRejected))?.type === 'share') return;
  throw new Error(
    `There is no share group ${group}. Pass the workers' group, or { allowUnknownGroup: true } to pause it before its first worker`,
  );
}

function explain(group: string): (cause: unknown) => never {
  return (cause) => {
    if (!hasCode(cause, ErrorCode.INVALID_CONFIG)) return needs(`AlterConfigs on group ${group}`, [], 'queue')(cause);
    const need = `Pausing a group needs ${OWN_BROKERS}`;
    throw new Error(`${need}. ${(cause as Error).message}`, { cause });
  };
}
