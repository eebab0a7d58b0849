import { expect, it } from 'vitest';
import { PageOwner } from '../../../std/page-owner.ts';
import { MemoryBudget } from '../../network/memory-budget.ts';
import type { FetchScope } from './fetch-scope.ts';
import { FileReads } from './file-reads.ts';

it.each([
  ['keeps a page that its records mostly fill', 600, true],
  ['copies a few records, and returns their page at once', 100, false],
])('a file read %s', async (_, sizeBytes, isKept) => {
  const page = Buffer.alloc(1_000, 1);
  const read = (...args: unknown[]) => {
    (args.at(-1) as PageOwner).hold({ release: () => page.fill(0) }, page.length);
    return { errorCode: 0, sizeBytes, records: [page.subarray(0, sizeBytes)] };
  };
  const scope = { rotation: 0, targets: [{ log: { read }, maxBytes: 1_000 }] } as unknown as FetchScope;
  const response = new PageOwner(new MemoryBudget(10_000));
  const { records } = await new FileReads(scope, response).read(0, 1_000, true);
  expect(records).toEqual([Buffer.alloc(sizeBytes, 1)]);
  expect(page.includes(1)).toBe(isKept);
  response.release();
  expect(page.includes(1)).toBe(false);
});
