/** `flotilla topics confirm-retention`: ends the pause that follows a restore or a recovery. */
import type { Command } from 'commander';
import { type PausedTopic, RECOVERY } from '../../admin-api/recovery.ts';
import { runCommand } from '../../client/admin/run-command.ts';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { partitionsOf } from '../../client/topic-partition.ts';
import { counted } from '../../std/counted.ts';
import { confirmDeletion, type DeletionOptions, YES_OPTION } from '../confirm-deletion.ts';
import { addConnectionOptions, withClient } from '../connection-options.ts';
import { type Column, print, table } from '../terminal.ts';

interface ConfirmOptions extends DeletionOptions {
  readonly all: boolean;
  readonly json: boolean;
}

const COLUMNS: readonly Column<PausedTopic>[] = [
  { title: 'TOPIC', text: ({ name }) => name },
  { title: 'CLEANUP.POLICY', text: ({ cleanupPolicy }) => cleanupPolicy },
  { title: 'RETENTION.MS', align: 'right', text: ({ retentionMs }) => `${retentionMs}` },
  { title: 'RETENTION.BYTES', align: 'right', text: ({ retentionBytes }) => `${retentionBytes}` },
];

export function addConfirmRetentionCommand(topics: Command): void {
  const command = topics
    .command('confirm-retention')
    .description('resume retention and compaction after a restore or a recovery; without topics, list the paused ones')
    .argument('[TOPIC...]')
    .option('--all', 'confirm all paused topics', false)
    .option(...YES_OPTION)
    .option('--json', 'print JSON', false);
  addConnectionOptions(command).action((names: readonly string[], options: ConfirmOptions) => {
    if (options.all && names.length > 0) command.error('error: specify either topics or --all');
    return withClient(options, (client) => confirmRetention(client, names, options));
  });
}

async function confirmRetention(client: KafkaClient, names: readonly string[], options: ConfirmOptions): Promise<void> {
  // This rejects a misspelled name, which would otherwise look like a topic that is already confirmed.
  for (const name of names) await partitionsOf(client, name);
  const { topics: paused } = await runCommand(client, RECOVERY.pausedTopics, {});
  const topics = names.length === 0 ? paused : paused.filter(({ name }) => names.includes(name));
  const isConfirmed = options.all || names.length > 0;
  const count = counted(topics.length, 'topic');
  if (!options.json && topics.length > 0) print(`${table(COLUMNS, topics)}\n`);
  if (isConfirmed && topics.length > 0) {
    await confirmDeletion(`the records that the configs of ${count} do not keep`, options);
    await runCommand(client, RECOVERY.confirmRetention, { topicIds: topics.map(({ topicId }) => topicId) });
  }
  if (options.json) print(JSON.stringify({ topics, isConfirmed }));
  else if (topics.length === 0) print('There is nothing to confirm');
  else if (isConfirmed) print(`Retention and compaction have resumed for ${count}`);
  else print('Correct these configs with flotilla topics alter. Then run this command with topic names or --all');
}
