import { PassThrough } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { openInput } from './open-input.ts';

test('a stream is read ahead up to a limit, without delaying a chunk or hiding an error', async () => {
  const stream = new PassThrough({ objectMode: true });
  const stdin = vi.spyOn(process, 'stdin', 'get').mockReturnValue(stream as never);
  onTestFinished(() => stdin.mockRestore());
  const chunks = (await openInput('-')).chunks()[Symbol.asyncIterator]();
  const nextKiB = async (): Promise<number> => (await chunks.next()).value.length / 1024;
  stream.write(Buffer.alloc(1024));
  expect(await nextKiB()).toBe(1);
  for (let count = 0; count < 10; count++) stream.write(Buffer.alloc(64 * 1024));
  await setImmediate();
  expect(await nextKiB()).toBe(512);
  await setImmediate();
  stream.destroy(new Error('EIO'));
  expect(await nextKiB()).toBe(128);
  await expect(nextKiB()).rejects.toThrow('EIO');
});
