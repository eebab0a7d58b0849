/** The commands of cluster.sh, which runs brokers as local processes. A failure prints why and exits non-zero. */
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { Command, CommanderError } from 'commander';
import { printError, progress } from '../src/cli/terminal.ts';
import { makeCerts } from './cluster/certs.ts';
import { ClusterError } from './cluster/cluster-error.ts';
import { parseId, parseNodes, parseProperties, REPOSITORY } from './cluster/cluster-files.ts';
import { kill, pause, restart, resume, start, stop, wipe } from './cluster/lifecycle.ts';
import { logs } from './cluster/logs.ts';
import { scrub } from './cluster/scrub.ts';
import { status } from './cluster/status.ts';

const program = new Command('cluster.sh')
  .description('Runs a Flotilla cluster on this machine.')
  .addHelpText(
    'after',
    `
Environment:
  FLOTILLA_DIR   data, logs and pids (default: .flotilla in a clone, else ~/.local/share/flotilla)
  FLOTILLA_PORT  broker N has Kafka on PORT+N-1, Raft 100 above, HTTP 200 above (default: 9092);
                 the console has PORT+299, or a free port if that is taken`,
  )
  .showHelpAfterError('(./cluster.sh help shows the commands)')
  .exitOverride();

const ids = (texts: readonly string[]): number[] => [...new Set(texts.map(parseId))];

program
  .command('start')
  .description('start the cluster, keeping any data, and wait until every broker is ready')
  .argument('[KEY=VALUE...]', "properties for each broker's file")
  .option('--nodes <N>', 'number of brokers, 1 to 100 (default: 3); later starts can add some')
  .option('--keep-level', 'do not raise the feature level, so that the previous version can still open the data', false)
  .option('--secure', 'require TLS and authentication; creates certificates, an admin and a user', false)
  .option('--no-console', 'do not start the web console')
  .action((properties: string[], options: { nodes?: string; keepLevel: boolean; secure: boolean; console: boolean }) =>
    start({
      nodes: options.nodes === undefined ? undefined : parseNodes(options.nodes),
      properties: parseProperties(properties),
      keepsLevel: options.keepLevel,
      secure: options.secure,
      hasConsole: options.console,
    }),
  );
program
  .command('kill')
  .description('kill brokers (SIGKILL)')
  .argument('<N...>', 'broker ids')
  .action((texts: string[]) => kill(ids(texts)));
program
  .command('pause')
  .description('freeze brokers (SIGSTOP)')
  .argument('<N...>', 'broker ids')
  .action((texts: string[]) => pause(ids(texts)));
program
  .command('resume')
  .description('resume paused brokers (SIGCONT)')
  .argument('<N...>', 'broker ids')
  .action((texts: string[]) => resume(ids(texts)));
program
  .command('restart')
  .description('restart a broker with its data, and wait until it is ready')
  .argument('<N>', 'broker id')
  .action((text: string) => restart(parseId(text)));
program
  .command('stop')
  .description('stop brokers gracefully (default: all)')
  .argument('[N...]', 'broker ids')
  .action((texts: string[]) => stop(ids(texts)));
program
  .command('status')
  .description('show the brokers')
  .option('--json', 'print JSON', false)
  .action((options: { json: boolean }) => status(options));
program
  .command('scrub')
  .description('verify all partition files and repair corruption; exits with 1 if any was found')
  .option('--json', 'print JSON', false)
  .action((options: { json: boolean }) => scrub(options));
program
  .command('logs')
  .description("follow a broker's log")
  .argument('<N>', 'broker id')
  .action((text: string) => logs(parseId(text)));
program.command('wipe').description('stop all brokers and delete all data').action(wipe);
program
  .command('certs')
  .description('create a test CA, and certificates for remote brokers and their clients')
  .argument('<HOSTS...>', 'comma-separated host names and addresses, one argument per broker')
  .option('--client <NAMES>', 'comma-separated users that get a certificate', 'client')
  .option('--out <DIRECTORY>', 'output directory', 'certs')
  .action((brokers: string[], { client, out }: { client: string; out: string }) => {
    process.stdout.write(makeCerts({ brokers, clients: client.split(','), directory: out }));
  });
program
  .command('demo')
  .description('show on a scratch cluster what survives when brokers are killed')
  .helpOption(false)
  .allowUnknownOption()
  .argument('[options...]')
  .action((_: string[], __: object, command: Command) => demo(command.args));

/** The demo is a program of its own: it drives cluster.sh like a user. */
function demo(args: readonly string[]): Promise<void> {
  // kafkajs sets a negative timeout, and adds a listener to a dead socket at each retry. Node warns about both.
  const quiet = ['TimeoutNegativeWarning', 'MaxListenersExceededWarning'].map((name) => `--disable-warning=${name}`);
  const child = spawn(process.execPath, [...quiet, join(REPOSITORY, 'dist', 'scripts', 'demo', 'demo.js'), ...args], {
    stdio: 'inherit',
  });
  // Ctrl-C reaches the child too; it cleans up and decides the exit code.
  process.on('SIGINT', () => {});
  return new Promise((resolve, reject) => {
    child.on('error', reject);
    child.on('exit', (code) => {
      process.exitCode = code ?? 1;
      resolve();
    });
  });
}

// Finish the command even if the reader closes the pipe early, as `| head` does.
process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  if (error.code !== 'EPIPE') throw error;
});

try {
  await program.parseAsync();
} catch (error) {
  progress('');
  if (error instanceof CommanderError) process.exitCode = error.exitCode;
  else {
    process.exitCode = 1;
    if (!(error instanceof ClusterError)) throw error;
    printError(`cluster.sh: ${error.message}`);
  }
}
