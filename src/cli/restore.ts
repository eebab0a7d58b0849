/** `flotilla restore`: an empty cluster takes over everything from a backup, or any cluster one topic. */
import { type Command, InvalidArgumentError, Option } from 'commander';
import type { FoundCluster } from '../admin-api/restore.ts';
import { RESTORE } from '../admin-api/restore.ts';
import type { KafkaClient } from '../client/kafka-client.ts';
import { runCommand } from '../client/run-command.ts';
import { nodeClock } from '../node/node-time.ts';
import { counted } from '../std/counted.ts';
import { sizeText } from '../std/size-text.ts';
import { untilRestored } from './await-restore.ts';
import { addConnectionOptions, type ConnectionOptions, withClient } from './connection-options.ts';
import { wholeNumber } from './option-values.ts';
import { printHoles } from './print-holes.ts';
import { refuseOtherPoint } from './refuse-other-point.ts';
import { restoreTopic } from './restore-topic.ts';
import { print, printable, progress, seconds, style } from './terminal.ts';

interface Options extends ConnectionOptions {
  readonly from?: string;
  readonly topic?: string;
  readonly as?: string;
  readonly groups: boolean;
  readonly cluster?: string;
  readonly asOf?: number;
  readonly point?: number;
  readonly replicationFactor?: number;
  readonly skipDamaged: boolean;
  readonly takeOver: boolean;
  readonly dryRun: boolean;
  readonly json: boolean;
}

const TOPICS_NAMED = 5;

export function addRestoreCommand(program: Command): void {
  addConnectionOptions(
    program
      .command('restore')
      .description(
        'fills a new, empty cluster from a backup, or brings one topic back into any; whoever wrote the backup is left as it is',
      ),
  )
    .option(
      '--from <ADDRESS>',
      "s3://BUCKET/FOLDER or file:///FOLDER, as all brokers find it; default for a topic: the cluster's own backup",
    )
    .option('--topic <TOPIC>', 'only this topic, into a cluster that may have others')
    .option('--as <NAME>', 'another name for it')
    .option('--groups', 'with --topic: groups go on where they were in it', false)
    .option('--cluster <ID>', 'whose backup, if there are several')
    .option('--as-of <TIME>', 'the newest point before, such as 2026-01-31T12:00:00Z; default: the newest', parseTime)
    .addOption(
      new Option('--point <NUMBER>', 'exactly this point, even if it is partial')
        .argParser(wholeNumber(1))
        .conflicts('asOf'),
    )
    .option('--replication-factor <N>', 'of all topics; default: what each had', wholeNumber(1))
    .option(
      '--skip-damaged',
      'partitions begin behind what is missing or damaged, and are named; reads everything first',
      false,
    )
    .option(
      '--take-over',
      'the cluster that wrote the backup is gone for good: should it come back, it takes no records; its backup and its tables belong to this cluster',
      false,
    )
    .option('--dry-run', 'looks whether everything is there, and changes nothing', false)
    .option('--json', 'as JSON', false)
    .action((options: Options) =>
      withClient(options, (client) => {
        const { topic, from } = options;
        if (topic !== undefined && options.takeOver) throw new Error('--take-over is for a whole cluster');
        if (topic !== undefined) return restoreTopic(client, { ...options, topic });
        if (options.as !== undefined || options.groups) throw new Error('--as and --groups are for one --topic');
        if (from !== undefined) return restore(client, { ...options, from });
        throw new Error('Say with --from where the backup is, or with --topic what to bring back');
      }),
    );
}

async function restore(client: KafkaClient, options: Options & { readonly from: string }): Promise<void> {
  const { from, cluster: clusterId, asOf: asOfMs, replicationFactor, skipDamaged, takeOver, dryRun, json } = options;
  const beganMs = nodeClock.monotonicMs();
  const wish = { from, clusterId, asOfMs, point: options.point, replicationFactor, skipDamaged, takesOver: takeOver };
  if (!json) progress('Looks whether everything is there');
  const found = await runCommand(client, dryRun ? RESTORE.check : RESTORE.start, wish);
  progress('');
  refuseOtherPoint(options.point, found.point);
  if (!json) say(found);
  if (!dryRun) await untilRestored(client, json);
  const tookMs = nodeClock.monotonicMs() - beganMs;
  if (json) return print(JSON.stringify({ ...found, isRestored: !dryRun, tookMs: Math.round(tookMs) }));
  if (dryRun) return print('Everything is there. Nothing was changed');
  if (found.isRepeat && !takeOver) return print('All of it is here');
  const rest = takeOver
    ? `This cluster took over from cluster ${found.clusterId}`
    : `Cluster ${found.clusterId} was left as it is. If it is gone for good: flotilla backup take-over`;
  print(`Restored in ${seconds(tookMs)}. ${rest}`);
}

function say(found: FoundCluster): void {
  const time = new Date(found.startedMs).toISOString();
  if (found.isRepeat)
    return print(`This cluster comes from point ${found.point} of ${time} already: nothing is begun anew`);
  const size = sizeText(found.bytes);
  print(
    `Cluster ${found.clusterId}, point ${found.point}: ${counted(found.topics, 'topic')}, ${counted(found.partitions, 'partition')}, ${size}`,
  );
  print(`It has ${found.isEven ? 'everything that' : 'a part of what'} was acknowledged before ${time}`);
  if (found.passedOver !== undefined) {
    const { point, startedMs, partialTopics } = found.passedOver;
    const topics = partialTopics.slice(0, TOPICS_NAMED).join(', ') + (partialTopics.length > TOPICS_NAMED ? ', …' : '');
    const newer = `Point ${point} is ${seconds(startedMs - found.startedMs)} newer, but lacks records of ${topics}`;
    print(style('yellow', `${newer}, so a transaction may be there in part. To restore it instead: --point ${point}`));
  }
  if (!found.isEven)
    print(
      style(
        'yellow',
        'Some partitions lack records: groups may read some of their records again, or miss others, and a transaction may be there in part',
      ),
    );
  if (found.incomplete > 0)
    print(
      style(
        'yellow',
        `${found.incomplete} partitions begin later than they did: their first records were not uploaded`,
      ),
    );
  printHoles(found.holes);
  const { ownUsers = [] } = found;
  if (ownUsers.length > 0) {
    const users = `These users keep their passwords in this cluster: ${printable(ownUsers.join(', '))}`;
    print(style('yellow', `${users}. The backup has other credentials for them or none, so change or delete them`));
  }
}

function parseTime(text: string): number {
  const timeMs = Date.parse(text);
  if (Number.isNaN(timeMs)) throw new InvalidArgumentError('A time is written as 2026-01-31T12:00:00Z.');
  return timeMs;
}
