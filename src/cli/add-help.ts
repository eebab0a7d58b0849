import { type Command, Help, type HelpConfiguration } from 'commander';
import { CONNECTION_HEADING } from './connection-options.ts';
import { EXAMPLES, FIRST_EXAMPLES } from './examples.ts';

const LAYOUT: HelpConfiguration = {
  minWidthToWrap: 30,
  optionDescription: (option) => new Help().optionDescription(option).replace(/ \(default: (false|\[\])\)$/, ''),
  /** A command's own options come first. */
  groupItems(...args) {
    const groups = [...new Help().groupItems(...args)];
    return new Map(groups.sort(([a], [b]) => Number(a === CONNECTION_HEADING) - Number(b === CONNECTION_HEADING)));
  },
};

/** Gives a command and all below it their examples, and makes usage errors point to the command's own help. */
export function addHelp(command: Command, path: string = command.name()): void {
  const subject = command.commands.length > 0 ? 'the commands' : 'the options and examples';
  command.configureHelp(LAYOUT);
  command.showHelpAfterError(`(${path} --help shows ${subject})`).addHelpText('after', () => {
    const examples = command.parent === null ? FIRST_EXAMPLES : examplesOf(command, path);
    return examples.length === 0 ? '' : ['\nExamples:', ...examples].join('\n  ');
  });
  for (const each of command.commands) addHelp(each, `${path} ${each.name()}`);
}

function examplesOf({ commands }: Command, path: string): string[] {
  if (commands.length === 0) return EXAMPLES.filter((example) => `${example} `.includes(`${path} `));
  return commands.flatMap((each) => examplesOf(each, `${path} ${each.name()}`).slice(0, 1));
}
