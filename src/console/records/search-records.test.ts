import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import type { Piece } from '../../client/consumer/read-partitions.ts';
import { RecordFilter } from './record-filter.ts';
import type { RecordRow } from './record-row.ts';
import { type SearchReport, type Span, searchRecords } from './search-records.ts';

type Slot = 'hit' | 'miss' | 'gap';

const filter = new RecordFilter('hit');
const timeOf = (partition: number, offset: number): number => offset * (partition + 1) * 10 + partition;

function reader(logs: readonly Slot[][], broken?: number) {
  return async function* (spans: readonly Span[]): AsyncGenerator<Piece> {
    for (const { partition, from, to } of spans) {
      if (partition === broken) yield { topic: 't', partition, records: [], next: from, problem: 'No leader' };
      for (let at = from; at < to && partition !== broken; at += 7) {
        const next = Math.min(to, at + 7);
        const records = logs[partition]!.slice(at, next).flatMap((slot, i) =>
          slot === 'gap'
            ? []
            : {
                offset: at + i,
                timestamp: timeOf(partition, at + i),
                key: null,
                value: Buffer.from(slot),
                headers: [],
              },
        );
        yield { topic: 't', partition, records, next };
      }
    }
  };
}

const spansOf = (logs: readonly Slot[][]): Span[] =>
  logs.map(({ length }, partition) => ({ partition, from: 0, to: length }));

it('returns every match once and in time order, and counts every record once, however often it is paused', async () => {
  const logs = fc.array(fc.array(fc.constantFrom<Slot>('hit', 'miss', 'gap'), { maxLength: 150, size: 'max' }), {
    maxLength: 4,
  });
  await fc.assert(
    fc.property(
      logs,
      fc.boolean(),
      fc.integer({ min: 1, max: 30 }),
      fc.integer({ min: 2, max: 5 }),
      async (slots, isBackwards, limit, patience) => {
        const found: RecordRow[] = [];
        let counted = 0;
        for (let spans = spansOf(slots); spans.length > 0;) {
          const before = counted;
          let reports = 0;
          for await (const { rows, rest, searched } of searchRecords(
            { spans, isBackwards, filter, limit },
            reader(slots),
          )) {
            found.push(...rows);
            [spans, counted] = [rest, before + searched];
            if (++reports === patience) break;
          }
        }
        expect(counted).toBe(slots.flat().filter((slot) => slot !== 'gap').length);
        const times = slots.flatMap((log, partition) =>
          log.flatMap((slot, offset) => (slot === 'hit' ? timeOf(partition, offset) : [])),
        );
        expect(found.map(({ timeMs }) => timeMs)).toEqual(times.sort((a, b) => (isBackwards ? b - a : a - b)));
      },
    ),
  );
});

it('continues past an unreadable partition, and does not count it as searched', async () => {
  const logs: Slot[][] = [['hit'], ['hit']];
  let last: SearchReport | undefined;
  for await (last of searchRecords({ spans: spansOf(logs), isBackwards: true, filter, limit: 9 }, reader(logs, 0)));
  expect(last).toMatchObject({
    rows: [{ partition: 1 }],
    problems: ['No leader'],
    rest: [{ partition: 0, from: 0, to: 1 }],
  });
});
