import { CommandRefusal } from '../../admin-api/command-refusal.ts';
import type { Export } from '../../admin-api/lake.ts';
import { LAKE } from '../../admin-api/lake.ts';
import type { ServedCommand } from '../../admin-api/serve.ts';
import { serve } from '../../admin-api/serve.ts';
import { flotillaCommand } from '../../std/command-text.ts';
import { Semaphore } from '../../std/semaphore.ts';
import type { Lake } from './export/lake.ts';
import type { TableExporter } from './export/table-exporter.ts';

export function lakeCommands(lake: Lake): ServedCommand[] {
  const rules = { isHere: (topic: string) => lake.exporterOf(topic) !== undefined, reportsAllErrors: true };
  const exporter = (topic: string): TableExporter => lake.exporterOf(topic)!;
  // Each search holds tens of megabytes.
  const searches = new Semaphore(1);
  return [
    serve(LAKE.status, () => ({ exports: Array.from(lake.exports(), describeExport) })),
    serve(LAKE.trigger, (_, topic) => trigger(exporter(topic)), rules),
    serve(LAKE.rewind, ({ to, isConfirmed = false }, topic) => exporter(topic).rewind(to, isConfirmed), rules),
    serve(LAKE.rejects, (_, topic) => exporter(topic).rejects(), rules),
    serve(
      LAKE.duplicates,
      ({ field }, topic) => {
        const own = exporter(topic);
        return searches.run(() => own.duplicates(field));
      },
      rules,
    ),
    serve(LAKE.replay, (_, topic) => exporter(topic).replay(), rules),
    serve(LAKE.verify, async (_, topic) => ({ partitions: await exporter(topic).verify() }), rules),
  ];
}

function trigger(exporter: TableExporter): object {
  const { state, topic } = exporter.status;
  if (state === 'paused')
    throw new CommandRefusal(
      `The export is paused. To resume it: ${flotillaCommand('lake', 'resume', { operand: topic })}`,
    );
  exporter.trigger();
  return {};
}

function describeExport({ status, counters }: Pick<TableExporter, 'status' | 'counters'>): Export {
  const { next, ...rest } = status;
  const { rows, bytes, rejects, commits, lostRecords, lastCommits } = counters;
  return { ...rest, next: Object.fromEntries(next), rows, bytes, rejects, commits, lostRecords, lastCommits };
}
