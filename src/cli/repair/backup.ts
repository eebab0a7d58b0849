import type { Command } from 'commander';
import type {
  BackedUpTopic,
  BackupStatus,
  DeletedTopicsPage,
  PointFacts,
  RestorableTopic,
  VerifiedPoint,
} from '../../admin-api/backup.ts';
import { BACKUP } from '../../admin-api/backup.ts';
import { RESTORE } from '../../admin-api/restore.ts';
import { runCommand } from '../../client/admin/run-command.ts';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { nodeClock } from '../../node/node-time.ts';
import { counted } from '../../std/counted.ts';
import { sizeText } from '../../std/size-text.ts';
import { addConnectionOptions, type ConnectionOptions, withClient } from '../connection-options.ts';
import { positiveNumber, wholeNumber } from '../option-values.ts';
import { type Column, print, progress, style, table } from '../terminal.ts';
import { untilUploaded } from './until-uploaded.ts';

type Shown = ConnectionOptions & { readonly json: boolean };

/** How many recovery points to try for one in which no partition lags. */
const ROUNDS_MAX = 3;
const LINES_MAX = 20;

export function addBackupCommands(program: Command): void {
  const backup = program.command('backup').description('manage the cluster backup');
  const command = (name: string, description: string): Command =>
    addConnectionOptions(backup.command(name).description(description)).option('--json', 'print JSON', false);

  command('now', 'create a recovery point with all records acknowledged so far; exit code 1 if any are missing')
    .option('--wait <SECONDS>', 'how long to wait for the uploads', positiveNumber, 600)
    .action((options: Shown & { wait: number }) => withClient(options, (client) => now(client, options)));
  command(
    'status',
    'show the age of the newest recovery point and what it lacks; exit code 1 if the backup is failing',
  ).action((options: Shown) => withClient(options, (client) => status(client, options)));
  command('verify', 'check the objects of a recovery point; exit code 1 if any are missing or corrupt')
    .option('--point <NUMBER>', 'recovery point to check (default: the newest)', wholeNumber(1))
    .option('--deep', 'read all data and verify checksums', false)
    .action((options: Shown & { point?: number; deep: boolean }) =>
      withClient(options, (client) => verify(client, options)),
    );
  command('topics', 'list the topics in the newest recovery point')
    .option('--deleted', 'list deleted topics that can be restored, with the command for each', false)
    .action((options: Shown & { deleted: boolean }) =>
      withClient(options, (client) => (options.deleted ? deletedTopics(client, options) : topics(client, options))),
    );
  command('take-over', 'make this restored cluster permanently replace the one that wrote the backup')
    .option('--instead-of <ID>', 'id of a cluster that took over earlier and is also permanently lost')
    .action((options: Shown & { insteadOf?: string }) => withClient(options, (client) => takeOver(client, options)));
  command('reopen', 'accept records again after another cluster took over, and start a new backup').action(
    (options: Shown) => withClient(options, (client) => reopen(client, options)),
  );
}

async function now(client: KafkaClient, options: Shown & { wait: number }): Promise<void> {
  const startedMs = nodeClock.monotonicMs();
  const endMs = startedMs + options.wait * 1000;
  progress('Creating a recovery point');
  let answer = await onePoint(client, endMs);
  for (let round = 1; nodeClock.monotonicMs() < endMs; round++) {
    if (answer.behind.length > 0 ? round >= ROUNDS_MAX : answer.incomplete.length === 0) break;
    if (answer.incomplete.length > 0) {
      if (!options.json) progress(`Uploading the older records of ${counted(answer.incomplete.length, 'partition')}`);
      const poll = (): Promise<BackupStatus> => client.pause().then(() => runCommand(client, BACKUP.status, {}));
      const latest = await untilUploaded(poll, nodeClock, endMs);
      if (latest.point !== undefined) answer = { ...answer, ...latest };
    }
    // On timeout, report the current recovery point and what it lacks.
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
      `Recovery point ${point!.number} ${what} acknowledged before ${timeOf(point!.startedMs)}: ${sizeOf(point!)}. Took ${seconds.toFixed(1)} s`,
    );
    printMissing(answer);
  }
  if (!isWhole) process.exitCode = 1;
}

