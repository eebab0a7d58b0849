/** Runs a mirror, and prints what changes. */

import type { MirrorProblem, TopicReport } from '../../../admin-api/mirror.ts';
import type { KafkaClient } from '../../../client/kafka-client.ts';
import { type MirrorReport, type MirrorTask, runMirror, SCHEMAS_FAIL } from '../../../client/mirror/run-mirror.ts';
import { importRegistry } from '../../../client/schemas/import-registry.ts';
import { registryOf } from '../../../client/schemas/registry-of.ts';
import { flotillaCommand } from '../../../std/command-text.ts';
import { counted } from '../../../std/counted.ts';
import { onInterrupt } from '../../data/on-interrupt.ts';
import { omittedSettings, readImportSource } from '../../data/schemas/import-source.ts';
import { print, printError, progress } from '../../terminal.ts';
import { type SourceOptions, sourceServers, withSource } from './source-client.ts';

export interface RunOptions extends SourceOptions {
  readonly topics: RegExp;
  readonly groups: RegExp;
  readonly acceptLoss?: readonly string[];
  readonly acls: boolean;
  readonly schemas?: string;
  readonly schemasConfig?: string;
}

const BAR_WIDTH = 24;
const TASK_FAILURES: Readonly<Record<MirrorTask, string>> = {
  copies: 'Copies cannot start',
  bounds: 'Records that the source has deleted cannot be deleted here',
  groups: 'The groups cannot be listed',
  topics: 'New topics and configs cannot be read',
  acls: 'The ACLs cannot be copied',
  schemas: SCHEMAS_FAIL,
  report: 'The lag cannot be reported to the controller',
};

export async function run(target: KafkaClient, options: RunOptions): Promise<void> {
  const stray = options.acceptLoss?.find((topic) => !options.topics.test(topic));
  if (stray !== undefined) throw new Error(`--accept-loss names ${stray}, which does not match --topics`);
  const servers = await sourceServers(options);
  const stop = new AbortController();
  const lines = new ChangedLines();
  const removeHandler = onInterrupt(() => stop.abort());
  await withSource(options, servers, (source) =>
    runMirror(
      { source, target },
      {
        servers,
        signal: stop.signal,
        hasTopic: (topic) => options.topics.test(topic),
        hasGroup: (group) => options.groups.test(group),
        acceptsLoss: (topic) => options.acceptLoss?.includes(topic) === true,
        copiesAcls: options.acls,
        copySchemas: () => copySchemas(target, options),
        onReport: (report) => show(report, lines),
        onTask: (task, error) => lines.problem(`task ${task}`, error && `${TASK_FAILURES[task]}. ${error.message}`),
      },
    ),
  ).finally(removeHandler);
}

async function copySchemas(
  target: KafkaClient,
  { schemas: from, schemasConfig, timeout }: RunOptions,
): Promise<string[]> {
  if (from === undefined) return [];
  const content = await readImportSource(target, {
    from,
    timeout,
    ...(schemasConfig && { fromConfig: schemasConfig }),
  });
  const { warnings } = await importRegistry(registryOf(target), content, { dryRun: false, force: false });
  return [...warnings, ...omittedSettings(content)];
}

function show({ topics, groups, notes }: MirrorReport, lines: ChangedLines): void {
  lines.problem('none', topics.length === 0 ? 'No topic of the source matches --topics yet' : undefined);
  for (const note of notes) lines.once(`Note: ${note}`);
  for (const report of topics) {
    const { topic, lag, lagMs, total, problem } = report;
    const isLate = Boolean(lag) && lagMs === null;
    const copy = flotillaCommand('mirror', 'copy-late', { operand: topic });
    const late = `The source has records of topic ${topic} from after its promotion. Move their producer, and run ${copy}`;
    lines.problem(`topic ${topic}`, isLate ? late : problemText(`Topic ${topic}`, problem));
    if (problem === null && lagMs !== null) lines.once(`Copying topic ${topic}`);
    if (problem === null && lagMs !== null && lagMs < 5000 && lag! <= total / 100)
      lines.once(`Topic ${topic} has caught up`);
  }
  for (const { group, problem } of groups) {
    lines.problem(`group ${group}`, problemText(`Group ${group}`, problem));
    if (problem === null) lines.once(`Found group ${group}`);
  }
  progress(progressText(topics.filter(({ lagMs }) => lagMs !== null)));
}

function problemText(subject: string, problem: MirrorProblem | null): string | undefined {
  return problem === null
    ? undefined
    : `${subject} ${problem.isFinal ? 'has stopped' : 'is held up'}. ${problem.cause}. ${problem.remedy}`;
}

function progressText(topics: readonly TopicReport[]): string {
  if (topics.length === 0) return '';
  const lag = topics.reduce((sum, each) => sum + each.lag!, 0);
  const total = topics.reduce((sum, each) => sum + each.total, 0);
  const share = total === 0 ? 1 : 1 - lag / total;
  const bar = '█'.repeat(Math.floor(share * BAR_WIDTH)).padEnd(BAR_WIDTH, '░');
  // A narrow terminal cuts off the end.
  return `${Math.floor(100 * share)}%, ${counted(lag, 'record')} behind in ${counted(topics.length, 'topic')} ${bar}`;
}

/** Prints a problem when it begins and ends, and again each minute. */
class ChangedLines {
  readonly #said = new Set<string>();
  readonly #problems = new Map<string, { readonly text: string; repeats: number }>();

  once(line: string): void {
    if (!this.#said.has(line)) print(line);
    this.#said.add(line);
  }

  problem(subject: string, text: string | undefined): void {
    const known = this.#problems.get(subject);
    if (text === undefined) {
      if (known !== undefined) print(`Resolved: ${known.text.split('. ')[0]}`);
      this.#problems.delete(subject);
    } else if (known === undefined || ++known.repeats >= 60) {
      printError(`flotilla: ${text}`);
      this.#problems.set(subject, { text, repeats: 0 });
    }
  }
}
