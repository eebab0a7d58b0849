/** The broker's side of a command. */

import { messageOf } from '../std/message-of.ts';
import type { AdminCommand } from './command.ts';
import { CommandRefusal } from './command-refusal.ts';
import type { OptionShape, OptionsOf } from './options.ts';
import { parseOptions } from './options.ts';

export type CommandAnswer =
  { readonly kind: 'done'; readonly result: object } | { readonly kind: 'refused'; readonly message: string };

export interface ServeRules {
  /** False sends the client to another broker. */
  isHere?(topic: string): boolean;
  /**
   * The command works on buckets or catalogs, so any error goes to the client. Otherwise only a {@link CommandRefusal}
   * does, and any other error is a broken invariant that stops the broker.
   */
  readonly reportsAllErrors?: boolean;
}

export interface ServedCommand extends Pick<ServeRules, 'isHere'> {
  readonly command: AdminCommand;
  run(json: string, topic: string): Promise<CommandAnswer>;
}

export function serve<Shape extends OptionShape, Result extends object>(
  command: AdminCommand<Shape, Result>,
  run: (options: OptionsOf<Shape>, topic: string) => NoInfer<Result> | Promise<NoInfer<Result>>,
  { reportsAllErrors = false, ...place }: ServeRules = {},
): ServedCommand {
  return {
    command,
    ...place,
    async run(json, topic) {
      try {
        return { kind: 'done', result: await run(parseOptions(command.options, json), topic) };
      } catch (error) {
        if (reportsAllErrors || error instanceof CommandRefusal) return { kind: 'refused', message: messageOf(error) };
        throw error;
      }
    },
  };
}

/** For a capability that is off. The message says which property turns it on. */
export function refuseAll(commands: Readonly<Record<string, AdminCommand>>, message: string): ServedCommand[] {
  return Object.values(commands).map((command) => ({ command, run: async () => ({ kind: 'refused', message }) }));
}
