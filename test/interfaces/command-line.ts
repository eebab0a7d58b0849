/** Lists the commands and options of the project's programs without running them. */
import { Command } from 'commander';

/** The program of cluster.sh parses its arguments on import, so this intercepts the parse. */
export async function clusterProgram(): Promise<Command> {
  const { parseAsync } = Command.prototype;
  const { exitCode } = process;
  let program: Command | undefined;
  Command.prototype.parseAsync = function stop(this: Command): never {
    program = this;
    throw new Error('Seen');
  };
  await import('../../scripts/cluster.ts').catch((error: unknown) => {
    if (program === undefined) throw error;
  });
  Command.prototype.parseAsync = parseAsync;
  process.exitCode = exitCode;
  return program!;
}

/** All commands below `parent`, with the words that call them. */
export function commandsOf(parent: Command): { readonly words: string[]; readonly command: Command }[] {
  return parent.commands.flatMap((command) =>
    [command.name(), ...command.aliases()].flatMap((name) => [
      { words: [name], command },
      ...commandsOf(command).map((inner) => ({ ...inner, words: [name, ...inner.words] })),
    ]),
  );
}

/** Arguments, flags, and the values of flags that have choices. */
export function wordsOf({ registeredArguments, options }: Command): string[] {
  return [
    ...registeredArguments.flatMap((argument) => [argument.name(), ...(argument.argChoices ?? [])]),
    ...options.flatMap(({ long, short, argChoices = [] }) => [
      ...[long, short].filter((flag) => flag !== undefined),
      ...argChoices.map((choice) => `${long} ${choice}`),
    ]),
  ];
}
