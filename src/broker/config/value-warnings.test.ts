import { expect, it } from 'vitest';
import { parseBrokerConfig } from './parse-broker-config.ts';

function warningsOf(path: string): string[] {
  return parseBrokerConfig(`node.id=1\nlog.dirs = ${path}\ncontroller.quorum.voters=1@127.0.0.1:9192`).warnings;
}

it.each([
  ['data # comment', 'Put a comment on its own line'],
  ['data\t#comment', 'Put a comment on its own line'],
  ['C:\\temp\\new', 'forward slashes'],
  ['C:\\Data', 'forward slashes'],
])('warns of log.dirs=%s without quoting it', (path, fix) => {
  expect(warningsOf(path)).toEqual([expect.stringMatching(`^Property log.dirs contains .*${fix}`)]);
});

it.each(['data#1', 'data \\#1', 'C:/temp/new', 'C\\:\\\\temp\\\\new', 'my\\ d\\u00e4ta', '/var/\\\r\n  data'])(
  'accepts log.dirs=%j',
  (path) => expect(warningsOf(path)).toEqual([]),
);
