import { Codec, canDecompress } from '../kafka-protocol/compression.ts';
import { missingAllocatorSettings } from '../node/tuning/allocator-environment.ts';

/** What a broker may lack on an older version of Node. */
export function* runtimeWarnings(): Generator<string> {
  const settings = missingAllocatorSettings().map((setting) => setting.join('='));
  if (settings.length > 0) {
    yield `glibc will retain freed memory. Start flotilla-broker with Node 22.15 or newer, or set ${settings.join(' ')}`;
  }
  if (!canDecompress(Codec.zstd)) {
    yield 'This broker cannot compact or export zstd batches. Use Node 22.15 or newer, or install Flotilla with its optional dependencies';
  }
}
