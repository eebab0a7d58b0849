/** The encoder of a broker: its thread starts with the first task. */
import type { Encoder } from '../../modules/lake/export/encoder.ts';
import { ThreadEncoder } from '../../modules/lake/export/encoding/thread-encoder.ts';
import { workerThread } from './worker-thread.ts';

export function createTableEncoder(): Encoder {
  return new ThreadEncoder(workerThread('encoder-thread'));
}
