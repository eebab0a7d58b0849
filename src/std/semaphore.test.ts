import { describe, expect, it } from 'vitest';
import { Semaphore } from './semaphore.ts';

const turn = () => new Promise((resolve) => setImmediate(resolve));

describe('Semaphore', () => {
  it('limits the weight in flight, keeps the order, and admits a single oversized task', async () => {
    const semaphore = new Semaphore(100);
    const running = new Map<string, (error?: Error) => void>();
    const run = (name: string, weight: number) =>
      semaphore.run(
        () =>
          new Promise<void>((resolve, reject) => {
            running.set(name, (error) => {
              running.delete(name);
              if (error === undefined) resolve();
              else reject(error);
            });
          }),
        weight,
      );
    const all = [run('a', 60), run('b', 40), run('c', 500), run('d', 10), run('e', 90)];
    const states: string[][] = [];
    const end = async (name: string, error?: Error) => {
      running.get(name)!(error);
      await turn();
      states.push([...running.keys()]);
    };
    await turn();
    expect([...running.keys()]).toEqual(['a', 'b']);
    const failed = expect(all[1]).rejects.toThrow('broken');
    await end('b', new Error('broken'));
    await failed;
    await end('a');
    await end('c');
    await end('d');
    await end('e');
    expect(states).toEqual([['a'], ['c'], ['d', 'e'], ['e'], []]);
    await Promise.all([all[0], all[2], all[3], all[4]]);
  });
});
