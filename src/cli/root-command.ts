import { Command, type ParseOptionsResult } from 'commander';
import { addConnectionOptions } from './connection-options.ts';

/** Accepts connection options before the command, as in `flotilla -b HOST topics list`, by moving them after it. */
export class RootCommand extends Command {
  override parseOptions(args: string[]): ParseOptionsResult {
    const flags = addConnectionOptions(new Command()).options.flatMap(({ long, short }) => [long, short]);
    const rest = [...args];
    const names: string[] = [];
    const moved: string[] = [];
    let command: Command = this;
    while (command.commands.length > 0 && rest.length > 0) {
      const word = rest[0]!;
      const flag = /^(--[^=]+|-\w)/.exec(word)?.[0];
      if (flag !== undefined && flags.includes(flag)) {
        moved.push(...rest.splice(0, flag === word ? 2 : 1));
        continue;
      }
      const next = command.commands.find((each) => [each.name(), ...each.aliases()].includes(word));
      if (next === undefined) break;
      names.push(rest.shift()!);
      command = next;
    }
    // Without a complete command, help or an error about the command follows, and the options would only obscure it.
    return super.parseOptions([...names, ...(command.commands.length === 0 ? moved : []), ...rest]);
  }
}