async function onePoint(client: KafkaClient, endMs: number): Promise<BackupStatus> {
  let answer = await runCommand(client, BACKUP.now, {});
  while (!answer.isDone) {
    if (nodeClock.monotonicMs() > endMs) {
      throw new Error(
        `There is no new recovery point yet: ${answer.problem?.message ?? 'uploads are still running; see flotilla backup status'}`,
      );
    }
    // If the backup leader has changed, the new one starts over.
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
      `Recovery point age: ${recoveryPointAgeMs === undefined ? 'unknown' : `${Math.ceil(recoveryPointAgeMs / 1000)} s`}`,
    );
    if (point === undefined)
      print(problem === undefined ? `There is no recovery point yet in ${address}` : `Location: ${address}`);
    else {
      print(`Newest point:   ${point.number} of ${timeOf(point.startedMs)}, ${sizeOf(point)}`);
      if (oldest !== undefined) print(`Oldest point:   ${oldest.number} of ${timeOf(oldest.startedMs)}`);
      print(`Location:       ${address}`);
    }
    for (const { clusterId, reason } of takenOver) print(`Taken over:     cluster ${clusterId}. ${reason}`);
    printMissing(answer);
    if (problem !== undefined) print(`${style('red', 'Problem')} since ${timeOf(problem.sinceMs)}: ${problem.message}`);
  }
  if (problem !== undefined) process.exitCode = 1;
}

async function verify(client: KafkaClient, options: Shown & { point?: number; deep: boolean }): Promise<void> {
  const number = options.point;
  progress('Checking the backup');
  const names = await runCommand(client, BACKUP.verify, { number });
  const flaws = [...names.flaws];
  let readBytes = 0;
  // Verify checksums only if no object is missing or known to be corrupt.
  for (let next: number | undefined = options.deep && flaws.length === 0 ? 0 : undefined; next !== undefined;) {
    progress(`Verifying checksums: ${sizeText(readBytes)} read`);
    const part: VerifiedPoint = await runCommand(client, BACKUP.verify, { number: names.number, next });
    flaws.push(...part.flaws);
    readBytes += part.readBytes!;
    next = part.next;
  }
  const isWhole = flaws.length === 0;
  if (options.json) print(JSON.stringify({ ...names, flaws, readBytes }));
  else if (isWhole) {
    const how = options.deep ? `intact (${sizeText(readBytes)} read)` : 'present with the expected sizes';
    print(`Recovery point ${names.number}: ${names.partitions} partitions in ${names.objects} objects are ${how}`);
  } else {
    for (const { topic, partition, from, to, problem } of flaws.slice(0, LINES_MAX)) {
      const what = from === undefined ? 'whole partition' : `offsets ${from} to ${to! - 1}`;
      print(`${partition < 0 ? `The ${topic}` : `${topic}-${partition}, ${what}`}: ${problem}`);
    }
    print(
      style(
        'red',
        `Recovery point ${names.number} cannot be fully restored: ${counted(flaws.length, 'part is', 'parts are')} missing or corrupt`,
      ),
    );
    if (options.deep && names.flaws.length > 0)
      print('Checksums were not compared, so other objects may be corrupt too');
    print(
      'This recovery point stays damaged. Brokers upload what they still have for newer ones, which flotilla backup verify checks later',
    );
  }
  for (const { problem } of options.json ? [] : (names.lostCopies ?? []).slice(0, LINES_MAX)) {
    print(`${style('yellow', 'Warning')}: ${problem}. Its other copy is intact`);
  }
  if (!isWhole) process.exitCode = 1;
}

