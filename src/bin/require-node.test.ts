import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';

test.each(['flotilla', 'flotilla-broker', 'local'])('%s names the cause on an older Node', (command) => {
  const program = `
    Object.defineProperty(process.versions, 'node', { value: '24.0.0' });
    await import('${new URL(`${command}.ts`, import.meta.url)}');`;
  const args = ['--import', 'tsx', '--input-type=module', '-e', program];
  expect(spawnSync(process.execPath, args, { encoding: 'utf8' })).toMatchObject({
    status: 2,
    stderr: expect.stringContaining('needs Node.js 26'),
  });
});
