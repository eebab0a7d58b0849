/** The encoder of a broker: its thread starts with the first task. */
import type { Encoder } from '../../modules/lake/export/encoder.ts';
import { ThreadEncoder } from '../../modules/lake/export/encoding/thread-encoder.ts';
import { NodeThread } from '../../node/node-thread.ts';

export function createTableEncoder(): Encoder {
  // Beside this file, or beside the bundle that it is in, and of the same kind.
  const extension = /\.\w+$/.exec(import.meta.url)![0];
  return new ThreadEncoder(new NodeThread(new URL(`encoder-thread${extension}`, import.meta.url)));
}
