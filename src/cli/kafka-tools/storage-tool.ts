/** A broker formats its own directory, so all that start scripts need of this tool is the first users. */
import type { Command } from 'commander';
import { noteFirstUsers } from '../../node/disk/note-first-users.ts';
import { nodeRandom } from '../../node/node-random.ts';
import { repeatable } from '../option-values.ts';
import { print } from '../terminal.ts';
import { ToolCommand } from './tool-command.ts';

export function storageTool(name: string): Command {
  const command = new ToolCommand(name, 'prepare the start of a broker');
  command
    .command('random-uuid')
    .description('print a random id')
    .action(() => print(Buffer.from(nodeRandom.bytes(16)).toString('base64url').replace(/^-/, 'A')));
  command
    .command('format')
    .description('note the first SCRAM users; the broker formats its directory when it starts')
    .option('-t, --cluster-id <ID>', 'the cluster generates its own id')
    .option('-c, --config <FILE>', 'the broker reads its configuration when it starts')
    .option('-g, --ignore-formatted', 'a directory with data is never changed')
    .option('-s, --standalone', 'the configuration names the voters')
    .option(
      '-S, --add-scram <USER>',
      'as in SCRAM-SHA-512=[name=admin,password=secret] (repeatable)',
      repeatable((text) => [text]),
    )
    .action(({ addScram }: { readonly addScram?: readonly string[] }) => {
      if (addScram !== undefined) noteFirstUsers(addScram);
      print('Flotilla formats its directory when it starts, and generates its own cluster id.');
    });
  return command;
}
