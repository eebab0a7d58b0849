import { type Command, Option } from 'commander';
import type { KafkaClient } from '../../client/kafka-client.ts';
import type { Resent } from '../../client/operations/dead-letters/resend.ts';
import { counted } from '../../std/counted.ts';
import { addConnectionOptions, type ConnectionOptions, withClient } from '../connection-options.ts';
import { print, printable, printProblem, progress } from '../terminal.ts';
import { onInterrupt } from './on-interrupt.ts';

interface ResendOptions extends ConnectionOptions {
  readonly execute?: boolean;
  readonly json?: boolean;
}

export function addResendCommand(groups: Command): void {
  const command = groups
    .command('resend')
    .description('send the dead letters of a share group again; a dry run without --execute')
    .argument('<GROUP>')
    .addOption(new Option('--dry-run', 'only show what would be sent (the default)').conflicts('execute'))
    .option('--execute', 'append the records to the topics that they came from')
    .option('--json', 'print JSON');
  addConnectionOptions(command).action((group: string, options: ResendOptions) =>
    withClient(options, (client) => resend(client, group, options)),
  );
}

async function resend(client: KafkaClient, group: string, { execute = false, json }: ResendOptions): Promise<void> {
  // Imported lazily, so that other commands do not load the codecs.
  const { resendDeadLetters } = await import('../../client/operations/dead-letters/resend.ts');
  const interrupt = new AbortController();
  const { signal } = interrupt;
  if (execute) onInterrupt(() => interrupt.abort());
  progress(`${execute ? 'Sending' : 'Reading'} the dead letters`);
  const resent = await resendDeadLetters(client, group, { isDryRun: !execute, signal });
  if (json) print(JSON.stringify({ ...resent, isDone: execute && !signal.aborted }));
  else if (signal.aborted) print(`Stopped after ${counted(resent.records, 'record')}. Another run sends the rest.`);
  else print(summaryOf(resent, execute));
  if (resent.skipped > 0)
    printProblem([`${counted(resent.skipped, 'dead letter')} cannot be sent:`, ...resent.problems].join('\n  '));
}

function summaryOf({ group, deadLetterTopic, topics, records, duplicates, handled }: Resent, isDone: boolean): string {
  const omitted = [
    ...(duplicates > 0 ? [counted(duplicates, 'duplicate')] : []),
    ...(handled > 0 ? [`${counted(handled, 'job')} already retried or discarded`] : []),
  ];
  const without = omitted.length === 0 ? '' : `, leaving out ${omitted.join(' and ')}`;
  if (records === 0) return `${printable(group)} has nothing new to send in ${deadLetterTopic}${without}.`;
  const what = `${counted(records, 'record')} from ${deadLetterTopic} to ${topics.join(', ')}${without}`;
  const others = `Other groups that read ${topics.join(' or ')}`;
  return isDone
    ? `Sent ${what}.\n${others} get these records again too.`
    : `Dry run: would send ${what}. Add --execute to do it.\n${others} would get these records again too.`;
}
