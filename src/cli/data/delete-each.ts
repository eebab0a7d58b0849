import { confirmDeletion, type DeletionOptions } from '../confirm-deletion.ts';
import { print } from '../terminal.ts';
import { failWith } from './fail-with.ts';

export interface Deletion<Checked> {
  /** What is deleted along with the named things. */
  readonly contents: string;
  check(name: string): Promise<Checked>;
  /** Gets the result of the check, which came before the confirmation. */
  delete(name: string, checked: Checked): Promise<void>;
}

/** Checks all names before it deletes any. If a deletion fails even so, the error says which ones succeeded. */
export async function deleteEach<Checked>(
  given: readonly string[],
  options: DeletionOptions,
  deletion: Deletion<Checked>,
): Promise<void> {
  const names = [...new Set(given)];
  const checked: Checked[] = [];
  for (const name of names) checked.push(await deletion.check(name).catch(failWith('Nothing was deleted')));
  await confirmDeletion(`${names.join(', ')}, with ${deletion.contents},`, options);
  for (const [at, name] of names.entries()) {
    const before = names.slice(0, at).join(', ');
    const after = names.slice(at + 1).join(', ');
    await deletion
      .delete(name, checked[at]!)
      .catch(failWith(before && `Deleted: ${before}`, after && `Not attempted: ${after}`));
  }
  print(`Deleted ${names.join(', ')}`);
}
