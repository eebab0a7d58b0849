import { isIP } from 'node:net';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { isWithin, parseAddress, parseAddressRange } from './ip-address.ts';

describe('parseAddress()', () => {
  test.each([
    ['::1', '0:0:0:0:0:0:0:1'],
    ['10.0.0.1', '::ffff:10.0.0.1'],
    ['10.0.0.1', '::FFFF:a00:1'],
    ['fe80::1', 'fe80::1%eth0'],
    ['2001:db8::8:800:200c:417a', '2001:0db8:0:0:8:800:200C:417A'],
  ])('recognizes %s in another notation', (one, other) => {
    expect(parseAddress(one)).toBe(parseAddress(other));
    expect(parseAddress(one)).toBeDefined();
  });

  test('accepts exactly the addresses that Node accepts', async () => {
    const likely = fc.string({ unit: fc.constantFrom('0', '1', 'f', ':', '::', '.', '255', '256', '10.0.0.1') });
    const any = fc.oneof(fc.ipV4(), fc.ipV6(), likely);
    await fc.assert(
      fc.property(any, (text) => {
        expect(parseAddress(text) !== undefined).toBe(isIP(text) !== 0);
      }),
      { numRuns: 2000 },
    );
  });
});

describe('parseAddressRange()', () => {
  test.each([
    ['10.0.0.0/8', '10.255.0.1', true],
    ['10.0.0.0/8', '11.0.0.1', false],
    ['10.1.2.3/8', '::ffff:10.0.0.1', true],
    ['0.0.0.0/0', '9.9.9.9', true],
    ['0.0.0.0/0', '::1', false],
    ['::/0', '::1', true],
    ['fd00::/8', 'fdff::1', true],
    ['::1', '::1', true],
    ['::10.0.0.1', '10.0.0.1', false],
  ])('%s contains %s: %s', (range, address, expected) => {
    expect(isWithin(parseAddress(address)!, parseAddressRange(range)!)).toBe(expected);
  });

  test.each(['', 'localhost', '10.0.0.0/33', '::/129', '10.0.0.0/', '10.0.0/8', '/8', '10.0.0.1/8/9'])(
    'refuses "%s"',
    (text) => expect(parseAddressRange(text)).toBeUndefined(),
  );
});
