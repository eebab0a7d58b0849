import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';

test('dead buffers are freed long before V8 would do it', () => {
  const program = `
    import { noteBuffered, startScavenging } from '${new URL('buffer-scavenger.ts', import.meta.url)}';
    import { tuneGarbageCollector } from '${new URL('garbage-collector.ts', import.meta.url)}';
    tuneGarbageCollector();
    startScavenging();
    const used = [];
    for (let count = 0; count < 300; count++) {
      noteBuffered(Buffer.allocUnsafe(2 ** 20).length);
      used.push(process.memoryUsage().arrayBuffers / 2 ** 20);
    }
    process.stdout.write(String(Math.max(...used) - used[0]));`;
  // Another thread would free the buffers a moment later, and blur the figure.
  const flags = ['--no-concurrent-array-buffer-sweeping', '--import', 'tsx', '--input-type=module'];
  const grownMib = Number(execFileSync(process.execPath, [...flags, '-e', program]));
  expect(grownMib).toBeLessThan(40);
});
