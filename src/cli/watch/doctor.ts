/** `flotilla doctor`: collects the findings of all brokers and prints each once. */
import type { Command } from 'commander';
import type { Finding } from '../../admin-api/finding.ts';
import { diagnoseCluster } from '../../client/operations/diagnose-cluster.ts';
import { mergeAlike } from '../../client/operations/merge-findings.ts';
import { counted } from '../../std/counted.ts';
import { addConnectionOptions, type ConnectionOptions, withClient } from '../connection-options.ts';
import { print, printable, style } from '../terminal.ts';

const COLORS = { critical: 'red', warning: 'yellow', notice: 'cyan' } as const;

export function addDoctorCommand(program: Command): void {
  addConnectionOptions(program.command('doctor').description('diagnose the cluster and suggest fixes'))
    .option('--json', 'print JSON', false)
    .action((options: ConnectionOptions & { json: boolean }) =>
      withClient(options, async (client) => {
        const { problems, brokers } = await diagnoseCluster(client);
        if (problems.some(({ severity }) => severity !== 'notice')) process.exitCode = 1;
        if (options.json) print(JSON.stringify({ brokers, problems }));
        else
          print(
            problems.length === 0
              ? `${counted(brokers.length, 'broker')}, no problems found`
              : mergeAlike(problems).map(describe).join('\n\n'),
          );
      }),
    );
}

function describe({ severity, problem, cause, consequence, remedy }: Finding): string {
  const line = (title: string, text: string): string => `  ${style('dim', title.padEnd(8))}  ${printable(text)}`;
  return [
    `${style(COLORS[severity], severity)}  ${style('bold', printable(problem))}`,
    line('why', cause),
    line('if left', consequence),
    line('do', remedy),
  ].join('\n');
}
