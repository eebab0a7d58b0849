/** `flotilla backup`: the backup of the whole cluster in an object store. */
import type { Command } from 'commander';
import type {
  BackedUpTopic,
  BackupStatus,
  DeletedTopicsPage,
  PointFacts,
  RestorableTopic,
  VerifiedPoint,
} from '../admin-api/backup.ts';
import { BACKUP } from '../admin-api/backup.ts';
import { RESTORE } from '../admin-api/restore.ts';
import type { KafkaClient } from '../client/kafka-client.ts';
import { runCommand } from '../client/run-command.ts';
import { nodeClock } from '../node/node-time.ts';
import { sizeText } from '../std/size-text.ts';
import { addConnectionOptions, type ConnectionOptions, withClient } from './connection-options.ts';
import { positiveNumber, wholeNumber } from './option-values.ts';
import { type Column, print, progress, style, table } from './terminal.ts';

type Shown = ConnectionOptions & { readonly json: boolean };

/** Rounds that are made until one has every partition. */
const ROUNDS_MAX = 3;
const LINES_MAX = 20;
const UPLOAD_WAIT_MS = 10_000;

export function addBackupCommands(program: Command): void {
  const backup = program.command('backup').description('the backup of the whole cluster');
  const command = (name: string, description: string): Command =>
    addConnectionOptions(backup.command(name).description(description)).option('--json', 'as JSON', false);

  command('now', 'makes a point with everything that was acknowledged until now; exit code 1 if something is missing')
    .option('--wait <SECONDS>', 'how long to wait for the uploads', positiveNumber, 600)
    .action((options: Shown & { wait: number }) => withClient(options, (client) => now(client, options)));
  command(
    'status',
    'how old the newest point is, and what it lacks; exit code 1 while the backup does not go on',
  ).action((options: Shown) => withClient(options, (client) => status(client, options)));
  command('verify', 'looks whether everything is there that a point names; exit code 1 if not')
    .option('--point <NUMBER>', 'another one than the newest', wholeNumber(1))
    .option('--deep', 'reads everything, and compares checksums', false)
    .action((options: Shown & { point?: number; deep: boolean }) =>
      withClient(options, (client) => verify(client, options)),
    );
  command('topics', 'what the newest point has of each topic')
    .option('--deleted', 'topics that were deleted and can come back, with the command that does it', false)
    .action((options: Shown & { deleted: boolean }) =>
      withClient(options, (client) => (options.deleted ? deletedTopics(client, options) : topics(client, options))),
    );
  command('take-over', 'a restored cluster takes the place of the one that wrote the backup, which is gone for good')
    .option('--instead-of <ID>', 'another cluster that took over before, and is gone, too')
    .action((options: Shown & { insteadOf?: string }) => withClient(options, (client) => takeOver(client, options)));
  command(
    'reopen',
    'this cluster goes on although another one took over: it takes records again, and backs itself up anew',
  ).action((options: Shown) => withClient(options, (client) => reopen(client, options)));
}

async function now(client: KafkaClient, options: Shown & { wait: number }): Promise<void> {
  const startedMs = nodeClock.monotonicMs();
  const endMs = startedMs + options.wait * 1000;
  let answer = await onePoint(client, endMs);
  for (let round = 1; nodeClock.monotonicMs() < endMs; round++) {
    if (answer.behind.length > 0 ? round >= ROUNDS_MAX : answer.incomplete.length === 0) break;
    if (answer.incomplete.length > 0) {
      if (!options.json) progress(`Uploading the older records of ${answer.incomplete.length} partitions`);
      await untilUploaded(client, endMs);
    }
    // Whatever is left is reported with the point that there is.
    if (nodeClock.monotonicMs() < endMs) answer = await onePoint(client, endMs);
  }
  progress('');
  const { point, behind, incomplete } = answer;
  const isWhole = behind.length + incomplete.length === 0;
  const seconds = (nodeClock.monotonicMs() - startedMs) / 1000;
  if (options.json) print(JSON.stringify({ ...answer, seconds }));
  else {
    const what = isWhole ? 'has everything' : 'lacks records that were';
    print(
      `Point ${point!.number} ${what} acknowledged before ${timeOf(point!.startedMs)}: ${sizeOf(point!)}. Took ${seconds.toFixed(1)} s`,
    );
    printMissing(answer);
  }
  if (!isWhole) process.exitCode = 1;
}

