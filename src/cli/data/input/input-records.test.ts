import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { type InputContext, type InputFormat, type InputRecord, inputRecords } from './input-records.ts';

type Case<Expected> = [name: string, input: string | Buffer, format: Partial<InputFormat>, expected: Expected];

/** Reads the input both in one chunk and byte by byte. */
async function read(
  input: string | Buffer,
  format: Partial<InputFormat>,
  onBinary?: InputContext['onBinary'],
): Promise<InputRecord[]> {
  const parse = async (chunks: Buffer[]): Promise<InputRecord[]> => {
    const context = { nowMs: () => 0, onBlank() {}, onBinary };
    return (
      await Readable.from(inputRecords(Readable.from(chunks), { input: 'lines', ...format }, context)).toArray()
    ).flat();
  };
  const bytes = Buffer.from(input);
  const records = await parse([bytes]);
  expect(await parse([...bytes].map((byte) => Buffer.of(byte)))).toEqual(records);
  return records;
}

const texts = (records: InputRecord[]): string[] => records.map(({ key, value }) => `${key ?? ''}=${value}`);
const utf16 = (text: string): Buffer => Buffer.from(text, 'utf16le');
const latin1 = (text: string): Buffer => Buffer.from(text, 'latin1');
const csv = { input: 'csv' } as const;

test.each<[string, (text: string) => string | Buffer, Partial<InputFormat>?]>([
  ['a byte order mark', (text) => `\uFEFF${text}`],
  ['the marks of joined files', (text) => text.replaceAll('\n', '\n\uFEFF')],
  ['UTF-16', (text) => utf16(`\uFEFF${text}`)],
  ['big-endian UTF-16', (text) => utf16(`\uFEFF${text}`).swap16()],
  ['UTF-16 without a mark', utf16, { encoding: 'utf-16le' }],
  ['Windows-1252', (text) => latin1(text.replace('€', '\x80')), { encoding: 'windows-1252' }],
  ['CRLF', (text) => text.replaceAll('\n', '\r\n')],
  ['blank lines', (text) => `\n${text.replaceAll('\n', '\n \t\n\n')}`],
  ['no final line end', (text) => text.trimEnd()],
  ['a title', (text) => `Report "1\n${text}`, { skipLines: 1 }],
])('every format reads a file with %s', async (_, save, options) => {
  const files: [string, Partial<InputFormat>][] = [
    ['ada:1 €\nzoë:2\n', { keySeparator: ':' }],
    ['{"key":"ada","value":"1 €"}\n{"key":"zoë","value":2}\n', { input: 'json' }],
    ['k,v\nada,1 €\nzoë,2\n', { ...csv, keyColumn: 'k', valueColumn: 'v' }],
  ];
  for (const [text, format] of files)
    expect(texts(await read(save(text), { ...format, ...options }))).toEqual(['ada=1 €', 'zoë=2']);
});

test.each<Case<string>>([
  ['quotes', 'a,b\n"x,""y""","1\r\n\r\n2"', {}, '{"a":"x,\\"y\\"","b":"1\\n\\n2"}'],
  ['semicolons', 'a;"b,c"\n007;1,5', {}, '{"a":"007","b,c":"1,5"}'],
  ['tabs', 'a\t2030\n\t x', {}, '{"a":"","2030":" x"}'],
  ["Excel's sep line", 'sep=;\na;b,c\n1;2', {}, '{"a":"1","b,c":"2"}'],
  ['spaces after commas', 'a, b\n1, "2"', {}, '{"a":"1","b":"2"}'],
  ['unused rows and columns', ',,\na,b,\n1,2,\n,,', {}, '{"a":"1","b":"2"}'],
  ['CR between rows and LF in a cell', 'a,b\r1,"2\n3"\r', {}, '{"a":"1","b":"2\\n3"}'],
  ['CR between rows', 'a,b\r1,2\r', {}, '{"a":"1","b":"2"}'],
  ['no header', '1:2', { columns: ['a', 'b'], delimiter: ':' }, '{"a":"1","b":"2"}'],
])('reads CSV with %s', async (_, input, format, value) => {
  expect(texts(await read(input, { ...csv, ...format }))).toEqual([`=${value}`]);
});

test.each<Case<RegExp>>([
  ['another encoding', latin1('a\n\nzoë'), {}, /^Line 3: .*--encoding windows-1252/],
  ['UTF-16 without a mark', utf16('hello'), {}, /--encoding utf-16le/],
  ['truncated UTF-16', utf16('\uFEFFhello').subarray(0, -1), {}, /not valid utf-16le/],
  ['UTF-32', latin1('\xff\xfe\0\0a\0\0\0'), {}, /zero byte. Save it as UTF-8/],
  ['CR between lines', 'a\rb\r', {}, /carriage returns/],
  ['CR after a skipped title', 'Report\ra\r1\r', { ...csv, skipLines: 1 }, /carriage returns/],
  ['two possible delimiters', 'a;b,c', csv, /^Line 1: .*--delimiter/],
  ['a title', 'Report\na;b\n1;2', csv, /^Line 2: .*--skip-lines/],
  ['a padded title', 'Report,\na,b\n1,2', csv, /^Line 2: Column 2 .*--skip-lines/],
  ['a short row', 'a,b\n"1\n2",3\n\n4', csv, /^Line 5: The row has 1 cell,/],
  ['an open quote', 'a,b\n1,"2\n3,4', csv, /^Line 2: A quote is never closed/],
  ['a stray quote', 'a,b\n1,2"\n3,4', csv, /^Line 2: A quote is in the middle/],
  ['equal column names', 'a,a', csv, /named "a"/],
  ['a second header', 'a,b\n1,2\na,b', csv, /^Line 3: The row repeats/],
  ['an unknown column', 'a,b', { ...csv, keyColumn: 'id' }, /--key-column id is not among the columns "a", "b"/],
])('rejects %s', (_, input, format, message) => expect(read(input, format)).rejects.toThrow(message));

test('binary input stays unchanged', async () => {
  const values = async (...args: Parameters<typeof read>) => (await read(...args)).map(({ value }) => value);
  const bytes = latin1('\xff\xfea\rb\n\n\0');
  expect(await values(bytes, { input: 'whole' })).toEqual([bytes]);
  expect(await values(bytes, { encoding: 'binary' })).toEqual(['\xff\xfea\rb', '', '\0'].map(latin1));
  expect(await values('a\rb\n', {})).toEqual([latin1('a\rb')]);
  const reported = new Set<number>();
  expect(await values(latin1('\x08\r\xff'), {}, (line) => reported.add(line))).toEqual([latin1('\x08\r\xff')]);
  expect([...reported]).toEqual([1]);
});
