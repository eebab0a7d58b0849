import type { Environment } from '../std/environment.ts';
import { yieldToEventLoop } from './attempts.ts';
import { decodeFile } from './snapshot-writer.ts';

/** Decodes a manifest's blocks in separate turns of the event loop, because a full manifest takes half a second. */
export async function* inTurns<T>(
  address: string,
  open: () => Iterator<T[]>,
  machine: Pick<Environment, 'timers'>,
): AsyncGenerator<T[]> {
  const blocks = decodeFile(address, open);
  for (let isFirst = true; ; isFirst = false) {
    const block = decodeFile(address, () => blocks.next());
    if (block.done) return;
    if (!isFirst) await yieldToEventLoop(machine);
    yield block.value;
  }
}