/** Older records are uploaded between rounds, and the next point names them. */
async function untilUploaded(client: KafkaClient, endMs: number): Promise<void> {
  const untilMs = Math.min(endMs, nodeClock.monotonicMs() + UPLOAD_WAIT_MS);
  do await client.pause();
  while (nodeClock.monotonicMs() < untilMs && (await runCommand(client, BACKUP.status, {})).uploading !== 0);
}

async function onePoint(client: KafkaClient, endMs: number): Promise<BackupStatus> {
  let answer = await runCommand(client, BACKUP.now, {});
  while (!answer.isDone) {
    if (nodeClock.monotonicMs() > endMs) {
      throw new Error(
        `There is no new point yet: ${answer.problem?.message ?? 'uploads take longer; see flotilla backup status'}`,
      );
    }
    // Another broker that keeps the backup now begins anew.
    answer = await runCommand(client, BACKUP.now, { broker: answer.broker, wanted: answer.wanted });
  }
  return answer;
}

async function status(client: KafkaClient, options: Shown): Promise<void> {
  const answer = await runCommand(client, BACKUP.status, {});
  const { address, recoveryPointAgeMs, point, oldest, problem, takenOver } = answer;
  if (options.json) print(JSON.stringify(answer));
  else {
    print(
      `Recovery point: ${recoveryPointAgeMs === undefined ? 'unknown' : `${Math.ceil(recoveryPointAgeMs / 1000)} s`}`,
    );
    if (point === undefined) print(problem === undefined ? `There is no point yet in ${address}` : `Place: ${address}`);
    else {
      print(`Newest point:   ${point.number} of ${timeOf(point.startedMs)}, ${sizeOf(point)}`);
      if (oldest !== undefined) print(`Oldest point:   ${oldest.number} of ${timeOf(oldest.startedMs)}`);
      print(`Place:          ${address}`);
    }
    for (const { clusterId, reason } of takenOver) print(`Taken over:     cluster ${clusterId}. ${reason}`);
    printMissing(answer);
    if (problem !== undefined) print(`${style('red', 'Problem')} since ${timeOf(problem.sinceMs)}: ${problem.message}`);
  }
  if (problem !== undefined) process.exitCode = 1;
}

async function verify(client: KafkaClient, options: Shown & { point?: number; deep: boolean }): Promise<void> {
  const number = options.point;
  const names = await runCommand(client, BACKUP.verify, { number });
  const flaws = [...names.flaws];
  let readBytes = 0;
  // Damage is looked for in what is there.
  for (let next: number | undefined = options.deep && flaws.length === 0 ? 0 : undefined; next !== undefined; ) {
    const part: VerifiedPoint = await runCommand(client, BACKUP.verify, { number: names.number, next });
    flaws.push(...part.flaws);
    readBytes += part.readBytes!;
    next = part.next;
  }
  const isWhole = flaws.length === 0;
  if (options.json) print(JSON.stringify({ ...names, flaws, readBytes }));
  else if (isWhole) {
    const how = options.deep ? `read (${sizeText(readBytes)}) and whole` : 'there with their sizes';
    print(`Point ${names.number}: ${names.partitions} partitions in ${names.objects} objects are ${how}`);
  } else {
    for (const { topic, partition, from, to, problem } of flaws.slice(0, LINES_MAX)) {
      const what = from === undefined ? 'all of it' : `offsets ${from} to ${to! - 1}`;
      print(`${topic}-${partition}, ${what}: ${problem}`);
    }
    print(
      style(
        'red',
        `Point ${names.number} can not be restored as a whole: ${flaws.length} places are missing or damaged`,
      ),
    );
    print('Brokers upload again what they have of it: flotilla backup verify tells when the newest point is whole');
  }
  if (!isWhole) process.exitCode = 1;
}

async function takeOver(client: KafkaClient, { insteadOf, json }: Shown & { insteadOf?: string }): Promise<void> {
  const answer = await runCommand(client, RESTORE.takeOver, { insteadOf });
  const { clusterId, address, sinceMs } = answer;
  if (json) return print(JSON.stringify(answer));
  print(`This cluster took over from cluster ${clusterId} at ${timeOf(sinceMs)}, which takes no records any more`);
  print(`Its backup in ${address} goes once it is not needed: flotilla backup status`);
}

