import { describe, expect, test } from 'vitest';
import { parseCommandLine } from './command-line.ts';

describe('parseCommandLine()', () => {
  test.each([
    [['b.properties'], { kind: 'run', path: 'b.properties' }],
    [['--check', 'b.properties'], { kind: 'check', path: 'b.properties' }],
    [['b.properties', '--check'], { kind: 'check', path: 'b.properties' }],
    [['--', '--check'], { kind: 'run', path: '--check' }],
    [['--ready', 'container'], { kind: 'ready', path: 'container' }],
    [['--ready', '--check', 'b'], { kind: 'refused', reason: 'Only one of --check and --ready is allowed' }],
    [['--help'], { kind: 'help' }],
    [['-h'], { kind: 'help' }],
    [['--version'], { kind: 'version' }],
    [[], { kind: 'refused', reason: 'The properties file is missing' }],
    [['--check'], { kind: 'refused', reason: 'The properties file is missing' }],
    [['a', 'b'], { kind: 'refused', reason: 'Only one properties file is allowed' }],
  ])('%j', (args, command) => expect(parseCommandLine(args)).toEqual(command));

  test('names an unknown option', () => {
    expect(parseCommandLine(['--chek', 'a'])).toMatchObject({
      kind: 'refused',
      reason: expect.stringContaining('--chek'),
    });
  });
});
