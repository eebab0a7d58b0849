/** `flotilla restore --topic`: restores one topic into a running cluster. */

import type { CopiedGroups, FoundTopic, RestoredSchemas, TopicRestoreRequest } from '../../admin-api/restore.ts';
import { RESTORE } from '../../admin-api/restore.ts';
import { runCommand } from '../../client/admin/run-command.ts';
import { readFeatureLevel } from '../../client/feature-level.ts';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { nodeClock } from '../../node/node-time.ts';
import { counted } from '../../std/counted.ts';
import { LEVEL } from '../../std/feature-level.ts';
import { sizeText } from '../../std/size-text.ts';
import { print, printable, progress, seconds, style } from '../terminal.ts';
import { untilRestored } from './await-restore.ts';
import { copyGroups, readGroups } from './copy-groups.ts';
import { printHoles } from './print-holes.ts';
import { restoreRisks } from './restore-risks.ts';
import { retentionNote } from './retention-note.ts';

export interface RestoreTopicOptions {
  readonly topic: string;
  readonly as?: string;
  readonly from?: string;
  readonly cluster?: string;
  readonly asOf?: number;
  readonly point?: number;
  readonly replicationFactor?: number;
  readonly groups?: boolean;
  readonly skipDamaged: boolean;
  readonly assumeCommitted?: true;
  readonly strict?: true;
  readonly skipSchemas?: true;
  readonly dryRun: boolean;
  readonly json: boolean;
}

export async function restoreTopic(client: KafkaClient, options: RestoreTopicOptions): Promise<void> {
  const { topic, as, from, cluster: clusterId, asOf: asOfMs, replicationFactor, skipDamaged, dryRun, json } = options;
  const { point, assumeCommitted } = options;
  const beganMs = nodeClock.monotonicMs();
  const request = {
    topic,
    as,
    from,
    clusterId,
    asOfMs,
    point,
    replicationFactor,
    skipDamaged,
    assumeCommitted,
    skipSchemas: options.skipSchemas,
    omitsGroups: options.groups === false,
  };
  const isLeftToClient =
    !request.omitsGroups && !dryRun && (await readFeatureLevel(client)).before < LEVEL.restoredOffsets;
  if (!json) progress('Checking the backup');
  const found = options.strict
    ? await startStrictly(client, request, dryRun)
    : await runCommand(client, dryRun ? RESTORE.checkTopic : RESTORE.startTopic, request);
  progress('');
  if (!json) say(found, topic);
  if (!json) sayRisks(found, dryRun);
  if (!json && found.isRetentionPaused) print(style('yellow', retentionNote(found.topic)));
  // Read the offsets first, because the recovery point may expire later.
  const positions = isLeftToClient ? await readGroups(client, found.topic) : undefined;
  const skipped = dryRun ? [] : await untilRestored(client, options, found.topic);
  const holes = [...(found.isRepeat ? [] : found.holes), ...skipped];
  const copiedByBrokers = found.isRepeat ? undefined : found.groups;
  const groups = copiedByBrokers ?? (positions && (await copyGroups(client, found.topic, positions)));
  const tookMs = nodeClock.monotonicMs() - beganMs;
  if (json) return print(JSON.stringify({ ...found, holes, isRestored: !dryRun, groups, tookMs: Math.round(tookMs) }));
  if (dryRun && found.isRepeat) return print('Dry run: nothing was checked or changed');
  if (dryRun) return print('Dry run: the backup can be restored. Nothing was changed');
  if (groups !== undefined) sayGroups(groups);
  print(`Restored ${found.topic} in ${seconds(tookMs)}`);
}

async function startStrictly(
  client: KafkaClient,
  request: TopicRestoreRequest,
  isDryRun: boolean,
): Promise<FoundTopic> {
  const checked = await runCommand(client, RESTORE.checkTopic, request);
  rejectRisks(checked, 'Nothing was restored, because of --strict');
  if (isDryRun) return checked;
  const started = await runCommand(client, RESTORE.startTopic, { ...request, point: checked.point });
  rejectRisks(
    started,
    `The restore of ${started.topic} has begun, but a risk appeared after its check. Keep its consumers stopped`,
  );
  return started;
}

function rejectRisks(found: FoundTopic, outcome: string): void {
  const risks = restoreRisks(found);
  if (risks.length > 0) throw new Error([outcome, ...risks].join('\n'));
}

function sayRisks(found: FoundTopic, isDryRun: boolean): void {
  const risks = restoreRisks(found);
  for (const risk of risks) print(style('yellow', risk));
  if (risks.length === 0) return;
  const again = isDryRun
    ? ''
    : '. This one continues, so a second restore into this cluster needs another name with --as';
  print(`With --strict, such a restore is rejected${again}`);
}

function say(found: FoundTopic, source: string): void {
  const time = new Date(found.startedMs).toISOString();
  if (found.isRepeat)
    return print(`Topic ${found.topic} was already restored from recovery point ${found.point} of ${time}`);
  const size = sizeText(found.bytes);
  print(
    `Topic ${source} in recovery point ${found.point} of cluster ${found.clusterId}: ${counted(found.partitions, 'partition')}, ${size}`,
  );
  if (found.schemas !== undefined) saySchemas(found.schemas);
  if (!found.isInBackup)
    return print(style('yellow', 'Its records were not in the backup (backup.enable): it is empty'));
  const isWhole = found.behind + found.incomplete === 0;
  print(`It has ${isWhole ? 'everything that' : 'only part of what'} was acknowledged before ${time}`);
  if (found.behind > 0)
    print(
      style(
        'yellow',
        `${counted(found.behind, 'partition lacks the', 'partitions lack the')} last records written before that time`,
      ),
    );
  if (found.incomplete > 0) {
    const what = `${counted(found.incomplete, 'partition starts', 'partitions start')} at a later offset: the oldest records are missing from the backup`;
    print(style('yellow', what));
  }
  printHoles(found.holes);
  for (const { name, reason } of found.configsLeftOut) print(`Config ${name} is not set: ${reason}`);
  for (const { name, value } of found.configsAdded) {
    print(`Config ${name} is set to ${value}: that was the topic's default, and this cluster's default differs`);
  }
}

function saySchemas({ subjects, leftOut }: RestoredSchemas): void {
  if (subjects.length > 0)
    print(`Schemas are restored with their ids in these subjects: ${printable(subjects.join(', '))}`);
  for (const { id, reason } of leftOut) print(style('yellow', `Schema ${id} is not restored. ${printable(reason)}`));
}

function sayGroups({ copied, running, problems }: CopiedGroups): void {
  print(`Offsets of ${counted(copied, 'group')} were copied`);
  if (running.length > 0) {
    print(
      style(
        'yellow',
        `Skipped groups that have members: ${printable(running.join(', '))}. They may have skipped records. Stop their consumers, and set their offsets with: flotilla groups reset-offsets`,
      ),
    );
  }
  for (const problem of problems) print(style('yellow', printable(problem)));
}
