/** `flotilla consume --group`. An offset is committed only after standard output has taken the records before it. */

import { once } from 'node:events';
import type { ReadRange } from '../../client/consumer/fetched-pieces.ts';
import { type Assignment, runGroupMember } from '../../client/consumer/run-group-member.ts';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { requireOffsets } from '../../client/list-offsets.ts';
import { nameOf } from '../../client/topic-partition.ts';
import { counted } from '../../std/counted.ts';
import { hint, printError, printProblem, progress } from '../terminal.ts';
import { consumeRanges, type RangeOptions } from './consume-ranges.ts';
import { onInterrupt } from './on-interrupt.ts';
import type { RecordPrinter } from './record-printer.ts';

interface GroupOptions extends RangeOptions {
  readonly group: string;
  readonly topics: readonly string[];
}

export async function consumeAsGroup(
  client: KafkaClient,
  printer: RecordPrinter,
  options: GroupOptions,
): Promise<void> {
  const { group, topics, follow = false } = options;
  const interrupt = new AbortController();
  const removeHandler = onInterrupt(() => interrupt.abort());
  let generations = 0;
  progress(`Joining group ${group}`);
  await runGroupMember(client, {
    group,
    topics,
    signal: interrupt.signal,
    outlastsOutages: follow,
    onProblem: printProblem,
    async consume(assignment) {
      const { partitions, committed, revoked } = assignment;
      progress('');
      hint(`Group ${group} assigned ${counted(partitions.length, 'partition')} to this consumer`);
      if (generations++ === 0 && options.from !== undefined && partitions.some((each) => committed.has(nameOf(each))))
        printError(`flotilla: The committed offsets of ${group} override --from. See flotilla groups reset --help`);
      if (!(await printer.print(await resume(client, assignment, options), assignment))) return true;
      // A member without partitions may get some in the next generation.
      if (follow && !revoked.aborted) await once(revoked, 'abort');
      return !revoked.aborted;
    },
  }).finally(removeHandler);
}

async function resume(client: KafkaClient, assignment: Assignment, options: GroupOptions): Promise<ReadRange[]> {
  const ranges = await consumeRanges(client, assignment.partitions, { from: 'earliest', ...options });
  const ends = await requireOffsets(client, ranges, 'latest');
  return ranges.map((range, index) => {
    const { topic, partition, earliest } = range;
    const wanted = assignment.committed.get(nameOf(range)) ?? range.from;
    if (wanted < earliest)
      printError(
        `flotilla: Offsets ${wanted} to ${earliest - 1} of ${nameOf(range)} were deleted before they were read`,
      );
    if (wanted > ends[index]!)
      printProblem(`${nameOf(range)} ends at offset ${ends[index]}, before the committed offset ${wanted}`);
    const from = Math.max(wanted, earliest);
    // Without this commit, `--from latest` would skip the records that arrive between two generations or runs.
    assignment.advance({ topic, partition, offset: from });
    return { ...range, from };
  });
}
