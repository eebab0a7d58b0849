/** `flotilla lake verify`. */
import type { DuplicateRow, Duplicates, VerifiedPartition } from '../../admin-api/lake.ts';
import { LAKE } from '../../admin-api/lake.ts';
import { runCommand } from '../../client/admin/run-command.ts';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { counted } from '../../std/counted.ts';
import { type Column, print, printable, progress, table } from '../terminal.ts';

const VERIFIED: readonly Column<VerifiedPartition>[] = [
  ...(['partition', 'first', 'next', 'rows', 'rejects', 'lost', 'empty', 'deleted', 'earlier'] as const).map(
    (name): Column<VerifiedPartition> => ({
      title: name.toUpperCase(),
      align: 'right',
      text: (row) => `${row[name] ?? '-'}`,
    }),
  ),
  ...(['duplicates', 'missing'] as const).map(
    (name): Column<VerifiedPartition> => ({
      title: name.toUpperCase(),
      align: 'right',
      text: (row) => `${row[name]}`,
      format: (row) => (row[name] > 0 ? 'red' : undefined),
    }),
  ),
];

const EXAMPLES: readonly Column<DuplicateRow>[] = [
  { title: 'ROW', text: ({ partition, offset }) => `${partition}@${offset}` },
  { title: 'REPEATED VALUE', text: ({ value }) => printable(value) },
];

export async function verifyLake(
  client: KafkaClient,
  topic: string,
  options: { readonly json: boolean; readonly unique?: string },
): Promise<void> {
  progress(`Comparing ${topic} with its table`);
  const field = options.unique;
  const unique =
    field === undefined ? undefined : { field, ...(await runCommand(client, LAKE.duplicates, { field }, topic)) };
  const { partitions } = await runCommand(client, LAKE.verify, {}, topic);
  if (unique?.duplicates || partitions.some(({ duplicates, missing }) => duplicates + missing > 0))
    process.exitCode = 1;
  if (options.json) return print(JSON.stringify(unique === undefined ? partitions : { partitions, unique }));
  print(table(VERIFIED, partitions));
  printGaps(partitions);
  if (unique !== undefined) print(describeDuplicates(unique));
}

function describeDuplicates({
  field,
  rows,
  withoutValue,
  duplicates,
  examples,
}: Duplicates & { readonly field: string }): string {
  const compared = counted(rows - withoutValue, 'row');
  const verdict =
    duplicates === 0
      ? `${field} is unique in ${compared}`
      : `${field} has ${counted(duplicates, 'duplicate')} in ${compared}`;
  const others = withoutValue === 0 ? '' : `, and is null in ${withoutValue} more`;
  return `\n${verdict}${others}${duplicates === 0 ? '' : `\n${table(EXAMPLES, examples)}`}`;
}

function printGaps(partitions: readonly VerifiedPartition[]): void {
  for (const { partition, missing, perhapsDeleted, gaps } of partitions) {
    if (missing === 0) continue;
    for (const { from, to } of gaps) print(`Partition ${partition}: offsets ${from} to ${to - 1} are missing`);
    if (perhapsDeleted === 0) continue;
    print(
      `Partition ${partition}: other engines deleted ${perhapsDeleted} unidentified rows, which may be among the missing ones`,
    );
  }
}
