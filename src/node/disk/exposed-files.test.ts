import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { exposedFiles } from './exposed-files.ts';

test('exposedFiles() finds what others can read or write', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-modes-'));
  const paths = [0o600, 0o640, 0o644, 0o666].map((mode) => {
    const path = join(directory, mode.toString(8));
    writeFileSync(path, '');
    chmodSync(path, mode);
    return path;
  });
  expect(await exposedFiles([...paths, join(directory, 'absent')])).toEqual([
    { path: paths[2], isWritable: false },
    { path: paths[3], isWritable: true },
  ]);
  rmSync(directory, { recursive: true });
});