async function reopen(client: KafkaClient, { json }: Shown): Promise<void> {
  const answer = await runCommand(client, BACKUP.reopen, {});
  if (json) print(JSON.stringify(answer));
  else if (answer.sinceMs === undefined) print('No other cluster took over from this one: it takes records');
  else print(`This cluster goes on since ${timeOf(answer.sinceMs)}: it takes records, and uploads everything again`);
}

const TOPIC_COLUMNS: readonly Column<BackedUpTopic>[] = [
  { title: 'TOPIC', text: ({ name }) => name },
  { title: 'PARTITIONS', align: 'right', text: ({ partitions }) => `${partitions}` },
  { title: 'SIZE', align: 'right', text: ({ bytes }) => sizeText(bytes) },
];
const DELETED_COLUMNS: readonly Column<RestorableTopic>[] = [
  ...TOPIC_COLUMNS,
  { title: 'DELETED AFTER', text: ({ startedMs }) => timeOf(startedMs) },
  { title: 'COMES BACK WITH', text: restoreCommand },
];

async function topics(client: KafkaClient, { json }: Shown): Promise<void> {
  const answer = await runCommand(client, BACKUP.topics, {});
  if (json) return print(JSON.stringify(answer));
  print(table(TOPIC_COLUMNS, answer.topics));
  print(`\nPoint ${answer.number} of ${timeOf(answer.startedMs)}`);
}

async function deletedTopics(client: KafkaClient, { json }: Shown): Promise<void> {
  const found: RestorableTopic[] = [];
  let after: string | undefined;
  do {
    const answer: DeletedTopicsPage = await runCommand(client, BACKUP.deletedTopics, { after });
    found.push(...answer.topics);
    after = answer.next;
  } while (after !== undefined);
  found.sort((some, other) => other.point - some.point);
  // A broker that had not heard of the last point may have noted the one before, too.
  const latest = found.filter(({ topicId }, at) => found.findIndex((other) => other.topicId === topicId) === at);
  if (json) return print(JSON.stringify(latest.map((topic) => ({ ...topic, command: restoreCommand(topic) }))));
  if (found.length === 0) print('No topic was deleted for as long as the backup remembers (backup.keep.deleted.ms)');
  else print(table(DELETED_COLUMNS, latest));
  for (const { name, startedMs, incomplete, partitions: all } of latest.filter((topic) => topic.incomplete > 0)) {
    const what = `${incomplete} of ${all} partitions lack records, which were not uploaded when it was deleted`;
    print(style('yellow', `${name} of ${timeOf(startedMs)}: ${what}`));
  }
}

function restoreCommand({ name, startedMs, isNameTaken }: RestorableTopic): string {
  const as = isNameTaken ? ` --as ${name}-restored` : '';
  return `flotilla restore --topic ${name} --as-of ${new Date(startedMs).toISOString()}${as}`;
}

function printMissing({ behind, incomplete, lost = [] }: BackupStatus): void {
  if (lost.length > 0) {
    const names = lost.slice(0, LINES_MAX).map(({ topic, partition }) => `${topic}-${partition}`);
    print(
      `${style('red', 'Except')} for the newest records of ${names.join(', ')}${lost.length > LINES_MAX ? ', …' : ''}, whose majority is lost for good: flotilla recover`,
    );
  }
  for (const { topic, partition, reason } of behind.slice(0, LINES_MAX)) {
    print(`${style('yellow', 'Behind')}: ${topic}-${partition}. ${reason}`);
  }
  for (const { topic, partition, from, to } of incomplete.slice(0, LINES_MAX)) {
    print(`${style('yellow', 'Not uploaded yet')}: ${topic}-${partition}, offsets ${from} to ${to - 1}`);
  }
  const more = Math.max(0, behind.length - LINES_MAX) + Math.max(0, incomplete.length - LINES_MAX);
  if (more > 0) print(`… and ${more} more (--json shows all)`);
}

function sizeOf({ partitions, bytes }: PointFacts): string {
  return `${partitions} partitions, ${sizeText(bytes)}`;
}

function timeOf(ms: number): string {
  return new Date(ms)
    .toISOString()
    .replace('T', ' ')
    .replace(/\.\d+Z$/, ' UTC');
}
