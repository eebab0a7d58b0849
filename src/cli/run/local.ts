/** `flotilla local`. Its actions are a separate bundle, so that other commands do not load them. */
import { createRequire } from 'node:module';
import type { Command } from 'commander';

interface StartOptions {
  readonly nodes?: string;
  readonly keepLevel: boolean;
  readonly secure: boolean;
  readonly console: boolean;
}

interface CertsOptions {
  readonly client: string;
  readonly out: string;
}

/** The arguments are as the user typed them. */
export interface LocalActions {
  start(properties: readonly string[], options: StartOptions): Promise<void>;
  kill(ids: readonly string[]): Promise<void>;
  pause(ids: readonly string[]): void;
  resume(ids: readonly string[]): void;
  restart(id: string): Promise<void>;
  stop(ids: readonly string[]): Promise<void>;
  status(options: { json: boolean }): Promise<void>;
  scrub(options: { json: boolean }): Promise<void>;
  logs(id: string): Promise<void>;
  wipe(): Promise<void>;
  certs(brokers: readonly string[], options: CertsOptions): Promise<void>;
  demo(): Promise<void>;
}

const ENVIRONMENT = `
Environment:
  FLOTILLA_DIR   data, logs and pids (default: .flotilla in a clone, else ~/.local/share/flotilla)
  FLOTILLA_PORT  broker N has Kafka on PORT+N-1, Raft 100 above, HTTP 200, schemas 250 (default: 9092);
                 the console has PORT+299, or a free port if that is taken`;

export function addLocalCommand(program: Command): void {
  const local = program.command('local').description('run a cluster on this machine');
  addLocalSubcommands(local, () => createRequire(import.meta.url)('./local.cjs').LOCAL_ACTIONS);
}

/** cluster.sh has the same commands. */
export function addLocalSubcommands(local: Command, load: () => LocalActions): void {
  local.addHelpText('after', ENVIRONMENT);
  local
    .command('start')
    .description('start the cluster, keeping any data, and wait until every broker is ready')
    .argument('[KEY=VALUE...]', "properties for each broker's file")
    .option('--nodes <N>', 'number of brokers, 1 to 100 (default: 3); later starts can add some')
    .option(
      '--keep-level',
      'do not raise the feature level, so that the previous version can still open the data',
      false,
    )
    .option('--secure', 'require TLS and authentication; creates certificates, an admin and a user', false)
    .option('--no-console', 'do not start the web console')
    .action((properties: string[], options: StartOptions) => load().start(properties, options));
  local
    .command('kill')
    .description('kill brokers (SIGKILL)')
    .argument('<N...>', 'broker ids')
    .action((ids: string[]) => load().kill(ids));
  local
    .command('pause')
    .description('freeze brokers (SIGSTOP)')
    .argument('<N...>', 'broker ids')
    .action((ids: string[]) => load().pause(ids));
  local
    .command('resume')
    .description('resume paused brokers (SIGCONT)')
    .argument('<N...>', 'broker ids')
    .action((ids: string[]) => load().resume(ids));
  local
    .command('restart')
    .description('restart a broker with its data, and wait until it is ready')
    .argument('<N>', 'broker id')
    .action((id: string) => load().restart(id));
  local
    .command('stop')
    .description('stop brokers gracefully (default: all)')
    .argument('[N...]', 'broker ids')
    .action((ids: string[]) => load().stop(ids));
  local
    .command('status')
    .description('show the brokers')
    .option('--json', 'print JSON', false)
    .action((options: { json: boolean }) => load().status(options));
  local
    .command('scrub')
    .description('verify all partition files and repair corruption; exits with 1 if any was found')
    .option('--json', 'print JSON', false)
    .action((options: { json: boolean }) => load().scrub(options));
  local
    .command('logs')
    .description("follow a broker's log")
    .argument('<N>', 'broker id')
    .action((id: string) => load().logs(id));
  local
    .command('wipe')
    .description('stop all brokers and delete all data')
    .action(() => load().wipe());
  local
    .command('certs')
    .description('create a test CA, and certificates for remote brokers and their clients')
    .argument('<HOSTS...>', 'comma-separated host names and addresses, one argument per broker')
    .option('--client <NAMES>', 'comma-separated users that get a certificate', 'client')
    .option('--out <DIRECTORY>', 'output directory', 'certs')
    .action((brokers: string[], options: CertsOptions) => load().certs(brokers, options));
  local
    .command('demo')
    .description('show on a scratch cluster what survives when brokers are killed')
    .allowUnknownOption()
    .argument('[options...]')
    .action(() => load().demo());
}
