import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Command } from 'commander';
import { expect, onTestFinished, test, vi } from 'vitest';
import { EXAMPLES, FIRST_EXAMPLES } from './examples.ts';
import { createProgram } from './program.ts';
import { completeWords } from './setup/complete-words.ts';

const below = (command: Command): Command[] => [command, ...command.commands.flatMap(below)];
const pathOf = (command: Command): string => `${command.parent ? `${pathOf(command.parent)} ` : ''}${command.name()}`;
const newProgram = (): Command => createProgram(() => {});

/** Returns the command that the line would run. Throws all that a usage error prints. */
function parse(line: string): Command {
  const words = [...line.replace(/^(.* \| )?flotilla /, '').matchAll(/'([^']*)'|\S+/g)].map(
    ([word, quoted]) => quoted ?? word,
  );
  const [program, called, errors] = [newProgram(), [] as Command[], [] as string[]];
  for (const command of below(program)) {
    command.configureOutput({ writeErr: (text) => errors.push(text) });
    if (command.commands.length === 0) command.action(() => void called.push(command));
  }
  try {
    program.parse(words, { from: 'user' });
  } catch (error) {
    throw errors.length > 0 ? new Error(errors.join('')) : error;
  }
  return called[0]!;
}

function profiles(...args: readonly string[]): string {
  const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  try {
    newProgram().parse(['profiles', ...args], { from: 'user' });
    return write.mock.calls.join('');
  } finally {
    write.mockRestore();
  }
}

function withStagingProfile(): string {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-profiles-'));
  vi.stubEnv('XDG_CONFIG_HOME', directory);
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(directory, { recursive: true });
  });
  profiles('set', 'staging', '-b', 'staging:1');
  return directory;
}

test('the help lists every command under a task', () => {
  expect(newProgram().helpInformation()).not.toContain('Commands:');
});

test("every example parses, and every command's help has one that calls it", () => {
  withStagingProfile();
  const called = new Map([...FIRST_EXAMPLES, ...EXAMPLES].map((example) => [example, pathOf(parse(example))]));
  for (const command of below(newProgram())) {
    const path = pathOf(command);
    if (path === 'flotilla __complete') continue;
    let help = '';
    command.configureOutput({ writeOut: (text) => (help += text) }).outputHelp();
    expect(help, path).toContain('\nExamples:\n');
    for (const line of help.split('Examples:')[1]!.trim().split('\n')) expect(called.get(line.trim())).toContain(path);
  }
});

test.each([
  ['topics create', 'flotilla topics create --help'],
  ['-b a topics lst', /unknown command 'lst'.*flotilla topics --help/s],
  ['produce t --key-column id', /requires --input csv.*flotilla produce --help/s],
  ['consume t --group g --key a', /cannot be used with.*flotilla consume --help/s],
  ['restore --as-of 01.12.2026', 'Expected a time'],
  ['groups reset-offsets g --topic t --to-datetime 1', 'Expected a time'],
])('rejects %s', (line, message) => expect(() => parse(line)).toThrow(message));

test.each([
  '-b a:1 topics list',
  'topics -ba:1 list',
  '--timeout 1 --bootstrap-server=a:1 doctor',
  '-b b produce t --key -b -b a:1',
])('finds the servers in %s', (line) => expect(parse(line).opts().bootstrapServer).toEqual([{ host: 'a', port: 1 }]));

test('a profile is never mixed with the servers or credentials of another cluster', async () => {
  const file = join(withStagingProfile(), 'client.properties');
  const target = (line: string): unknown[] => {
    const { bootstrapServer, commandConfig } = parse(`${line} doctor`).opts();
    return [bootstrapServer[0].host, commandConfig];
  };
  vi.stubEnv('FLOTILLA_PROFILE', 'live');
  writeFileSync(file, 'client.id=a');
  expect(() => profiles('set', 'live', '--command-config', file)).toThrow('needs -b');
  expect(() => target(`--command-config '${file}'`)).toThrow('conflicts');
  writeFileSync(file, 'bootstrap.servers=live:1');
  profiles('set', 'live', '--command-config', file);
  expect(target('')).toEqual(['live', file]);
  expect(target('-b other')).toEqual(['other', undefined]);
  expect(() => target('--profile live -b other')).toThrow('cannot be combined');
  vi.stubEnv('FLOTILLA_COMMAND_CONFIG', file);
  expect(() => target('')).toThrow('conflicts');
  expect(target('--profile staging')).toEqual(['staging', undefined]);
  expect(await completeWords(newProgram(), ['--profile', 'st'])).toEqual([{ word: 'staging' }]);
  profiles('delete', 'live');
  expect(JSON.parse(profiles('list', '--json'))).toEqual([{ profile: 'staging', bootstrapServer: 'staging:1' }]);
  expect(() => target('--profile live')).toThrow('Profile live does not exist. Profiles: staging');
  expect(() => target('--profile a/b')).toThrow('not a profile name');
});
