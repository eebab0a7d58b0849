import type { ConfigChange } from '../../client/configs.ts';
import { printError } from '../terminal.ts';

/** A new codec stops the running consumers that lack it, and stored batches keep it. */
export function warnOfCodec(changes: readonly ConfigChange[]): void {
  const codec = changes.findLast(({ name }) => name === 'compression.type')?.value?.trim() ?? '';
  if (!['snappy', 'lz4', 'zstd'].includes(codec)) return;
  printError(
    `flotilla: kafkajs consumers stop at the first ${codec} batch, unless the application registers that codec in CompressionCodecs`,
  );
}
