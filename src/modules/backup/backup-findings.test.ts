import { expect, test } from 'vitest';
import { backupFindings } from './backup-findings.ts';

test.each([
  ['taken-over', backupFindings({ isTakenOver: true, recoveryPointAgeMs: () => undefined } as never)],
  ['backup-old', backupFindings({ isTakenOver: false, recoveryPointAgeMs: () => 600_000 } as never)],
  ['backup-damaged', backupFindings({ isDamaged: true, recoveryPointAgeMs: () => 0 } as never)],
])('finds %s', (code, [...findings]) => {
  expect(findings.map((finding) => finding.code)).toEqual([code]);
  for (const text of Object.values(findings[0]!)) expect(`${text}`).not.toMatch(/undefined|NaN|^$/);
});
