/** Runs `flotilla mirror promote` and `mirror copy-late`. */
import type { MirroredTopic } from '../../../admin-api/mirror.ts';
import type { KafkaClient } from '../../../client/kafka-client.ts';
import { copyLate } from '../../../client/mirror/copy-late.ts';
import { forceGroup, type PromotedOffset, promoteGroup } from '../../../client/mirror/promote-group.ts';
import { forceTopic, promoteTopic, requireMirror } from '../../../client/mirror/promote-topic.ts';
import { nameOf } from '../../../client/topic-partition.ts';
import { ageText } from '../../../std/age-text.ts';
import { flotillaCommand } from '../../../std/command-text.ts';
import { counted } from '../../../std/counted.ts';
import { print, printProblem, progress } from '../../terminal.ts';
import { type SourceOptions, sourceServers, withSource } from './source-client.ts';
import { readStatus } from './status.ts';

export interface PromoteOptions extends SourceOptions {
  readonly group?: readonly string[];
  readonly ignoreOtherTopics: boolean;
  readonly wait: number;
  readonly force: boolean;
}

export async function promote(target: KafkaClient, topics: readonly string[], options: PromoteOptions): Promise<void> {
  const { group: groups = [] } = options;
  const status = (await readStatus(target)).topics;
  for (const topic of topics) await requireMirror(target, topic);
  if (options.force) {
    for (const topic of topics)
      printForced(
        topic,
        await forceTopic(target, topic),
        status.find((each) => each.topic === topic),
      );
    for (const group of groups) printGroup(group, await forceGroup(target, group), true);
    return;
  }
  const concerned = status.filter(({ topic }) => topics.length === 0 || topics.includes(topic));
  const problem = concerned.find((each) => each.problem?.isOfSchemas)?.problem;
  if (problem)
    throw new Error(`${problem.cause}. Resolve that, or start the mirror without --schemas. Nothing was promoted`);
  const servers = await sourceServers(options, async () => onlySource(concerned));
  const patience = { waitMs: options.wait, onWaiting: (reason: string) => progress(`Waiting: ${reason}`) };
  await withSource(options, servers, async (source) => {
    for (const group of groups) {
      const ignoresOtherTopics = options.ignoreOtherTopics;
      printGroup(group, await promoteGroup({ source, target }, group, { ...patience, ignoresOtherTopics }), false);
    }
    const promoteOne = (topic: string): Promise<void> =>
      promoteTopic({ source, target }, topic, patience).then(
        () => print(`Topic ${topic} is promoted. Start its producers in this cluster.`),
        (error: Error) =>
          topics.length === 1 ? Promise.reject(error) : printProblem(`Topic ${topic}: ${error.message}`),
      );
    await Promise.all(topics.map(promoteOne));
  });
}

export async function copyLateRecords(target: KafkaClient, topic: string, options: SourceOptions): Promise<void> {
  const servers = await sourceServers(options, async () => (await requireMirror(target, topic)).servers);
  const { copied, lost } = await withSource(options, servers, (source) => copyLate({ source, target }, topic));
  print(`Appended ${counted(copied, 'late record')} to topic ${topic}.`);
  if (lost > 0) printProblem(`The source had already deleted ${counted(lost, 'further offset')}`);
}

function onlySource(topics: readonly MirroredTopic[]): string | undefined {
  const sources = [...new Set(topics.map(({ source }) => source).filter(Boolean))];
  if (sources.length > 1)
    throw new Error(`The topics are mirrored from ${sources.join(' and ')}. Choose one with --from`);
  return sources[0];
}

function printForced(topic: string, ends: readonly number[], before: MirroredTopic | undefined): void {
  print(`Topic ${topic} is promoted. It lacks all that the source had from these offsets on:`);
  for (const [partition, end] of ends.entries()) print(`  ${nameOf({ topic, partition })}  ${end}`);
  print(
    before?.state === 'following' && before.lag !== null
      ? `A mirror last saw ${counted(before.lag, 'such record')}, ${ageText(before.silentMs)} ago.`
      : 'No mirror knows how many records that is.',
  );
  print(`If the source returns, run ${flotillaCommand('mirror', 'copy-late', { operand: topic })}`);
}

function printGroup(group: string, offsets: readonly PromotedOffset[] | undefined, isForced: boolean): void {
  if (offsets === undefined) return print(`Group ${group} was promoted before, and its offsets are unchanged.`);
  print(`Group ${group} is promoted with ${counted(offsets.length, 'offset')}. Start its consumers in this cluster.`);
  if (isForced) print('These are the offsets that a mirror last saw, so the group may read some records again.');
  for (const each of offsets) {
    const { offset, wanted, isFirstSeen } = each;
    if (wanted !== undefined)
      print(`${nameOf(each)} starts at ${offset}, where the copy ends. On the source it was at ${wanted}.`);
    else if (isFirstSeen)
      print(
        `${nameOf(each)} has no commit on the source. It starts at ${offset}, where the mirror first saw the group.`,
      );
  }
}
