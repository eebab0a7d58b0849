/** Lists the commands and options of the project's programs without running them. */
import type { Command } from 'commander';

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
