import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { filesBelow } from './page-cache.ts';

vi.mock('node:fs', { spy: true });

it('lists the other files when a broker removes a directory during the walk', () => {
  const root = fs.mkdtempSync(join(tmpdir(), 'flotilla-page-cache-'));
  onTestFinished(() => fs.rmSync(root, { recursive: true }));
  for (const topic of ['deleted', 'kept']) {
    fs.mkdirSync(join(root, topic));
    fs.writeFileSync(join(root, topic, '0.log'), '');
  }
  const listed = fs.readdirSync(root, { withFileTypes: true });
  fs.rmSync(join(root, 'deleted'), { recursive: true });
  vi.mocked(fs.readdirSync).mockReturnValueOnce(listed as never);
  expect(filesBelow(root)).toEqual([join(root, 'kept', '0.log')]);
});
