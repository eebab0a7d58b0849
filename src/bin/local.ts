/** The bundle behind `flotilla local` and cluster.sh. */
import './require-node.ts';
import { Command } from 'commander';
import { addLocalSubcommands } from '../cli/run/local.ts';
import { LOCAL_ACTIONS } from '../local/local-actions.ts';
import { runProgram } from './run-program.ts';

export { LOCAL_ACTIONS };

export function createClusterSh(): Command {
  const program = new Command('cluster.sh')
    .description('Runs a Flotilla cluster on this machine.')
    .showHelpAfterError('(./cluster.sh help shows the commands)')
    .exitOverride();
  addLocalSubcommands(program, () => LOCAL_ACTIONS);
  return program;
}

export function runClusterSh(): void {
  runProgram(createClusterSh());
}