async function takeOver(client: KafkaClient, { insteadOf, json }: Shown & { insteadOf?: string }): Promise<void> {
  const answer = await runCommand(client, RESTORE.takeOver, { insteadOf });
  const { clusterId, address, sinceMs } = answer;
  if (json) return print(JSON.stringify(answer));
  print(
    `This cluster took over from cluster ${clusterId} at ${timeOf(sinceMs)}. That cluster no longer accepts records`,
  );
  print(`Its backup in ${address} will be deleted when it is no longer needed: see flotilla backup status`);
}

async function reopen(client: KafkaClient, { json }: Shown): Promise<void> {
  const answer = await runCommand(client, BACKUP.reopen, {});
  if (json) print(JSON.stringify(answer));
  else if (answer.sinceMs === undefined) print('No other cluster took over from this one: it already accepts records');
  else
    print(`This cluster was reopened at ${timeOf(answer.sinceMs)}: it accepts records, and uploads everything again`);
}

const TOPIC_COLUMNS: readonly Column<BackedUpTopic>[] = [
  { title: 'TOPIC', text: ({ name }) => name },
  { title: 'PARTITIONS', align: 'right', text: ({ partitions }) => `${partitions}` },
  { title: 'SIZE', align: 'right', text: ({ bytes }) => sizeText(bytes) },
];
const DELETED_COLUMNS: readonly Column<RestorableTopic>[] = [
  ...TOPIC_COLUMNS,
  { title: 'DELETED AFTER', text: ({ startedMs }) => timeOf(startedMs) },
  { title: 'RESTORE WITH', text: restoreCommand },
];

async function topics(client: KafkaClient, { json }: Shown): Promise<void> {
  const answer = await runCommand(client, BACKUP.topics, {});
  if (json) return print(JSON.stringify(answer));
  print(table(TOPIC_COLUMNS, answer.topics));
  print(`\nRecovery point ${answer.number} of ${timeOf(answer.startedMs)}`);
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
  // A topic can be listed twice: a broker that missed the last recovery point may have recorded the previous one.
  const latest = found.filter(({ topicId }, at) => found.findIndex((other) => other.topicId === topicId) === at);
  if (json) return print(JSON.stringify(latest.map((topic) => ({ ...topic, command: restoreCommand(topic) }))));
  if (found.length === 0) print('No topic was deleted within backup.keep.deleted.ms');
  else print(table(DELETED_COLUMNS, latest));
  for (const { name, startedMs, incomplete, partitions: all } of latest.filter((topic) => topic.incomplete > 0)) {
    const what = `${incomplete} of ${all} partitions lack records that were not uploaded before the deletion`;
    print(style('yellow', `${name} of ${timeOf(startedMs)}: ${what}`));
  }
}

function restoreCommand({ name, startedMs, isNameTaken }: RestorableTopic): string {
  const as = isNameTaken ? ` --as ${name}-restored` : '';
  return `flotilla restore --topic ${name} --as-of ${new Date(startedMs).toISOString()}${as}`;
}

function printMissing({ behind, incomplete, lost }: BackupStatus): void {
  if (lost.length > 0) {
    const names = lost.slice(0, LINES_MAX).map(({ topic, partition }) => `${topic}-${partition}`);
    print(
      `${style('red', 'Except')} for the newest records of ${names.join(', ')}${lost.length > LINES_MAX ? ', …' : ''}, whose majority is permanently lost: run flotilla recover`,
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
  const leftBytes = incomplete.reduce((sum, { bytes }) => sum + bytes, 0);
  if (leftBytes > 0)
    print(`Left to upload: about ${sizeText(leftBytes)} in ${counted(incomplete.length, 'partition')}`);
}

function sizeOf({ partitions, bytes }: PointFacts): string {
  return `${counted(partitions, 'partition')}, ${sizeText(bytes)}`;
}

function timeOf(ms: number): string {
  return new Date(ms)
    .toISOString()
    .replace('T', ' ')
    .replace(/\.\d+Z$/, ' UTC');
}
