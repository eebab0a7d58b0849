import { expect, it } from 'vitest';
import type { FoundTopic } from '../../admin-api/restore.ts';
import { restoreRisks } from './restore-risks.ts';

const SAFE = { isInBackup: true, behind: 0, incomplete: 0, mayTearTransactions: false };

it.each([
  [{}, []],
  [{ incomplete: 1 }, [/may miss records.*flotilla backup now/]],
  [{ mayTearTransactions: true, consistentPoint: { point: 7, startedMs: 0 } }, [/transaction.*--point 7$/]],
  [{ schemas: { subjects: [], leftOut: [{ id: 3, reason: '' }] } }, [/schema ids: 3.*a cluster that has none/]],
])('names the risks of %j', (found, risks) => {
  expect(restoreRisks({ ...SAFE, ...found } as FoundTopic)).toEqual(risks.map((risk) => expect.stringMatching(risk)));
});
