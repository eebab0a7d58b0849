import { expect, it } from 'vitest';
import { recordLine } from './record-line.ts';

it('safely displays control characters, binary keys and invalid timestamps', () => {
  const record = {
    offset: 7,
    timestamp: Number.MAX_SAFE_INTEGER,
    key: Buffer.from([0xff, 0x1b]),
    value: Buffer.from('a\n\u001b[2J\u009b'),
    headers: [
      { key: '\u0007', value: null },
      { key: 'reason', value: Buffer.from('a\u202eb\u2028') },
    ],
  };
  const cells = recordLine({ topic: 't', partition: 1 }, record, 3).split(/ {2,}/);
  expect(cells).toEqual(['(no time)', '1@7', '0xff1b', 'a\\n\\x1b[2J\\x9b', '\\x07=(null)', 'reason=a\\u202eb\\u2028']);
});
