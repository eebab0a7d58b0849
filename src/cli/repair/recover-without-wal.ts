/**
 * `flotilla recover --without-wal`: shows what the files of stopped brokers hold, and lets these start without WALs.
 */
import { byName, nameOf } from '../../client/topic-partition.ts';
import { isInternalTopic } from '../../kafka-protocol/internal-topics.ts';
import type { SalvagedBroker, WithoutWalOptions } from '../../offline-commands/without-wal.ts';
import { flotillaCommand } from '../../std/command-text.ts';
import { print, printError, table } from '../terminal.ts';
import { lossText, mergeInternal, offsetsText, stateLossText, unusableText } from './recovery-report.ts';
import { withStopped } from './storage.ts';

export async function recoverWithoutWal(
  file: string,
  options: WithoutWalOptions & { readonly json?: boolean },
): Promise<void> {
  const { salvageBrokers } = await import('../../offline-commands/without-wal.ts');
  await withStopped(file, undefined, async (stopped) => {
    const brokers = await salvageBrokers(stopped, options, printError);
    if (brokers.length === 0) throw new Error('Nothing was changed, because no WAL is missing');
    if (options.json) return print(JSON.stringify({ brokers, isDone: options.execute === true }));
    const next = options.execute
      ? 'Done. Do the same on the other machines that lost their WAL, start all brokers, and then run: flotilla recover'
      : 'Other brokers may have more. If the WAL is lost for good, run the command with --execute. It deletes nothing.';
    print([...brokers.flatMap(paragraphs), next].join('\n\n'));
  });
}

function paragraphs(salvaged: SalvagedBroker): string[] {
  const { broker, clusterId, directory, wasStoppedGracefully, metadataTimeMs, partitions } = salvaged;
  const lossIf = (loss: string): string => (wasStoppedGracefully ? 'nothing' : loss);
  const fateOf = ({ problem, lastWriteMs }: (typeof partitions)[number]): string =>
    `${problem} ${lastWriteMs === null}`;
  const rows = mergeInternal(partitions.toSorted(byName), fateOf).map((each) => {
    const { name, problem, topic, lastWriteMs } = each;
    if (problem !== null) return { name, content: 'corrupt', loss: `everything. ${problem}` };
    if (isInternalTopic(topic) && lastWriteMs === null)
      return { name, content: 'no state yet', loss: lossIf('nothing, unless its first writes were still in the WAL') };
    if (isInternalTopic(topic)) return { name, content: 'the state', loss: lossIf(stateLossText(lastWriteMs)) };
    return { name, content: offsetsText(each), loss: lossIf(lossText(each) + unusableText(each)) };
  });
  rows.unshift({
    name: '(cluster metadata)',
    content: 'the state',
    loss: lossIf(stateLossText(metadataTimeMs)),
  });
  const doubtful = partitions.filter((each) => !each.isKnown || each.problem !== null || each.unusableBytes > 0);
  return [
    `Broker ${broker} of cluster ${clusterId} in ${directory} ${wasStoppedGracefully ? 'stopped' : 'did not stop'} gracefully.`,
    table(
      [
        { title: 'PARTITION', text: ({ name }) => name },
        { title: 'IN THE FILES', text: ({ content }) => content },
        { title: 'MAY BE LOST', text: ({ loss }) => loss },
      ],
      rows,
    ),
    doubtful.length === 0
      ? ''
      : `The broker may not use all files of ${doubtful.map(nameOf).join(', ')}, which are damaged or missing from its metadata. If no other broker has their records, save them before you start it: ${flotillaCommand('recover', '--from-files', directory)}`,
  ].filter(Boolean);
}
