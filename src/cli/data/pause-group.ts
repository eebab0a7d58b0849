/** `flotilla groups pause` and `groups resume`. */
import type { Command } from 'commander';
import { setGroupPaused } from '../../client/admin/group-limits.ts';
import { describeGroup } from '../../client/admin/groups.ts';
import { shareSettings } from '../../client/admin/share-settings.ts';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { flotillaCommand } from '../../std/command-text.ts';
import { addConnectionOptions, type ConnectionOptions, withClient } from '../connection-options.ts';
import { print } from '../terminal.ts';

export function addPauseCommands(groups: Command): void {
  const add = (name: string, description: string, run: typeof pause): Command =>
    addConnectionOptions(groups.command(name).description(description))
      .argument('<GROUP>')
      .action((group: string, options: ConnectionOptions) => withClient(options, (client) => run(client, group)));
  add('pause', 'let a share group start no more jobs', pause);
  add('resume', 'end the pause of a share group', resume);
}

async function pause(client: KafkaClient, group: string): Promise<void> {
  await expectShareGroup(client, group);
  await setGroupPaused(client, group, true);
  print(`Paused group ${group}. Its running jobs go on.`);
  print(`To resume it: ${flotillaCommand('groups', 'resume', { operand: group })}`);
}

/** A pause outlives its group, so a group that is paused need not exist. */
async function resume(client: KafkaClient, group: string): Promise<void> {
  const { isPaused } = await shareSettings(client, group);
  if (!isPaused) await expectShareGroup(client, group);
  await setGroupPaused(client, group, false);
  print(isPaused ? `Resumed group ${group}.` : `Group ${group} was not paused.`);
}

/** Brokers store configs for any name, so a mistyped one would seem to succeed. */
async function expectShareGroup(client: KafkaClient, group: string): Promise<void> {
  const { state, type } = await describeGroup(client, group);
  if (state === 'Dead') throw new Error(`Group ${group} does not exist`);
  if (type !== 'share') throw new Error(`Group ${group} is a consumer group. Only share groups can be paused`);
}
