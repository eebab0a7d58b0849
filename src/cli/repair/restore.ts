import { type Command, Option } from 'commander';
import type { FoundCluster } from '../../admin-api/restore.ts';
import { RESTORE } from '../../admin-api/restore.ts';
import { runCommand } from '../../client/admin/run-command.ts';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { nodeClock } from '../../node/node-time.ts';
import { counted } from '../../std/counted.ts';
import { sizeText } from '../../std/size-text.ts';
import { addConnectionOptions, type ConnectionOptions, withClient } from '../connection-options.ts';
import { pointInTimeOrUtcDate, wholeNumber } from '../option-values.ts';
import { print, printable, progress, seconds, style } from '../terminal.ts';
import { untilRestored } from './await-restore.ts';
import { printHoles } from './print-holes.ts';
import { restoreTopic } from './restore-topic.ts';
import { retentionNote } from './retention-note.ts';

interface Options extends ConnectionOptions {
  readonly from?: string;
  readonly topic?: string;
  readonly as?: string;
  readonly groups?: boolean;
  readonly cluster?: string;
  readonly asOf?: number;
  readonly point?: number;
  readonly replicationFactor?: number;
  readonly skipDamaged: boolean;
  readonly assumeCommitted?: true;
  readonly strict?: true;
  readonly skipSchemas?: true;
  readonly takeOver: boolean;
  readonly dryRun: boolean;
  readonly json: boolean;
}

const TOPICS_NAMED = 5;

export function addRestoreCommand(program: Command): void {
  addConnectionOptions(
    program.command('restore').description('restore a backup into an empty cluster, or one topic into any cluster'),
  )
    .option(
      '--from <ADDRESS>',
      "an s3://, gs://, abfss:// or file:// URL, accessible to all brokers (default with --topic: this cluster's backup)",
    )
    .option('--topic <TOPIC>', 'restore only this topic; the cluster need not be empty')
    .option('--as <NAME>', 'with --topic: restore under this name')
    .option('--groups', 'with --topic: restore the committed offsets of consumer groups (default)')
    .option('--no-groups', 'with --topic: restore no committed offsets')
    .option('--strict', 'with --topic: restore nothing if the recovery point is partial or a schema would be left out')
    .option('--skip-schemas', 'with --topic: leave out the schemas whose ids mean others in this cluster')
    .option('--cluster <ID>', 'id of the source cluster, if the location has several backups')
    .option(
      '--as-of <TIME>',
      'use the newest recovery point before a time (2030-01-31T12:00Z) or an age (2h)',
      pointInTimeOrUtcDate,
    )
    .addOption(
      new Option('--point <NUMBER>', 'use exactly this recovery point, even if it is partial')
        .argParser(wholeNumber(1))
        .conflicts('asOf'),
    )
    .option(
      '--replication-factor <N>',
      'replication factor of all restored topics (default: the original)',
      wholeNumber(1),
    )
    .option(
      '--skip-damaged',
      'start partitions after any missing or corrupt data and list them, also in a restore that is running',
      false,
    )
    .option(
      '--assume-committed',
      'with --skip-damaged: keep compacted records whose transactions have unknown outcomes, although some may be aborted',
    )
    .option(
      '--take-over',
      'permanently replace the source cluster and take over its backup and tables; it accepts no records if it returns',
      false,
    )
    .option('--dry-run', 'check the backup without restoring it', false)
    .option('--json', 'print JSON', false)
    .action((options: Options) =>
      withClient(options, (client) => {
        const { topic, from } = options;
        if (topic !== undefined && options.takeOver) throw new Error('--take-over cannot be combined with --topic');
        if (options.assumeCommitted && !options.skipDamaged)
          throw new Error('--assume-committed requires --skip-damaged');
        if (topic !== undefined) return restoreTopic(client, { ...options, topic });
        if (options.as !== undefined || options.groups !== undefined)
          throw new Error('--as, --groups and --no-groups require --topic');
        if (options.strict) throw new Error('--strict requires --topic');
        if (options.skipSchemas) throw new Error('--skip-schemas requires --topic');
        if (from !== undefined) return restore(client, { ...options, from });
        throw new Error('Specify the backup location with --from, or a topic to restore with --topic');
      }),
    );
}

async function restore(client: KafkaClient, options: Options & { readonly from: string }): Promise<void> {
  const { from, cluster: clusterId, asOf: asOfMs, replicationFactor, skipDamaged, takeOver, dryRun, json } = options;
  const beganMs = nodeClock.monotonicMs();
  const request = {
    from,
    clusterId,
    asOfMs,
    point: options.point,
    replicationFactor,
    skipDamaged,
    assumeCommitted: options.assumeCommitted,
    takesOver: takeOver,
  };
  if (!json) progress('Checking the backup');
  const found = await runCommand(client, dryRun ? RESTORE.check : RESTORE.start, request);
  progress('');
  if (!json) say(found);
  if (!json && found.isRetentionPaused) print(style('yellow', retentionNote()));
  const skipped = dryRun ? [] : await untilRestored(client, options);
  const holes = [...(found.isRepeat ? [] : found.holes), ...skipped];
  const tookMs = nodeClock.monotonicMs() - beganMs;
  if (json) return print(JSON.stringify({ ...found, holes, isRestored: !dryRun, tookMs: Math.round(tookMs) }));
  if (dryRun && found.isRepeat) return print('Dry run: nothing was checked or changed');
  if (dryRun) return print('Dry run: the backup can be restored. Nothing was changed');
  if (found.isRepeat && !takeOver) return print('The restore is complete');
  const rest = takeOver
    ? `This cluster took over from cluster ${found.clusterId}`
    : `Cluster ${found.clusterId} was not changed. If it is permanently lost, run: flotilla backup take-over`;
  print(`Restored in ${seconds(tookMs)}. ${rest}`);
}

function say(found: FoundCluster): void {
  const time = new Date(found.startedMs).toISOString();
  if (found.isRepeat)
    return print(`The restore from recovery point ${found.point} of ${time} was already started and is not repeated`);
  const size = sizeText(found.bytes);
  print(
    `Cluster ${found.clusterId}, recovery point ${found.point}: ${counted(found.topics, 'topic')}, ${counted(found.partitions, 'partition')}, ${size}`,
  );
  print(`It has ${found.isEven ? 'everything that' : 'only part of what'} was acknowledged before ${time}`);
  if (found.passedOver !== undefined) {
    const { point, startedMs, partialTopics } = found.passedOver;
    const topics = partialTopics.slice(0, TOPICS_NAMED).join(', ') + (partialTopics.length > TOPICS_NAMED ? ', …' : '');
    const newer = `Recovery point ${point} is ${seconds(startedMs - found.startedMs)} newer, but lacks records of ${topics}`;
    print(style('yellow', `${newer}, so a transaction may be incomplete. To restore it instead: --point ${point}`));
  }
  if (!found.isEven)
    print(
      style(
        'yellow',
        'Some partitions lack records: groups may repeat or miss records, and a transaction may be incomplete',
      ),
    );
  if (found.incomplete > 0)
    print(
      style(
        'yellow',
        `${counted(found.incomplete, 'partition starts', 'partitions start')} at a later offset: the oldest records are missing from the backup`,
      ),
    );
  printHoles(found.holes);
  const { ownUsers } = found;
  if (ownUsers.length > 0) {
    const users = `These users keep their passwords in this cluster: ${printable(ownUsers.join(', '))}`;
    print(
      style('yellow', `${users}. Their credentials in the backup are different or missing, so change or delete them`),
    );
  }
}
