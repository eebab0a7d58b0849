/** `flotilla profiles`: names for clusters. None is a default, so a command without a profile stays local. */
import { resolve } from 'node:path';
import type { Command } from 'commander';
import { type Profile, ProfileStore } from '../../node/profile-store.ts';
import { readClientProperties } from '../client-properties.ts';
import { parseEndpoints, serversOfProfile } from '../connection-options.ts';
import { type Column, print, show } from '../terminal.ts';

const COLUMNS: readonly Column<Profile & { readonly profile: string }>[] = [
  { title: 'PROFILE', text: ({ profile }) => profile },
  { title: 'BOOTSTRAP SERVERS', text: ({ bootstrapServer }) => bootstrapServer ?? '(in the client file)' },
  { title: 'CLIENT FILE', text: ({ commandConfig }) => commandConfig ?? '-' },
];

export function addProfileCommands(program: Command): void {
  const profiles = program.command('profiles').description('name clusters, for use with --profile');
  profiles
    .command('set')
    .description('create or replace a profile')
    .argument('<PROFILE>')
    .option('-b, --bootstrap-server <SERVERS>', "the cluster's brokers, as HOST:PORT,...", checkedServers)
    .option('--command-config <FILE>', 'Kafka client properties; only the path is saved', (path) => resolve(path))
    .action((name: string, profile: Profile) => {
      if (profile.commandConfig !== undefined) readClientProperties(profile.commandConfig);
      serversOfProfile(name, profile);
      new ProfileStore(process.env).write(name, profile);
      print(`Saved profile ${name}. Use it with --profile ${name} or FLOTILLA_PROFILE=${name}`);
    });
  profiles
    .command('list')
    .description('list the profiles')
    .option('--json', 'print JSON', false)
    .action((options: { json: boolean }) => {
      const store = new ProfileStore(process.env);
      const rows = store.names().map((profile) => ({ profile, ...store.read(profile) }));
      show(options, rows, COLUMNS);
    });
  profiles
    .command('delete')
    .description('delete a profile; its cluster and client file are not touched')
    .argument('<PROFILE>')
    .action((name: string) => {
      new ProfileStore(process.env).delete(name);
      print(`Deleted profile ${name}`);
    });
}

function checkedServers(text: string): string {
  parseEndpoints(text);
  return text;
}
