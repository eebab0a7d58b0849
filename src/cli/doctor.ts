/** `flotilla doctor`: asks every broker what is wrong, and says it once. */
import type { Command } from 'commander';
import { type Problem, problemsOf } from '../client/examine-cluster.ts';
import type { KafkaClient } from '../client/kafka-client.ts';
import { metadataApi } from '../kafka-protocol/messages/metadata.ts';
import { addConnectionOptions, type ConnectionOptions, withClient } from './connection-options.ts';
import { print, style } from './terminal.ts';

const COLORS = { critical: 'red', warning: 'yellow', notice: 'cyan' } as const;
const SEVERITIES = Object.keys(COLORS);

export function addDoctorCommand(program: Command): void {
  addConnectionOptions(
    program
      .command('doctor')
      .description('says what is wrong with the cluster, what happens if nobody acts, and what mends it'),
  )
    .option('--json', 'as JSON', false)
    .action((options: ConnectionOptions & { json: boolean }) =>
      withClient(options, async (client) => {
        const { problems, brokers } = await examine(client);
        if (problems.some(({ severity }) => severity !== 'notice')) process.exitCode = 1;
        if (options.json) print(JSON.stringify({ brokers, problems }));
        else
          print(
            problems.length === 0
              ? `${brokers.length} brokers, and nothing is wrong`
              : problems.map(describe).join('\n\n'),
          );
      }),
    );
}

async function examine(client: KafkaClient): Promise<{ problems: readonly Problem[]; brokers: readonly number[] }> {
  const { brokers } = await client.ask({ api: metadataApi, body: { topics: [] } });
  const answers = await Promise.all(
    brokers.map(({ nodeId, host, port }) => askBroker(client, nodeId, `${host}:${port}`)),
  );
  const problems = new Map<string, Problem>();
  for (const problem of answers.flat()) {
    const key = `${problem.code} ${problem.problem}`;
    if (!problems.has(key)) problems.set(key, problem);
  }
  return {
    brokers: brokers.map(({ nodeId }) => nodeId).sort((a, b) => a - b),
    problems: [...problems.values()].sort(
      (some, other) => SEVERITIES.indexOf(some.severity) - SEVERITIES.indexOf(other.severity),
    ),
  };
}

async function askBroker(client: KafkaClient, id: number, address: string): Promise<readonly Problem[]> {
  try {
    return await problemsOf(client, id);
  } catch (error) {
    return [
      {
        code: 'no-answer',
        severity: 'critical',
        problem: `Broker ${id} (${address}) does not answer`,
        cause: error instanceof Error ? error.message : String(error),
        consequence: 'Clients that need it wait. The others take over what it leads once they miss it, too',
        remedy: 'Look at its log and its machine, and restart it',
      },
    ];
  }
}

function describe({ severity, problem, cause, consequence, remedy }: Problem): string {
  const line = (title: string, text: string): string => `  ${style('dim', title.padEnd(8))}  ${text}`;
  return [
    `${style(COLORS[severity], severity)}  ${style('bold', problem)}`,
    line('why', cause),
    line('if left', consequence),
    line('do', remedy),
  ].join('\n');
}
