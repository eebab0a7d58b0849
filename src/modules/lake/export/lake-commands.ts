/** What operators ask of the exports of a broker, see `flotilla lake`. */

import type { CommandAnswer } from '../../../std/command-answer.ts';
import { flotillaCommand } from '../../../std/command-text.ts';
import { messageOf } from '../../../std/message-of.ts';
import type { ExportCounters, ExportStatus } from './export-status.ts';
import type { RewindTarget } from './plan-rewind.ts';
import type { TableExporter } from './table-exporter.ts';

type TopicCommand = (exporter: TableExporter, options: unknown) => Promise<object>;

const TOPIC_COMMANDS: Readonly<Record<string, TopicCommand>> = {
  async trigger(exporter) {
    const { state, topic } = exporter.status;
    if (state === 'paused')
      throw new Error(`The export is paused: ${flotillaCommand('lake', 'resume', { operand: topic })}`);
    exporter.trigger();
    return {};
  },
  rejects: (exporter) => exporter.rejects(),
  replay: (exporter) => exporter.replay(),
  verify: async (exporter) => ({ partitions: await exporter.verify() }),
  async rewind(exporter, options) {
    const { to, isConfirmed } = options as { to: RewindTarget; isConfirmed: boolean };
    return exporter.rewind(to, isConfirmed);
  },
};

export async function runLakeCommand(
  name: string,
  options: string,
  exporter: TableExporter | undefined,
): Promise<CommandAnswer> {
  const command = Object.hasOwn(TOPIC_COMMANDS, name) ? TOPIC_COMMANDS[name] : undefined;
  if (command === undefined) return { kind: 'refused', message: `This broker does not know the command ${name}` };
  if (exporter === undefined) return { kind: 'elsewhere' };
  try {
    return { kind: 'done', result: await command(exporter, JSON.parse(options)) };
  } catch (error) {
    return { kind: 'refused', message: messageOf(error) };
  }
}

export function describeExport({ status, counters }: { status: ExportStatus; counters: ExportCounters }): object {
  const { next, ...rest } = status;
  const { rows, bytes, rejects, commits, lostRecords } = counters;
  return { ...rest, next: Object.fromEntries(next), rows, bytes, rejects, commits, lostRecords };
}
