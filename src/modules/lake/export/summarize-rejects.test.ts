import { expect, it } from 'vitest';
import { summarizeRejects } from './summarize-rejects.ts';

/** A file for each reason; later offsets have earlier times. */
async function* files(reasons: readonly string[]) {
  for (const [offset, reason] of reasons.entries()) {
    const columns = [[0], [offset], [(900 - offset) * 1000], [Buffer.from(reason)]];
    yield {
      async *rows() {
        yield { columns, isDeleted: () => reason === 'deleted' };
      },
    };
  }
}

it('counts reasons that differ only in values as one, and leaves out deleted rows', async () => {
  const reasons = [
    'a2 is 1.5, the column is long',
    'a1 is 2.5, the column is long',
    'deleted',
    'a1 is -3e-2, the column is long',
  ];
  expect(await summarizeRejects(files(reasons))).toMatchObject({
    isComplete: true,
    reasons: [{ reason: reasons[3], offset: 3, records: 2, firstMs: 897, lastMs: 899 }, { records: 1 }],
  });
});

it('reports an incomplete count', async () => {
  const summary = await summarizeRejects(files(new Array(101).fill('a is missing')));
  expect(summary).toMatchObject({ isComplete: false, reasons: [{ records: 100 }] });
});
