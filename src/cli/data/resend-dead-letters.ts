import { type Command, Option } from 'commander';
import type { KafkaClient } from '../../client/kafka-client.ts';
import type { Resent } from '../../client/operations/dead-letters/append-letters.ts';
import { counted } from '../../std/counted.ts';
import { addConnectionOptions, type ConnectionOptions, withClient } from '../connection-options.ts';
import { print, printable, printProblem, progress } from '../terminal.ts';
import { onInterrupt } from './on-interrupt.ts';

interface ResendOptions extends ConnectionOptions {
  readonly execute?: boolean;
  readonly force?: boolean;
  readonly json?: boolean;
}

export function addResendCommand(groups: Command): void {
  const command = groups
    .command('resend')
    .description('retry all dead jobs of a share group, and append those that are gone; a dry run without --execute')
    .argument('<GROUP>')
    .addOption(new Option('--dry-run', 'only count the jobs (the default)').conflicts('execute'))
    .option('--execute', 'run the jobs again')
    .option('--force', 'also the jobs that could undo later ones of their keys')
    .option('--json', 'print JSON');
  addConnectionOptions(command).action((group: string, options: ResendOptions) =>
    withClient(options, (client) => resend(client, group, options)),
  );
}

async function resend(client: KafkaClient, group: string, options: ResendOptions): Promise<void> {
  const { execute = false, force: isForced, json } = options;
  // Imported lazily, so that other commands do not load the codecs.
  const { resendDeadLetters } = await import('../../client/operations/dead-letters/resend.ts');
  const interrupt = new AbortController();
  const { signal } = interrupt;
  if (execute) onInterrupt(() => interrupt.abort());
  progress(`${execute ? 'Sending' : 'Reading'} the dead letters`);
  const { ends: _, ...resent } = await resendDeadLetters(client, group, { isDryRun: !execute, isForced, signal });
  if (json) print(JSON.stringify({ ...resent, isDone: execute && !signal.aborted }));
  else if (signal.aborted) print(`Stopped after ${counted(resent.records, 'job')}. Another run does the rest.`);
  else print(summaryOf(resent, execute));
  if (resent.skipped > 0)
    printProblem([`${counted(resent.skipped, 'dead letter')} cannot be sent:`, ...resent.problems].join('\n  '));
}

function summaryOf(resent: Resent, isDone: boolean): string {
  const { group, deadLetterTopic, topics, records, copies, duplicates, handled } = resent;
  const omitted = [
    ...(duplicates > 0 ? [counted(duplicates, 'duplicate')] : []),
    ...(handled > 0 ? [`${counted(handled, 'job')} already handled`] : []),
  ];
  const without = omitted.length === 0 ? '' : `, leaving out ${omitted.join(' and ')}`;
  if (records === 0) return `${printable(group)} has nothing new to send in ${deadLetterTopic}${without}.`;
  const what = `${counted(records, 'dead job')} from ${deadLetterTopic}${without}`;
  const summary = isDone ? `Resent ${what}.` : `Dry run: would resend ${what}. Add --execute to do it.`;
  if (copies === 0) return summary;
  const appended = `${counted(copies, 'record')} ${isDone ? 'went' : 'would go'} to the end of ${topics.join(', ')}`;
  return `${summary}\n${appended}, where other groups get them again too.`;
}
