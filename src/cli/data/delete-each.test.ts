import { expect, test } from 'vitest';
import { deleteEach } from './delete-each.ts';

test('a deletion that fails halfway says what it deleted', async () => {
  const options = { bootstrapServer: [], timeout: 1, yes: true };
  const remove = (name: string): Promise<void> =>
    name === 'b' ? Promise.reject(new Error('b: denied')) : Promise.resolve();
  const deleting = deleteEach(['a', 'b', 'c'], options, { contents: '', check: async () => {}, delete: remove });
  await expect(deleting).rejects.toThrow('b: denied. Deleted: a. Not attempted: c');
});
