import { describe, expect, it } from 'vitest';
import { compileClientPattern } from './client-pattern.ts';

function matching(source: string, names: readonly string[]): string[] {
  const matches = compileClientPattern(source);
  if (typeof matches === 'string') throw new Error(matches);
  return names.filter(matches);
}

describe('compileClientPattern', () => {
  it.each([
    ['orders', ['orders']],
    ['orders.*', ['orders', 'orders-eu']],
    ['^orders*', ['orders']],
    ['orders|orders-eu', ['orders', 'orders-eu']],
    ['(?i)[[:alpha:]]+', ['orders', 'ORDERS']],
    ['\\pL{1,200}-eu', ['orders-eu']],
    ['\\Qa{\\E|a\\{+|a[{]*', ['a{']],
    ['', []],
  ])('matches whole names with %j', (source, expected) => {
    expect(matching(source, ['orders', 'orders-eu', 'old-orders', 'ORDERS', 'a{'])).toEqual(expected);
  });

  it('takes linear time where a backtracking engine would never finish', () => {
    expect(matching('(a+)+b', ['a'.repeat(249)])).toEqual([]);
  });

  it('allows only small patterns for very long names', () => {
    expect(compileClientPattern('(a?){100}.*', 32_767)).toContain('more than 37 instructions');
    expect(compileClientPattern('billing-.*', 32_767)).toBeTypeOf('function');
  });

  it.each([
    ['(', 'missing closing )'],
    ['(?=a)', 'unsupported Perl syntax'],
    ['(a)\\1', 'invalid escape'],
    ['a{*', 'write \\{'],
    ['{{2}', 'write \\{'],
    ['a'.repeat(1001), 'the limit is 1000'],
    [`(${'.'.repeat(990)}){1000}`, '5000 instructions'],
    ['(a?b?c?){1000}', '5000 instructions'],
    [`(?i)${'[B-\\x{1E942}]'.repeat(70)}`, 'Unicode classes'],
  ])('names the reason for invalid pattern %#', (source, reason) => {
    expect(compileClientPattern(source)).toContain(reason);
  });
});
