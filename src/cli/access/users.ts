/**
 * `flotilla users`: SCRAM users. Passwords come from a prompt or a file, because arguments are visible in the process
 * list.
 */

import type { Command } from 'commander';
import { findUsers, type User } from '../../client/admin/find-users.ts';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { RequestError } from '../../client/request-error.ts';
import { ErrorCode } from '../../kafka-protocol/error-codes.ts';
import { SCRAM_MECHANISMS, type ScramMechanism } from '../../kafka-protocol/sasl/scram-keys.ts';
import { readTextFile } from '../../node/disk/read-text-file.ts';
import { confirmDeletion, type DeletionOptions, YES_OPTION } from '../confirm-deletion.ts';
import { addConnectionOptions, type ConnectionOptions, withClient } from '../connection-options.ts';
import { oneMechanism, wholeNumber } from '../option-values.ts';
import { askSecret, type Column, print, show } from '../terminal.ts';
import { alterUsers, credentialOf, ITERATIONS_DEFAULT } from './scram-credentials.ts';

const COLUMNS: readonly Column<User>[] = [
  { title: 'USER', text: ({ user }) => user },
  { title: 'MECHANISM', text: ({ mechanism }) => mechanism },
  { title: 'ITERATIONS', align: 'right', text: ({ iterations }) => `${iterations}` },
];

interface PasswordOptions {
  readonly mechanism?: ScramMechanism;
  readonly iterations: number;
  readonly passwordFile?: string;
}

export function addUserCommands(program: Command): void {
  const users = program.command('users').description('manage SCRAM users');
  addConnectionOptions(users.command('list').description('list users and their mechanisms'))
    .option('--json', 'print JSON', false)
    .action((options: ConnectionOptions & { json: boolean }) =>
      withClient(options, async (client) => show(options, await findUsers(client), COLUMNS)),
    );
  addPasswordOptions(users.command('create').description('create a user; prompts for the password')).action(
    (name: string, options: ConnectionOptions & PasswordOptions) =>
      withClient(options, async (client) => {
        const known = await findUsers(client, name);
        if (known.length > 0)
          throw new Error(`User ${name} already exists. To change the password, use flotilla users alter`);
        await setPassword(client, name, { ...options, mechanisms: [options.mechanism ?? SCRAM_MECHANISMS.at(-1)!] });
        print(`Created user ${name}`);
      }),
  );
  addPasswordOptions(
    users.command('alter').description("change a user's password; existing connections stay open"),
  ).action((name: string, options: ConnectionOptions & PasswordOptions) =>
    withClient(options, async (client) => {
      const known = await findUsers(client, name);
      if (known.length === 0) throw new RequestError(`User ${name}`, ErrorCode.RESOURCE_NOT_FOUND);
      const own = SCRAM_MECHANISMS.filter((each) => known.some(({ mechanism }) => mechanism === each.name));
      const mechanisms = options.mechanism === undefined ? own : [options.mechanism];
      await setPassword(client, name, { ...options, mechanisms });
      print(`Changed the password of ${name}`);
    }),
  );
  addConnectionOptions(users.command('delete').description('delete users and close their connections'))
    .argument('<USER...>')
    .option(...YES_OPTION)
    .action((names: readonly string[], options: DeletionOptions) =>
      withClient(options, async (client) => {
        await confirmDeletion(names.join(', '), options);
        const known = (await Promise.all(names.map((name) => findUsers(client, name)))).flat();
        const stranger = names.find((name) => !known.some(({ user }) => user === name));
        if (stranger !== undefined) throw new RequestError(`User ${stranger}`, ErrorCode.RESOURCE_NOT_FOUND);
        for (const [mechanism, credentials] of Map.groupBy(known, ({ mechanism }) => codeOf(mechanism))) {
          await alterUsers(client, {
            deletions: credentials.map(({ user }) => ({ name: user, mechanism })),
            upsertions: [],
          });
        }
        print(`Deleted ${names.join(', ')}`);
      }),
    );
}

function addPasswordOptions(command: Command): Command {
  return addConnectionOptions(command)
    .argument('<USER>')
    .option(
      '--mechanism <NAME>',
      'SCRAM-SHA-256 or SCRAM-SHA-512 (default: the latter for a new user, else all that the user has)',
      oneMechanism,
    )
    .option(
      '--iterations <N>',
      'hash iterations; more make both password guessing and authentication slower',
      wholeNumber(1),
      ITERATIONS_DEFAULT,
    )
    .option('--password-file <FILE>', 'read the password from the first line of this file instead of prompting');
}

async function setPassword(
  client: KafkaClient,
  name: string,
  options: PasswordOptions & { readonly mechanisms: readonly ScramMechanism[] },
): Promise<void> {
  const { mechanisms, iterations, passwordFile } = options;
  const password = passwordFile === undefined ? await askPassword(name) : readPassword(passwordFile);
  const upsertions = mechanisms.map((mechanism) => credentialOf(name, mechanism, password, iterations));
  for (const upsertion of upsertions) await alterUsers(client, { deletions: [], upsertions: [upsertion] });
}

async function askPassword(name: string): Promise<string> {
  const password = await askSecret(`Password for ${name}: `);
  if (password === '') throw new Error('The password is empty');
  if ((await askSecret('Again: ')) !== password) throw new Error('The passwords do not match');
  return password;
}

function readPassword(path: string): string {
  const [password = ''] = readTextFile(path).split(/[\r\n]/, 1);
  if (password === '') throw new Error(`The first line of ${path} has no password`);
  return password;
}

function codeOf(name: string): number {
  return SCRAM_MECHANISMS.find((each) => each.name === name)!.code;
}
