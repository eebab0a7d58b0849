/** Completions for the last word of a command line, from the command definitions or from the cluster. */

import { type Argument, Command, type Option } from 'commander';
import { listGroups } from '../../client/admin/groups.ts';
import { describeConfigs } from '../../client/configs.ts';
import type { KafkaClient } from '../../client/kafka-client.ts';
import { ProfileStore } from '../../node/profile-store.ts';
import { addConnectionOptions, type ConnectionOptions, withClient } from '../connection-options.ts';

export interface Candidate {
  readonly word: string;
  readonly description?: string;
}

interface Typed {
  command: Command;
  readonly operands: string[];
  /** Keyed by placeholder, such as TOPIC. */
  readonly values: Map<string, string>;
  /** The option whose value comes next. */
  option?: Option | undefined;
}

/** Short, because the shell blocks until completion returns. */
const TIMEOUT_SECONDS = 1;

/** Keyed by placeholder. */
const FROM_CLUSTER: Readonly<Record<string, (client: KafkaClient, typed: Typed) => Promise<string[]>>> = {
  TOPIC: async (client) => (await client.metadata(null)).topics.flatMap((each) => (each.isInternal ? [] : each.name!)),
  GROUP: async (client) => (await listGroups(client, () => undefined)).map(({ group }) => group),
  BROKER: brokerIds,
  KEY: async (client, typed) => (await configsOf(client, typed)).map(({ name }) => name),
  'KEY=VALUE': async (client, typed) =>
    (await configsOf(client, typed)).flatMap(({ name, isReadOnly }) => (isReadOnly ? [] : `${name}=`)),
};

export async function completeWords(program: Command, words: readonly string[]): Promise<Candidate[] | 'files'> {
  const last = words.at(-1) ?? '';
  const before = words.flatMap((word) => /^(--[^=]+)=(.*)$/.exec(word)?.slice(1) ?? word);
  const current = before.pop() ?? '';
  const candidates = await candidatesAfter(program, before, current);
  if (candidates === 'files') return candidates;
  const flag = last.slice(0, last.length - current.length);
  return candidates
    .filter(({ word }) => word.startsWith(current) && !/\p{Cc}/u.test(word))
    .map((candidate) => ({ ...candidate, word: flag + candidate.word }));
}

async function candidatesAfter(program: Command, before: string[], current: string): Promise<Candidate[] | 'files'> {
  const typed = follow(program, before);
  const { command } = typed;
  const help = command.createHelp();
  const slot = typed.option ?? (current.startsWith('-') ? undefined : nextArgument(typed));
  if (slot === undefined) {
    return command.commands.length > 0 && !current.startsWith('-')
      ? help.visibleCommands(command).map((each) => ({ word: each.name(), description: each.description() }))
      : help.visibleOptions(command).map(({ long, flags, description }) => ({ word: long ?? flags, description }));
  }
  const placeholder = placeholderOf(slot);
  if (placeholder === 'FILE') return 'files';
  if (placeholder === 'PROFILE') return new ProfileStore(process.env).names().map((word) => ({ word }));
  const choices = placeholder === 'POSITION' ? ['earliest', 'latest'] : slot.argChoices;
  return (choices ?? (await askCluster(placeholder, typed, before).catch(() => []))).map((word) => ({ word }));
}

function follow(program: Command, words: readonly string[]): Typed {
  const typed: Typed = { command: program, operands: [], values: new Map() };
  for (const word of words) {
    const { command, option } = typed;
    const subcommand = command.commands.find((each) => each.name() === word);
    if (option !== undefined) {
      typed.values.set(placeholderOf(option), word);
      typed.option = undefined;
    } else if (word.startsWith('-')) {
      const { options } = command.commands.length > 0 ? addConnectionOptions(new Command()) : command;
      typed.option = options.find(({ long, short, required }) => required && (word === long || word === short));
    } else if (subcommand !== undefined) typed.command = subcommand;
    else {
      typed.values.set(nextArgument(typed)?.name() ?? '', word);
      typed.operands.push(word);
    }
  }
  return typed;
}

function nextArgument({ command: { registeredArguments }, operands }: Typed): Argument | undefined {
  return registeredArguments[operands.length] ?? registeredArguments.find(({ variadic }) => variadic);
}

/** `--topic <NAME>` takes a TOPIC too. */
function placeholderOf(slot: Argument | Option): string {
  const placeholder = 'flags' in slot ? /<([A-Z=]+)/.exec(slot.flags)?.[1] : undefined;
  return placeholder === undefined || placeholder === 'NAME' ? slot.name().toUpperCase() : placeholder;
}

/** Queries the cluster that the typed command would connect to. */
async function askCluster(placeholder: string, typed: Typed, words: string[]): Promise<string[]> {
  const ask = FROM_CLUSTER[placeholder];
  if (ask === undefined) return [];
  const parser = addConnectionOptions(new Command()).helpOption(false).allowUnknownOption().allowExcessArguments();
  // The hooks that read a profile or a client file run only before an action.
  parser.action(() => {});
  const options = parser.exitOverride().parse(words, { from: 'user' }).opts<ConnectionOptions>();
  return (
    await withClient({ ...options, timeout: TIMEOUT_SECONDS, isQuiet: true }, (client) => ask(client, typed))
  ).sort();
}

async function brokerIds(client: KafkaClient): Promise<string[]> {
  return (await client.metadata([])).brokers.map(({ nodeId }) => `${nodeId}`);
}

async function configsOf(client: KafkaClient, { values }: Typed) {
  const topic = values.get('TOPIC');
  if (topic !== undefined) return describeConfigs(client, { kind: 'topic', name: topic });
  return describeConfigs(client, { kind: 'broker', name: values.get('BROKER') ?? (await brokerIds(client))[0]! });
}
